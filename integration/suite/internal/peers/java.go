// Package peers runs the Java client and sarama as group members, for benchmarks. The working
// directory must be integration/suite/.
package peers

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/groupkit/groupkit/integration/image"
)

// BuildJava builds the programs in java/.
func BuildJava(ctx context.Context) error {
	build := exec.CommandContext(ctx, "mvn", "-q", "-B", "-f", "internal/peers/java/pom.xml", "-Dkafka.version="+image.DefaultVersion, "process-classes")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building the Java member requires Maven and JDK 25 or later: %w\n%s", err, out)
	}
	return nil
}

// JavaCommand returns the command that runs a class built by [BuildJava].
func JavaCommand(class string, args ...string) *exec.Cmd {
	const output = "../../.cache/peers/"
	jvm := []string{"-Xmx256m", "-Xms32m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", output + "classes:" + output + "libs/*", class}
	return exec.Command("java", append(jvm, args...)...)
}
