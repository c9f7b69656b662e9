package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"
)

// Tool runs one of Kafka's command-line tools in the node's container, and returns its standard
// output. The class is relative to org.apache.kafka.tools. The command must be safe to repeat: a
// tool's own timeouts can expire on a busy machine, so Tool retries those until ctx is canceled.
//
//	cluster.Tool(ctx, 1, "TopicCommand", "--list", "--bootstrap-server", cluster.InternalSeeds()[0])
func (c *Cluster) Tool(ctx context.Context, id int32, class string, args ...string) (string, error) {
	command := append([]string{
		"java", "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", "/opt/kafka/libs/*", "org.apache.kafka.tools." + class,
	}, args...)
	for {
		out, err := c.Exec(ctx, id, command...)
		// Some tools report a timeout, but exit with 0.
		if ctx.Err() != nil || !strings.Contains(fmt.Sprint(out, err), "TimeoutException") {
			return out, err
		}
	}
}

// Exec runs a command in the node's container and returns its standard output. If the command
// fails, the error has its exit code and the tail of both output streams. If ctx is canceled, the
// command keeps running in the container. The jars of Kafka's clients and tools are in /opt/kafka/libs.
func (c *Cluster) Exec(ctx context.Context, id int32, command ...string) (string, error) {
	n, err := c.node(id)
	if err != nil {
		return "", fmt.Errorf("exec: %w", err)
	}
	fail := func(err error) (string, error) {
		return "", fmt.Errorf("exec %q in node %d: %w", command, id, err)
	}
	created, err := c.engine.ExecCreate(ctx, n.container, client.ExecCreateOptions{
		Cmd: command, AttachStdout: true, AttachStderr: true,
	})
	if err != nil {
		return fail(err)
	}
	attached, err := c.engine.ExecAttach(ctx, created.ID, client.ExecAttachOptions{})
	if err != nil {
		return fail(err)
	}
	defer attached.Close()
	// The attached connection ignores ctx.
	unblock := context.AfterFunc(ctx, attached.Close)
	defer unblock()
	var output, all bytes.Buffer
	_, err = stdcopy.StdCopy(io.MultiWriter(&output, &all), &all, attached.Reader)
	if ctx.Err() != nil {
		return fail(ctx.Err())
	}
	if err != nil {
		return fail(err)
	}
	inspected, err := c.engine.ExecInspect(ctx, created.ID, client.ExecInspectOptions{})
	if err != nil {
		return fail(err)
	}
	if inspected.ExitCode != 0 {
		return output.String(), fmt.Errorf("exec %q in node %d: exit code %d: %s",
			command, id, inspected.ExitCode, lastBytes(all.String(), 2000))
	}
	return output.String(), nil
}
