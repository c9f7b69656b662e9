package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/member"
)

// processVariable holds a ProcessConfig as JSON. If it is set, the test binary runs as a consumer
// process.
const processVariable = "GROUPKIT_TEST_PROCESS"

// ProcessConfig tells a child process what to consume.
type ProcessConfig struct {
	Seeds        []string
	Group, Topic string
	To           string `json:",omitempty"` // the topic to copy to in transactions; empty to only consume
	ExactlyOnce  bool   `json:",omitempty"` // copy with transact.Run
}

// A Report is one line that a consumer process writes.
type Report struct {
	Event   member.EventKind `json:",omitempty"`
	Member  string           `json:",omitempty"`
	Lead    string           `json:",omitempty"` // "begin" or "end" of the hook
	Handled []string         `json:",omitempty"` // record values
}

// ProcessMain returns at once, unless StartProcessOf has started this test binary. It then calls run, and exits.
// The context is canceled when standard input closes, so that the process cannot outlive the test.
func ProcessMain(run func(context.Context, ProcessConfig, func(Report)) error) {
	if os.Getenv(processVariable) == "" {
		return
	}
	var cfg ProcessConfig
	if err := json.Unmarshal([]byte(os.Getenv(processVariable)), &cfg); err != nil {
		panic(err)
	}
	var mu sync.Mutex
	out := json.NewEncoder(os.Stdout)
	send := func(r Report) {
		mu.Lock()
		defer mu.Unlock()
		if out.Encode(r) != nil {
			os.Exit(1) // the test exited
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	if err := run(ctx, cfg, send); err != nil {
		panic(err)
	}
	os.Exit(0)
}

// Consume runs a member that reports its events, terms and records.
func Consume(ctx context.Context, cfg ProcessConfig, send func(Report)) error {
	m, err := member.New(member.Config{
		Group: cfg.Group, Topics: []string{cfg.Topic},
		HooksConfig: member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
			Logger:    slog.New(slog.DiscardHandler),
			OnEvent:   func(e member.Event) { send(Report{Event: e.Kind, Member: e.Member}) },
			Lead: func(ctx context.Context, term member.Term) error {
				send(Report{Lead: "begin", Member: term.Member})
				<-ctx.Done()
				send(Report{Lead: "end", Member: term.Member})
				return nil
			},
		},
		Client: []kgo.Opt{
			kgo.SeedBrokers(cfg.Seeds...),
			kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(200 * time.Millisecond),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		},
	})
	if err != nil {
		return err
	}
	if err := m.Run(ctx, func(_ context.Context, records []*kgo.Record) error {
		var values []string
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		send(Report{Handled: values})
		return nil
	}); err != nil {
		return err
	}
	_ = m.Close(context.Background())
	return nil
}

// A Process is a consumer in a child process.
type Process struct {
	*subprocess.Process

	mu       sync.Mutex
	member   string
	leading  bool
	terms    int
	resigned int
	handled  map[string]bool
}

// StartProcessOf starts this test binary again. Its TestMain must call ProcessMain.
func StartProcessOf(t *testing.T, config ProcessConfig) *Process {
	t.Helper()
	command := subprocess.Self(t, processVariable, config)
	var stderr strings.Builder
	command.Stderr = &stderr
	p := &Process{handled: make(map[string]bool)}
	var err error
	p.Process, err = subprocess.Start(command, func(line string) {
		var r Report
		if json.Unmarshal([]byte(line), &r) == nil {
			p.record(r)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if killed := p.Stop(Patience); killed {
			t.Errorf("process %d did not exit, and was killed", p.PID())
		}
		if t.Failed() && stderr.Len() > 0 {
			t.Logf("stderr of process %d: %s", p.PID(), stderr.String())
		}
	})
	return p
}

func (p *Process) record(r Report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Member != "" {
		p.member = r.Member
	}
	if r.Event == member.EventResigned {
		p.resigned++
	}
	switch r.Lead {
	case "begin":
		p.leading = true
		p.terms++
	case "end":
		p.leading = false
	}
	for _, value := range r.Handled {
		p.handled[value] = true
	}
}

// MemberID returns the last member ID that the process reported.
func (p *Process) MemberID() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.member
}

// Terms returns how often Lead has started, and how often the member has resigned.
func (p *Process) Terms() (started, resigned int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.terms, p.resigned
}

func (p *Process) isLeading() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leading
}

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill(t *testing.T) {
	t.Helper()
	if err := p.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-p.Exited()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leading = false
}

// OnlyLeader waits until exactly one of the processes runs its Lead hook.
func OnlyLeader(t *testing.T, processes []*Process) *Process {
	t.Helper()
	var leader *Process
	Eventually(t, "one process leads", func() (bool, string) {
		n := 0
		for _, p := range processes {
			if p.isLeading() {
				leader = p
				n++
			}
		}
		return n == 1, fmt.Sprintf("%d lead", n)
	})
	return leader
}

// HandledCounts returns the number of distinct records that each process has handled.
func HandledCounts(processes []*Process) []int {
	counts := make([]int, len(processes))
	for i, p := range processes {
		p.mu.Lock()
		counts[i] = len(p.handled)
		p.mu.Unlock()
	}
	return counts
}

// HandledByAny reports whether one of the processes has handled the record with the value.
func HandledByAny(processes []*Process, value string) bool {
	for _, p := range processes {
		p.mu.Lock()
		handled := p.handled[value]
		p.mu.Unlock()
		if handled {
			return true
		}
	}
	return false
}
