package cluster

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// held is a child process that starts a cluster; see holdCluster.
type held struct {
	*engine
	command *exec.Cmd
	stdin   io.Closer
	reaper  int      // the PID of its reaper
	lock    *os.File // locked while the reaper lives
}

func hold(ctx context.Context, t *testing.T, engine *engine) *held {
	t.Helper()
	h := &held{engine: engine, command: exec.CommandContext(ctx, os.Args[0])}
	path := filepath.Join(t.TempDir(), "lock")
	var err error
	if h.lock, err = os.Create(path); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.lock.Close() })
	h.command.Env = append(os.Environ(), holdVariable+"=cluster", reaperLockVariable+"="+path)
	// A file rather than a pipe, or Wait would also wait for the reaper.
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	h.command.Stderr = stderr
	stdin, stdout, err := subprocess.Open(h.command)
	if err != nil {
		t.Fatal(err)
	}
	h.stdin = stdin
	t.Cleanup(func() {
		_ = h.command.Process.Kill() // it has exited unless the test failed
		if output, err := os.ReadFile(stderr.Name()); err == nil && t.Failed() {
			t.Logf("stderr of the process: %s", output)
		}
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	if h.reaper, err = strconv.Atoi(strings.TrimSpace(line)); err != nil {
		t.Fatal(err)
	}
	return h
}

// resources returns the names of the process's running containers and of its networks.
func (h *held) resources(ctx context.Context, t *testing.T) (containers, networks []string) {
	t.Helper()
	filter := harnessFilter().Add("label", labelPID+"="+strconv.Itoa(h.command.Process.Pid))
	list, err := h.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: filter})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range list.Items {
		if each.State == container.StateRunning {
			containers = append(containers, each.ID)
		}
	}
	found, err := h.NetworkList(ctx, client.NetworkListOptions{Filters: filter})
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range found.Items {
		networks = append(networks, each.ID)
	}
	return containers, networks
}

// has waits until the process's resources satisfy the condition.
func (h *held) has(ctx context.Context, t *testing.T, what string, condition func(containers, networks []string) bool) {
	t.Helper()
	err := poll(ctx, "the process has no "+what, func(ctx context.Context) error {
		if containers, networks := h.resources(ctx, t); !condition(containers, networks) {
			return errors.New("not created yet")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// ended waits for the process to exit by sig, or by a panic if sig is 0.
func (h *held) ended(t *testing.T, sig syscall.Signal) {
	t.Helper()
	var exit *exec.ExitError
	if err := h.command.Wait(); !errors.As(err, &exit) {
		t.Errorf("the process exited with %v, want an exit error", err)
		return
	}
	status := exit.Sys().(syscall.WaitStatus)
	if sig != 0 && status.Signal() != sig || sig == 0 && status.ExitStatus() != 2 {
		t.Errorf("the process exited with %v, want signal %d, or exit status 2 if that is 0", exit, sig)
	}
}

// reaped waits for the reaper to exit, as engine.sh does.
func (h *held) reaped(ctx context.Context, t *testing.T) {
	t.Helper()
	err := poll(ctx, "the reaper has not exited", func(context.Context) error {
		return syscall.Flock(int(h.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func aContainer(containers, _ []string) bool { return len(containers) > 0 }
func aNetwork(_, networks []string) bool     { return len(networks) > 0 }

// TestAbruptEnds terminates a process that has a cluster or is starting one. Its reaper must remove
// everything.
func TestAbruptEnds(t *testing.T) {
	Full(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	engine, err := connect(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()

	for _, test := range []struct {
		name   string
		signal syscall.Signal // 0 for a panic
		group  bool           // also signal the reaper
		when   string
		begun  func(containers, networks []string) bool
	}{
		{"panic", 0, false, "container", aContainer},
		{"killed", syscall.SIGKILL, false, "container", aContainer},
		{"interrupted, and the reaper too", syscall.SIGINT, true, "container", aContainer},
		{"interrupted during the start", syscall.SIGINT, false, "network", aNetwork},
		{"terminated during the start", syscall.SIGTERM, true, "network", aNetwork},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := hold(ctx, t, engine)
			h.has(ctx, t, test.when, test.begun)
			if test.group {
				if err := syscall.Kill(h.reaper, test.signal); err != nil {
					t.Fatal(err)
				}
			}
			if test.signal == 0 {
				err = h.stdin.Close()
			} else {
				err = h.command.Process.Signal(test.signal)
			}
			if err != nil {
				t.Fatal(err)
			}
			h.ended(t, test.signal)
			h.reaped(ctx, t)
			if containers, networks := h.resources(ctx, t); len(containers)+len(networks) > 0 {
				t.Errorf("got the leftover containers %v and networks %v, want none", containers, networks)
			}
		})
	}
}

// If the reaper is killed too, the next run cleans up. It leaves the resources of a live process
// alone.
func TestTheNextRunCleansUp(t *testing.T) {
	Full(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	engine, err := connect(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	h := hold(ctx, t, engine)
	h.has(ctx, t, "container", aContainer)

	lookUp := func() int {
		t.Helper()
		if err := engine.removeLeftovers(ctx, currentOwner()); err != nil {
			t.Fatal(err)
		}
		containers, networks := h.resources(ctx, t)
		return len(containers) + len(networks)
	}
	if n := lookUp(); n != 2 {
		t.Errorf("got %d resources of a live run, want its container and its network", n)
	}
	for _, pid := range []int{h.reaper, h.command.Process.Pid} {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	h.ended(t, syscall.SIGKILL)
	h.reaped(ctx, t)
	if containers, networks := h.resources(ctx, t); len(containers) != 1 || len(networks) != 1 {
		t.Errorf("got the containers %v and networks %v, want one of each", containers, networks)
	}
	if n := lookUp(); n != 0 {
		t.Errorf("got %d resources after the next run, want 0", n)
	}
}

func TestReaperRemovesRegisteredClusters(t *testing.T) {
	got := readNames(strings.NewReader("+a\n+b\n-a\n+c\n-b\n+d\n"))
	if want := []string{"c", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	// Most runs leave nothing, and then the reaper must not need an engine.
	t.Setenv("DOCKER_HOST", "unix:///nonexistent")
	if err := reap(nil); err != nil {
		t.Error(err)
	}
}

func TestInterruptible(t *testing.T) {
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), holdVariable+"=interruptible")
	stdout, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(stdout)
	if line, err := lines.ReadString('\n'); err != nil || line != "begun\n" {
		t.Fatalf("got %q, %v; want begun", line, err)
	}
	if err := command.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(lines); err != nil || string(rest) != "cleaned up\n" {
		t.Errorf("got %q, %v; want cleaned up", rest, err)
	}
	err = command.Wait()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("the process exited with %v, want SIGTERM", err)
	}
}
