package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/member"
)

// processVariable holds a processConfig as JSON. If it is set, the test binary runs as a consumer
// process.
const processVariable = "GROUPKIT_TEST_PROCESS"

type processConfig struct {
	Seeds        []string
	Group, Topic string
	To           string `json:",omitempty"` // the topic to copy to in transactions; empty to only consume
	ExactlyOnce  bool   `json:",omitempty"` // copy with transact.Run
}

// A report is one line that a consumer process writes.
type report struct {
	Event   member.EventKind `json:",omitempty"`
	Member  string           `json:",omitempty"`
	Lead    string           `json:",omitempty"` // "begin" or "end" of the hook
	Handled []string         `json:",omitempty"` // record values
}

// runProcess is the main function of a consumer process. It returns when its standard input closes,
// so that it cannot outlive the test.
func runProcess() {
	var cfg processConfig
	if err := json.Unmarshal([]byte(os.Getenv(processVariable)), &cfg); err != nil {
		panic(err)
	}
	var mu sync.Mutex
	out := json.NewEncoder(os.Stdout)
	send := func(r report) {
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
	if cfg.To != "" {
		run := copyInTransactions
		if cfg.ExactlyOnce {
			run = transformExactlyOnce
		}
		if err := run(ctx, cfg, send); err != nil {
			panic(err)
		}
		return
	}
	m, err := member.New(member.Config{
		Group: cfg.Group, Topics: []string{cfg.Topic},
		HooksConfig: member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
			OnEvent:   func(e member.Event) { send(report{Event: e.Kind, Member: e.Member}) },
			Lead: func(ctx context.Context, term member.Term) error {
				send(report{Lead: "begin", Member: term.Member})
				<-ctx.Done()
				send(report{Lead: "end", Member: term.Member})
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
		panic(err)
	}
	if err := m.Run(ctx, func(_ context.Context, records []*kgo.Record) error {
		var values []string
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		send(report{Handled: values})
		return nil
	}); err != nil {
		panic(err)
	}
	_ = m.Close(context.Background())
}

// A process is a consumer in a child process.
type process struct {
	*subprocess.Process

	mu       sync.Mutex
	member   string
	leading  bool
	terms    int
	resigned int
	handled  map[string]bool
}

func startProcess(t *testing.T, c *cluster.Cluster, group, topic string) *process {
	t.Helper()
	return startProcessOf(t, processConfig{Seeds: c.Seeds(), Group: group, Topic: topic})
}

func startProcessOf(t *testing.T, config processConfig) *process {
	t.Helper()
	command := subprocess.Self(t, processVariable, config)
	var stderr strings.Builder
	command.Stderr = &stderr
	p := &process{handled: make(map[string]bool)}
	var err error
	p.Process, err = subprocess.Start(command, func(line string) {
		var r report
		if json.Unmarshal([]byte(line), &r) == nil {
			p.record(r)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if killed := p.Stop(harness.Patience); killed {
			t.Errorf("process %d did not exit, and was killed", p.PID())
		}
		if t.Failed() && stderr.Len() > 0 {
			t.Logf("stderr of process %d: %s", p.PID(), stderr.String())
		}
	})
	return p
}

func (p *process) record(r report) {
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

func (p *process) isLeading() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leading
}

// kill sends SIGKILL and waits for the process to exit.
func (p *process) kill(t *testing.T) {
	t.Helper()
	if err := p.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-p.Exited()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leading = false
}

// leaderProcessIsReplaced kills the process that runs Lead, while records arrive.
func leaderProcessIsReplaced(t *testing.T, c *cluster.Cluster) {
	const partitions = 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	processes := make([]*process, 3)
	for i := range processes {
		processes[i] = startProcess(t, c, group, topic)
	}
	before := harness.WaitStable(t, c, group, topic, len(processes), partitions)
	leader := onlyLeader(t, processes)
	leader.mu.Lock()
	dead := leader.member
	leader.mu.Unlock()

	// Records arrive before, during and after the failover.
	producer := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx, stop := context.WithCancel(t.Context())
	total, produced := 0, make(chan struct{})
	go func() {
		defer close(produced)
		for ctx.Err() == nil {
			// Finish the record in flight even if ctx is canceled.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.Patience)
			err := producer.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(total))).FirstErr()
			cancel()
			if err != nil {
				t.Errorf("producing record %d: %v", total, err)
				return
			}
			total++
		}
	}()
	t.Cleanup(func() { stop(); <-produced })
	harness.Eventually(t, "every process handles records", func() (bool, string) {
		counts := handledCounts(processes)
		return counts[0] > 0 && counts[1] > 0 && counts[2] > 0, fmt.Sprint(counts)
	})

	leader.kill(t)
	var rest []*process
	for _, p := range processes {
		if p != leader {
			rest = append(rest, p)
		}
	}
	next := onlyLeader(t, rest)
	after := harness.WaitStable(t, c, group, topic, 2, partitions)
	if _, there := after[dead]; there || before.Count(dead) == 0 {
		t.Errorf("the killed leader %s had %d partitions, and the assignment is now %v; want some before, and the leader gone", dead, before.Count(dead), after)
	}

	stop()
	<-produced
	harness.Eventually(t, fmt.Sprintf("all %d records are handled", total), func() (bool, string) {
		missing := 0
		for i := range total {
			if !handledByAny(processes, fmt.Sprint(i)) {
				missing++
			}
		}
		return missing == 0, fmt.Sprintf("%d are missing", missing)
	})
	next.mu.Lock()
	defer next.mu.Unlock()
	if next.terms != 1+next.resigned {
		t.Errorf("the new leader's Lead started %d times with %d finished terms, want once per term", next.terms, next.resigned)
	}
}

// onlyLeader waits until exactly one of the processes runs its Lead hook.
func onlyLeader(t *testing.T, processes []*process) *process {
	t.Helper()
	var leader *process
	harness.Eventually(t, "one process leads", func() (bool, string) {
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

func handledCounts(processes []*process) []int {
	counts := make([]int, len(processes))
	for i, p := range processes {
		p.mu.Lock()
		counts[i] = len(p.handled)
		p.mu.Unlock()
	}
	return counts
}

func handledByAny(processes []*process, value string) bool {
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
