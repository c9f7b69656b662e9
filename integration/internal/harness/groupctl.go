package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
)

// Groupctl is the built binary and a cluster to run it against.
type Groupctl struct {
	Path    string
	Cluster *cluster.Cluster
}

// root returns the repository's directory, which tests reach from different depths.
var root = sync.OnceValue(func() string {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/groupkit/groupkit").Output()
	if err != nil {
		panic(fmt.Errorf("finding the repository with go list: %w", err))
	}
	return strings.TrimSpace(string(out))
})

// built builds groupctl once for all tests, and returns its path.
var built = sync.OnceValues(func() (string, error) {
	path := filepath.Join(root(), ".cache/integration/groupctl")
	build := exec.Command("go", "build", "-o", path, "./cmd/groupctl")
	build.Dir = root()
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return path, nil
})

// BuildGroupctl returns groupctl for a cluster. The first call builds it. Each call removes the
// developer's groupctl settings from the process's environment, which every command inherits.
func BuildGroupctl(t *testing.T, c *cluster.Cluster) Groupctl {
	t.Helper()
	if err := clearSettings(); err != nil {
		t.Fatal(err)
	}
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return Groupctl{path, c}
}

// clearSettings unsets the GROUPCTL_* variables, and selects an empty profiles file.
func clearSettings() error {
	const profilesVariable = "GROUPCTL_PROFILES"
	errs := []error{os.Setenv(profilesVariable, os.DevNull)}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "GROUPCTL_") && name != profilesVariable {
			errs = append(errs, os.Unsetenv(name))
		}
	}
	return errors.Join(errs...)
}

// Envelope is the JSON envelope of one run.
type Envelope struct {
	Schema     string
	ClusterID  *string `json:"clusterId"`
	ObservedAt time.Time
	Data       json.RawMessage
	Warnings   []inspect.Problem
	Errors     []inspect.Problem
}

// Run runs a command with JSON output, and checks its exit code and the guarantees of every
// command. data may be nil. The timeout is generous, unless args set one.
func (g Groupctl) Run(t *testing.T, code int, data any, args ...string) Envelope {
	t.Helper()
	a, err := g.TryJSON(t, code, data, args...)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TryJSON is run for polling: an unexpected exit code is returned as an error.
func (g Groupctl) TryJSON(t *testing.T, code int, data any, args ...string) (Envelope, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	command := exec.CommandContext(ctx, g.Path, append([]string{"-b", strings.Join(g.Cluster.Seeds(), ","), "-o", "json", "--timeout", "1m"}, args...)...)
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr
	start := time.Now()
	err := command.Run()
	took := time.Since(start)
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	} else if err != nil {
		t.Fatal(err)
	}
	if got != code {
		return Envelope{}, fmt.Errorf("%q: got exit code %d after %v, want %d: %s%s", args, got, took, code, &stdout, &stderr)
	}
	var a Envelope
	if err := json.Unmarshal(stdout.Bytes(), &a); err != nil {
		t.Fatalf("%q: %v in %s", args, err, &stdout)
	}
	// A broker that leads nothing has a skew of -1.
	out := strings.ReplaceAll(stdout.String(), `"skew": -1`, "")
	if a.Schema == "groupctl/v1/group-reset" { // it commits this value for no epoch
		out = strings.ReplaceAll(out, `"leaderEpoch": -1`, "")
	}
	if strings.Contains(out, ": -1,") || strings.Contains(out, ": -1\n") {
		t.Errorf("%q: got -1 for an unknown value, want null: %s", args, &stdout)
	}
	if data != nil {
		if err := json.Unmarshal(a.Data, data); err != nil {
			t.Fatalf("%q: %v in %s", args, err, a.Data)
		}
	}
	return a, nil
}

// Describe returns the complete description of a group. It retries, because reading the offsets log
// can time out on a busy machine.
func (g Groupctl) Describe(t *testing.T, group string) (inspect.Group, Envelope) {
	t.Helper()
	var rows []inspect.Group
	var a Envelope
	Eventually(t, "group "+group+" is described", func() (bool, string) {
		var err error
		rows = nil
		a, err = g.TryJSON(t, 0, &rows, "group", "describe", "--", group)
		return err == nil && len(a.Warnings) == 0, fmt.Sprint(err, a.Warnings)
	})
	if len(rows) != 1 || rows[0].Group != group || a.Schema != "groupctl/v1/group-describe" || a.ClusterID == nil {
		t.Fatalf("got %+v, want one group, the group-describe schema and a cluster ID", a)
	}
	return rows[0], a
}

// Try runs a command with text output.
func (g Groupctl) Try(t *testing.T, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, g.Path, append([]string{"-b", strings.Join(g.Cluster.Seeds(), ","), "--timeout", "1m"}, args...)...).CombinedOutput()
	return string(out), err
}
