package cluster

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"
)

// The part of each node's log that a failure shows: the last warnings and errors, and the last few
// lines. More would bury the test's own output.
const (
	failureLogLines    = 400 // lines searched
	failureLogWarnings = 25
	failureLogLast     = 10
	failureLogWidth    = 300 // bytes per line
)

// Logs returns the last lines of a node's log, even if the node is down.
func (c *Cluster) Logs(ctx context.Context, id int32, lines int) (string, error) {
	n, err := c.node(id)
	if err != nil {
		return "", fmt.Errorf("logs: %w", err)
	}
	stream, err := c.engine.ContainerLogs(ctx, n.container, client.ContainerLogsOptions{
		ShowStdout: true, ShowStderr: true, Tail: strconv.Itoa(lines),
	})
	if err != nil {
		return "", fmt.Errorf("logs of node %d: %w", id, err)
	}
	defer stream.Close()
	var output bytes.Buffer
	if _, err := stdcopy.StdCopy(&output, &output, stream); err != nil {
		return "", fmt.Errorf("logs of node %d: %w", id, err)
	}
	return output.String(), nil
}

// logTails summarizes the log of every node for a failure report.
func (c *Cluster) logTails(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	var text strings.Builder
	for _, id := range c.allIDs() {
		n, err := c.node(id)
		if err != nil {
			continue
		}
		log, err := c.Logs(ctx, id, failureLogLines)
		if err != nil {
			log = err.Error()
		}
		fmt.Fprintf(&text, "--- node %d (%v), the end of its log ---\n%s", id, n.state, digest(log))
	}
	return text.String()
}

// routine matches informational lines.
var routine = regexp.MustCompile(`^\S* ?\S* ?(INFO|DEBUG|TRACE) `)

// digest keeps the last non-routine lines of a log, and its last lines.
func digest(log string) string {
	lines := strings.Split(strings.TrimRight(log, "\n"), "\n")
	end := max(0, len(lines)-failureLogLast)
	telling := slices.DeleteFunc(slices.Clone(lines[:end]), routine.MatchString)
	telling = telling[max(0, len(telling)-failureLogWarnings):]
	var text strings.Builder
	for _, line := range append(telling, lines[end:]...) {
		if len(line) > failureLogWidth {
			line = line[:failureLogWidth] + "…"
		}
		fmt.Fprintln(&text, line)
	}
	return text.String()
}

// lastBytes truncates text to its last n bytes, at a line boundary.
func lastBytes(text string, n int) string {
	text = strings.TrimRight(text, "\n")
	if len(text) <= n {
		return text
	}
	text = text[len(text)-n:]
	if _, rest, ok := strings.Cut(text, "\n"); ok {
		text = rest
	}
	return "…\n" + text
}
