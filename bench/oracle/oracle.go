// Package oracle builds and starts the Java program in bench/java, which runs Kafka's own assignors
// as a [wire.Planner]. It requires Maven and JDK 25 or later.
package oracle

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/bench/wire"
)

// The assignors that the oracle supports.
const (
	Range             = "range"
	RoundRobin        = "roundrobin"
	Sticky            = "sticky"
	CooperativeSticky = "cooperative-sticky"
)

// Root returns the root of the repository that contains the working directory, or "." if there is none.
func Root() string {
	dir, err := os.Getwd()
	if err != nil {
		return "."
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "bench", "java", "pom.xml")); err == nil {
			return dir
		}
	}
	return "."
}

// Build compiles the program and copies its dependencies into .cache/oracle, unless that is up to
// date.
func Build() error {
	built, err := os.Stat(stamp())
	if err == nil {
		fresh, err := newerThanSources(built)
		if err != nil || fresh {
			return err
		}
	}
	command := exec.Command("mvn", "-q", "-B", "-f", filepath.Join(Root(), "bench", "java", "pom.xml"), "process-classes")
	output, err := command.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("mvn is missing: install Maven and a JDK of version 25 or later (on Debian: maven, openjdk-25-jdk-headless)")
	}
	if err != nil {
		return fmt.Errorf("%s failed (%w):\n%s", strings.Join(command.Args, " "), err, output)
	}
	return os.WriteFile(stamp(), nil, 0o644)
}

func directory() string { return filepath.Join(Root(), ".cache", "oracle") }
func stamp() string     { return filepath.Join(directory(), "built") }

func newerThanSources(built os.FileInfo) (bool, error) {
	fresh := true
	err := filepath.WalkDir(filepath.Join(Root(), "bench", "java"), func(_ string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.ModTime().After(built.ModTime()) {
			fresh = false
		}
		return err
	})
	return fresh, err
}

// Start builds the program if necessary, and starts it in a new JVM with the given options.
func Start(jvmOptions ...string) (*wire.Planner, error) {
	if err := Build(); err != nil {
		return nil, err
	}
	classpath := filepath.Join(directory(), "classes") + string(filepath.ListSeparator) + filepath.Join(directory(), "libs", "*")
	args := slices.Concat(jvmOptions, []string{"-cp", classpath, "groupkit.oracle.Oracle"})
	return wire.Start(exec.Command(java(), args...))
}

// Version returns the JVM's version string.
func Version() (string, error) {
	output, err := exec.Command(java(), "-version").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("java -version: %w: %s", err, output)
	}
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	return strings.TrimSpace(lines[min(1, len(lines)-1)]), nil
}

func java() string {
	if home := os.Getenv("JAVA_HOME"); home != "" {
		return filepath.Join(home, "bin", "java")
	}
	return "java"
}
