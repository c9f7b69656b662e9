package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// reaperVariable makes a process that links this package run as the reaper of its parent.
	reaperVariable = "GROUPKIT_CLUSTER_REAPER"
	// reaperLockVariable names a file on which the reaper holds a shared lock while it lives.
	// engine.sh waits for that lock before it stops the engine.
	reaperLockVariable = "GROUPKIT_CLUSTER_REAPER_LOCK"

	// reapTimeout limits the reaper's work after its parent has exited. With its default timeout,
	// go test waits at least that long for output to end.
	reapTimeout = 45 * time.Second
	// reapInterval is the time between two checks for leftovers.
	reapInterval = time.Second
)

// A reaper is a second process of this program. It removes the clusters of the first process,
// however that exits: by a signal, a panic, go test's -timeout or SIGKILL.
//
// The parent writes "+name" to a pipe before it creates a cluster, and "-name" after it removes
// one. The reaper ignores signals from the terminal and the process group. When the pipe closes, it
// removes the remaining clusters and exits, within 45 s.
type reaper struct {
	mu      sync.Mutex
	process *os.Process
	pipe    *os.File
}

// ourReaper starts with the first cluster.
var ourReaper reaper

// The reaper is this same binary, even a test binary, and runs from init.
func init() {
	if os.Getenv(reaperVariable) == "" {
		return
	}
	// Only SIGKILL may interrupt the cleanup, not even a closed terminal. The reaper exits by
	// itself.
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	if err := reap(readNames(os.Stdin)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// expect registers a cluster that is about to be created.
func (r *reaper) expect(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.start(); err != nil {
		return fmt.Errorf("start the reaper: %w", err)
	}
	if _, err := fmt.Fprintf(r.pipe, "+%s\n", name); err != nil {
		return fmt.Errorf("the reaper has exited: %w", err)
	}
	return nil
}

// forget unregisters a cluster that is removed or kept.
func (r *reaper) forget(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pipe != nil {
		_, _ = fmt.Fprintf(r.pipe, "-%s\n", name) // it does not matter if the reaper has exited
	}
}

// start starts the process once.
func (r *reaper) start() error {
	if r.process != nil {
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	reading, writing, err := os.Pipe()
	if err != nil {
		return err
	}
	defer reading.Close()
	command := exec.Command(self, "cluster-reaper", "of", strconv.Itoa(os.Getpid())) // the arguments are for process listings
	command.Env = append(os.Environ(), reaperVariable+"=1")
	command.Stdin, command.Stderr = reading, os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if path := os.Getenv(reaperLockVariable); path != "" {
		// Take the lock here and let the reaper inherit it, so that it is held even if this process
		// exits at once.
		lock, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return errors.Join(err, writing.Close())
		}
		defer lock.Close()
		if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_SH); err != nil {
			return errors.Join(fmt.Errorf("lock %s: %w", path, err), writing.Close())
		}
		command.ExtraFiles = []*os.File{lock}
	}
	if err := command.Start(); err != nil {
		return errors.Join(err, writing.Close())
	}
	r.process, r.pipe = command.Process, writing
	return nil
}

// readNames returns the clusters that are still registered when the pipe closes, sorted.
func readNames(pipe io.Reader) []string {
	left := map[string]bool{}
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		if name, ok := strings.CutPrefix(lines.Text(), "+"); ok {
			left[name] = true
		} else if name, ok := strings.CutPrefix(lines.Text(), "-"); ok {
			delete(left, name)
		}
	}
	return slices.Sorted(maps.Keys(left))
}

// reap removes the clusters. It repeats until two passes find nothing, because the engine may still
// be creating the last requested resource.
func reap(names []string) error {
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), reapTimeout)
	defer cancel()
	engine, err := connect(ctx)
	if err != nil {
		return fmt.Errorf("cannot remove the Kafka clusters %s: %w", strings.Join(names, ", "), err)
	}
	defer engine.Close()
	for quiet := 0; ; {
		found := 0
		var errs []error
		for _, name := range names {
			n, err := engine.removeCluster(ctx, name)
			found += n
			errs = append(errs, err)
		}
		quiet++
		if err = errors.Join(errs...); err != nil || found > 0 {
			quiet = 0
		}
		if quiet == 2 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the Kafka clusters %s are not fully removed after %v: %w",
				strings.Join(names, ", "), reapTimeout, errors.Join(err, ctx.Err()))
		case <-time.After(reapInterval):
		}
	}
}
