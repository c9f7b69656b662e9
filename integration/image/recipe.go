package image

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
)

// DefaultVersion is the Kafka version that tests run by default.
const DefaultVersion = "4.4.0"

// files holds the files that are copied into the image, and the pom.xml that lists the jars.
//
//go:embed files
var files embed.FS

// recipeLabel is the label that holds the hash of the recipe.
const recipeLabel = "io.groupkit.recipe"

// Raise layoutVersion when the layout code changes in a way that neither files/ nor the tables
// below reflect.
const layoutVersion = 2

// dependencyPlugin is pinned, because Maven's default depends on its version.
const dependencyPlugin = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0"

// javaModules are the modules that the broker, ZooKeeper and Kafka's tools load. log4j needs
// java.desktop for java.beans, and jdk.jcmd provides jstack for debugging a hung broker.
var javaModules = []string{
	"java.base", "java.compiler", "java.desktop", "java.instrument", "java.logging", "java.management",
	"java.management.rmi", "java.naming", "java.net.http", "java.rmi", "java.scripting", "java.security.jgss", "java.security.sasl",
	"java.sql", "java.xml", "jdk.jcmd", "jdk.management", "jdk.management.agent",
	"jdk.naming.dns", "jdk.net", "jdk.security.auth", "jdk.security.jgss", "jdk.unsupported", "jdk.zipfs",
}

// excludedFiles are the native libraries for windows, fonts and sound.
const excludedFiles = "glob:/java.desktop/lib/**"

// hostTools are copied from this machine: sh for the scripts, and the others for debugging in a
// container.
var hostTools = []string{"sh", "cat", "chmod", "cp", "grep", "head", "id", "ls", "mkdir", "mv", "rm", "sleep", "tail"}

// imageChanges is the image's configuration, in Dockerfile syntax.
var imageChanges = []string{
	"ENV PATH=/opt/java/openjdk/bin:/bin:/opt/kafka/bin",
	"ENV JAVA_HOME=/opt/java/openjdk",
	"ENV LANG=C.UTF-8",
	"WORKDIR /tmp",
}

// recipeHash identifies the recipe and the Kafka version.
func recipeHash(version string) string {
	hash := sha256.New()
	fmt.Fprintln(hash, layoutVersion, version, dependencyPlugin, javaModules, excludedFiles, hostTools, imageChanges)
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := files.ReadFile(path)
		fmt.Fprintf(hash, "%s %d %s\n", path, len(content), content)
		return err
	})
	if err != nil {
		// The embedded files are part of the program: reading them cannot fail.
		panic(err)
	}
	return hex.EncodeToString(hash.Sum(nil))[:16]
}

// usesLog4j2 reports whether that version of the broker uses Log4j 2.
func usesLog4j2(version string) bool {
	major, _, _ := strings.Cut(version, ".")
	n, err := strconv.Atoi(major)
	return err == nil && n >= 4
}
