package main

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/groupkit/groupkit/integration/image"
)

// buildJava builds the member in java/, if a setup needs it.
func buildJava(ctx context.Context, setups []setup) error {
	if !slices.ContainsFunc(setups, func(s setup) bool { return s.java != nil }) {
		return nil
	}
	build := exec.CommandContext(ctx, "mvn", "-q", "-B", "-f", "deploy/java/pom.xml", "-Dkafka.version="+image.DefaultVersion, "process-classes")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building the Java member requires Maven and JDK 17 or later: %w\n%s", err, out)
	}
	return nil
}

func javaCommand(properties map[string]string, s seat) *exec.Cmd {
	const output = "../.cache/deploy/"
	args := []string{
		"-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", output + "classes:" + output + "libs/*", "Consume",
		s.Topic, strconv.FormatInt(s.Begin.UnixMilli(), 10), "bootstrap.servers=" + strings.Join(s.Seeds, ","), "group.id=" + s.Group,
	}
	for name, value := range properties {
		args = append(args, name+"="+value)
	}
	return exec.Command("java", args...)
}
