package examples

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// binaries is the directory of the compiled examples.
var binaries string

func TestMain(m *testing.M) {
	code, err := buildAndRun(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func buildAndRun(m *testing.M) (code int, err error) {
	if binaries, err = os.MkdirTemp("", "examples-"); err != nil {
		return 0, err
	}
	defer os.RemoveAll(binaries)
	// Linking takes most of the time, and is faster without debug information.
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", binaries+string(filepath.Separator), "./...")
	if out, err := build.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("the examples cannot be built: %w: %s", err, out)
	}
	return m.Run(), nil
}

// fakeCluster starts an in-process cluster with the examples' topics, and produces records to "orders".
func fakeCluster(t *testing.T, records int) *kfake.Cluster {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(6, "orders", "invoices"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	produce(t, cluster, records)
	return cluster
}

func produce(t *testing.T, cluster *kfake.Cluster, records int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i := range records {
		client.Produce(t.Context(), kgo.StringRecord(fmt.Sprint(i)), nil)
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// program is a running example.
type program struct {
	t       *testing.T
	what    string
	command *exec.Cmd
	exited  chan struct{}
	failure error // once it has exited

	mu    sync.Mutex
	lines []string
}

func start(t *testing.T, cluster *kfake.Cluster, name string, args ...string) *program {
	t.Helper()
	return startAt(t, strings.Join(cluster.ListenAddrs(), ","), name, args...)
}

func startAt(t *testing.T, brokers, name string, args ...string) *program {
	t.Helper()
	return launch(t, name, append([]string{"-brokers", brokers}, args...)...)
}

func launch(t *testing.T, name string, args ...string) *program {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs SIGTERM")
	}
	p := &program{t: t, what: name + " " + strings.Join(args, " "), command: exec.Command(filepath.Join(binaries, name), args...), exited: make(chan struct{})}
	out, err := p.command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.command.Stderr = p.command.Stdout
	if err := p.command.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.exited)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			p.mu.Lock()
			p.lines = append(p.lines, lines.Text())
			p.mu.Unlock()
		}
		p.failure = p.command.Wait()
	}()
	t.Cleanup(func() {
		p.stop()
		if t.Failed() {
			t.Logf("the output of %s:\n%s", p.what, strings.Join(p.output(), "\n"))
		}
	})
	return p
}

func (p *program) output() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]string(nil), p.lines...)
}

// says returns the first line of output that matches the pattern.
func (p *program) says(pattern string) (line string, ok bool) {
	expression := regexp.MustCompile(pattern)
	for _, line := range p.output() {
		if expression.MatchString(line) {
			return line, true
		}
	}
	return "", false
}

// last returns the last line of output that matches the pattern.
func (p *program) last(pattern string) (found string) {
	expression := regexp.MustCompile(pattern)
	for _, line := range p.output() {
		if expression.MatchString(line) {
			found = line
		}
	}
	return found
}

// mustRun ends the test if the program has exited.
func (p *program) mustRun() {
	p.t.Helper()
	select {
	case <-p.exited:
		p.t.Fatalf("%s has exited, want it to run", p.what)
	default:
	}
}

// stop sends SIGTERM, and checks that the program exits with code 0.
func (p *program) stop() {
	p.t.Helper()
	_ = p.command.Process.Signal(syscall.SIGTERM) // fails if it has already exited
	select {
	case <-p.exited:
	case <-time.After(time.Until(deadline(p.t))):
		p.t.Errorf("%s is still running after SIGTERM, want it to exit; killing it", p.what)
		_ = p.command.Process.Kill()
		<-p.exited
	}
	if p.failure != nil {
		p.t.Errorf("%s exited with %v, want exit code 0", p.what, p.failure)
	}
}

// deadline is generous, because programs and ports are real, so a busy machine slows them down.
func deadline(t *testing.T) time.Time {
	limit := time.Now().Add(3 * time.Minute)
	if end, ok := t.Deadline(); ok && end.Before(limit) {
		return end.Add(-10 * time.Second)
	}
	return limit
}

func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for end := deadline(t); !cond(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// which waits until one of two programs prints a matching line, and returns that program first.
func which(t *testing.T, pattern string, a, b *program) (one, other *program) {
	t.Helper()
	eventually(t, "a program prints "+pattern, func() bool {
		if _, ok := a.says(pattern); ok {
			one, other = a, b
			return true
		}
		_, ok := b.says(pattern)
		one, other = b, a
		return ok
	})
	return one, other
}
