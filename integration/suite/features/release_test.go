package features

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// The test loads the released image and runs it as the user nobody.
func TestTheImageOfAReleaseDescribesAGroup(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	member, _ := harness.StartReader(t, c, group, topic).AwaitMembership(t)

	out := runImage(t, loadImage(t), "--bootstrap-server", strings.Join(c.Seeds(), ","), "group", "describe", group, "--output", "json")
	var answer struct{ Data []inspect.Group }
	if err := json.Unmarshal([]byte(out), &answer); err != nil || len(answer.Data) != 1 {
		t.Fatalf("got error %v and %s, want one group", err, out)
	}
	if members := answer.Data[0].Members; len(members) != 1 || members[0].ID != member {
		t.Errorf("group %s: got the members %+v, want %s", group, members, member)
	}
}

// loadImage builds the image of HEAD for this machine's architecture and returns its name on the
// Docker engine.
func loadImage(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	if output, err := exec.Command("go", "-C", "../../../tools", "run", "./release", "-out", folder, "-platforms", "linux/"+runtime.GOARCH).CombinedOutput(); err != nil {
		t.Fatalf("building the release: %v: %s", err, output)
	}
	archives, err := filepath.Glob(filepath.Join(folder, "groupctl_*_image_*.tar"))
	if err != nil || len(archives) != 1 {
		t.Fatalf("got error %v and %q, want one image archive", err, archives)
	}
	archive, err := os.Open(archives[0])
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	docker, err := testcontainers.NewDockerClientWithOpts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer docker.Close()
	loaded, err := docker.ImageLoad(t.Context(), archive, client.ImageLoadWithQuiet(true))
	if err != nil {
		t.Fatal(err)
	}
	defer loaded.Close()
	if output, err := io.ReadAll(loaded); err != nil || !strings.Contains(string(output), "groupctl:latest") {
		t.Fatalf("got error %v and %s, want groupctl:latest to be loaded", err, output)
	}
	return "groupctl:latest"
}

// runImage runs a container on the host network, and returns its output.
func runImage(t *testing.T, image string, args ...string) string {
	t.Helper()
	run, err := testcontainers.Run(t.Context(), image, testcontainers.WithCmd(args...), testcontainers.WithWaitStrategy(wait.ForExit()),
		testcontainers.WithHostConfigModifier(func(config *container.HostConfig) { config.NetworkMode = "host" }))
	testcontainers.CleanupContainer(t, run)
	if err != nil {
		t.Fatal(err)
	}
	logs, err := run.Logs(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer logs.Close()
	out, err := io.ReadAll(logs)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
