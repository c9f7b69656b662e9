package soak

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/member"
)

// faultCount returns the number of leader changes per fault: GROUPKIT_SOAK, or 2.
func faultCount(t *testing.T) int {
	t.Helper()
	value := os.Getenv("GROUPKIT_SOAK")
	if value == "" {
		return 2
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 {
		t.Fatalf("invalid GROUPKIT_SOAK %q: use the number of leader changes per fault", value)
	}
	return n
}

// A soakGroup is one group of processes whose leader fails repeatedly.
type soakGroup struct {
	t      *testing.T
	c      *cluster.Cluster
	group  string
	topic  string // "" for an election
	kind   groupKind
	ledger *harness.Ledger

	processes map[int]*childProcess
	next      int
	delays    *harness.Delays // nil unless durations are checked
	failovers []time.Duration // from the fault to the next leader's first action, minus broker delays
	usedRun   int             // the number of failed leaders that used Run
}

// groupKind selects the kind of process.
type groupKind int

const (
	electionKind groupKind = iota // candidates
	hooksKind                     // clients with hooks
	mixedKind                     // clients with hooks, and members that use Run
	kip848Kind                    // KIP-848 members that use Run
)

type childProcess struct {
	*subprocess.Process
	number  int
	usesRun bool
	proxy   *proxy
	stderr  strings.Builder
}

// The number of processes, and of partitions in their topic.
const groupSize, partitionCount = 3, 6

func newGroup(t *testing.T, c *cluster.Cluster, of groupKind) *soakGroup {
	t.Helper()
	s := &soakGroup{t: t, kind: of, c: c, group: harness.UniqueName(t, "soak"), processes: make(map[int]*childProcess)}
	if of != electionKind {
		s.topic = harness.NewTopic(t, s.c, partitionCount)
	}
	if of == kip848Kind { // these are broker settings, 45 s and 5 s by default
		harness.SetGroupConfig(t, c, s.group, "consumer.session.timeout.ms", "6000")
		harness.SetGroupConfig(t, c, s.group, "consumer.heartbeat.interval.ms", "500")
	}
	s.ledger = harness.NewLedger(t)
	t.Cleanup(func() {
		for _, p := range s.processes {
			p.stop(t)
		}
		if t.Failed() {
			for _, e := range s.ledger.Entries() {
				if e.Kind != harness.Acted && e.Kind != harness.Handled {
					t.Logf("%.3f %+v", float64(e.At)/1e9, e)
				}
			}
			for _, in := range harness.Terms(s.ledger.Entries()) {
				t.Logf("%.3f to %.3f, returned %.3f: %+v", float64(in.First)/1e9, float64(in.Last)/1e9, float64(in.Returned)/1e9, in)
			}
		}
	})
	for range groupSize {
		s.start()
	}
	return s
}

func (s *soakGroup) start() *childProcess {
	s.t.Helper()
	s.next++
	isOddInMixedGroup := s.kind == mixedKind && s.next%2 == 1
	runs := s.kind == kip848Kind || isOddInMixedGroup
	p := startProcess(s.t, processConfig{
		Process: s.next, Seeds: s.c.Seeds(), Group: s.group, Topic: s.topic, Run: runs, KIP848: s.kind == kip848Kind,
		Ledger: s.ledger.Listener.Addr().String(),
	})
	p.usesRun = runs
	s.processes[p.number] = p
	return p
}

// startProcess starts a child process with its own proxy.
func startProcess(t *testing.T, config processConfig) *childProcess {
	t.Helper()
	p := &childProcess{number: config.Process, proxy: newProxy(t)}
	config.Proxy = p.proxy.listener.Addr().String()
	self := subprocess.Self(t, configVariable, config)
	self.Stderr = &p.stderr
	var err error
	p.Process, err = subprocess.Start(self, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// stop shuts a process down, even if it is paused or partitioned.
func (p *childProcess) stop(t *testing.T) {
	p.proxy.setPartitioned(false)
	if killed := p.Stop(harness.Patience); killed {
		t.Errorf("process %d did not exit, and was killed", p.number)
	}
	p.proxy.close()
	if p.stderr.Len() > 0 {
		t.Errorf("process %d wrote to stderr: %s", p.number, p.stderr.String())
	}
}

func (s *soakGroup) signal(p *childProcess, signal syscall.Signal) {
	s.t.Helper()
	if err := p.Signal(signal); err != nil {
		s.t.Fatal(err)
	}
}

func (s *soakGroup) send(p *childProcess, c command) {
	s.t.Helper()
	if err := json.NewEncoder(p.Stdin).Encode(c); err != nil {
		s.t.Fatal(err)
	}
}

// replace starts a new process in place of one that has exited.
func (s *soakGroup) replace(p *childProcess) {
	<-p.Exited()
	p.proxy.close()
	delete(s.processes, p.number)
	s.start()
}

// rebalanceUntil makes another process trigger rebalances until cond is true. A single trigger can be
// absorbed by a rebalance in progress.
func (s *soakGroup) rebalanceUntil(leader *childProcess, what string, cond func() (bool, string)) {
	s.t.Helper()
	var asked time.Time
	harness.Eventually(s.t, what, func() (bool, string) {
		ok, seen := cond()
		if !ok && time.Since(asked) > time.Second {
			s.send(s.another(leader), command{Do: doRebalance})
			asked = time.Now()
		}
		return ok, seen
	})
}

// isPaused reports whether the process is paused, and if so records that in the ledger.
func (s *soakGroup) isPaused(p *childProcess) (bool, string) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID()))
	if err != nil {
		return false, err.Error()
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	if !strings.HasPrefix(rest, "T") {
		return false, rest
	}
	s.ledger.Add(&harness.Entry{Kind: harness.Paused, Process: p.number, At: harness.Clock()})
	return true, rest
}

// leader waits until all processes are members, and one of them acts as leader.
func (s *soakGroup) leader() *childProcess {
	s.t.Helper()
	var leader *childProcess
	harness.Eventually(s.t, "all processes are members and one leads", func() (bool, string) {
		for _, p := range s.processes {
			e, ok := s.ledger.Latest(func(e *harness.Entry) bool {
				return e.Process == p.number && (e.Kind == harness.LeaderResumed || e.Kind == harness.Paused || e.Kind == harness.Draining ||
					e.Event == string(member.EventAssigned) || e.Event == string(member.EventLost))
			})
			if !ok || e.Event != string(member.EventAssigned) {
				return false, fmt.Sprintf("process %d is not a member", p.number)
			}
		}
		e, ok := s.ledger.Last(func(e *harness.Entry) bool { return e.Kind == harness.Acted })
		if !ok || time.Duration(harness.Clock()-e.At) > sessionTimeout/3 {
			return false, fmt.Sprintf("the last action was %+v", e)
		}
		leader = s.processes[e.Process]
		return leader != nil, fmt.Sprintf("process %d acted last, and has exited", e.Process)
	})
	return leader
}

func (s *soakGroup) another(than *childProcess) *childProcess {
	for _, p := range s.processes {
		if p != than {
			return p
		}
	}
	panic("there is no other process")
}

// awaitSuccessor waits until a process other than leader acts after since, and records the failover
// time.
func (s *soakGroup) awaitSuccessor(leader *childProcess, since int64) {
	s.t.Helper()
	var first harness.Entry
	harness.Eventually(s.t, "another process leads", func() (bool, string) {
		e, ok := s.ledger.Last(func(e *harness.Entry) bool { return e.Kind == harness.Acted })
		if !ok || e.Process == leader.number || e.At < since {
			return false, fmt.Sprintf("%+v", e)
		}
		for _, in := range s.ledger.Entries() {
			if in.Kind == harness.Acted && in.Process == e.Process && in.Fence == e.Fence {
				first = in
				break
			}
		}
		return true, ""
	})
	took := time.Duration(first.At - since)
	acted := time.Now().Add(-time.Duration(harness.Clock() - first.At))
	s.failovers = append(s.failovers, took-s.delays.Between(acted.Add(-took), acted))
	if took > rebalanceTimeout+2*time.Second {
		s.t.Logf("the next leader acted %s after the fault; events:", took.Round(time.Millisecond))
		for _, e := range s.ledger.Entries() {
			if e.Kind == harness.MemberEvent && e.At > since && e.At <= first.At {
				s.t.Logf("%8s process %d, generation %d: %s %s", time.Duration(e.At-since).Round(time.Millisecond), e.Process, e.Generation, e.Event, e.Err)
			}
		}
	}
}

// checkFenced waits until a resumed leader reports, and checks that it was fenced.
func (s *soakGroup) checkFenced(p *childProcess, since int64) {
	s.t.Helper()
	var found harness.Entry
	harness.Eventually(s.t, "the paused process reports after resuming", func() (bool, string) {
		var ok bool
		found, ok = s.ledger.Last(func(e *harness.Entry) bool {
			return e.Kind == harness.LeaderResumed && e.Process == p.number && e.At > since
		})
		return ok, ""
	})
	if !found.Canceled || !found.Rejected || found.Check == "" {
		s.t.Errorf("after the pause: got context canceled=%t, write rejected=%t and Check error %q; want true, true and an error", found.Canceled, found.Rejected, found.Check)
	}
	if s.topic != "" && found.Commit != kerr.UnknownMemberID.Message && found.Commit != kerr.IllegalGeneration.Message {
		s.t.Errorf("after the pause: got commit response %q, want UNKNOWN_MEMBER_ID or ILLEGAL_GENERATION", found.Commit)
	}
}

// startProducer writes records until stop is called, which returns their number.
func (s *soakGroup) startProducer() (stop func() int) {
	producer := harness.NewClient(s.t, s.c, kgo.DefaultProduceTopic(s.topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	quit, done := make(chan struct{}), make(chan struct{})
	total := 0
	go func() {
		defer close(done)
		pace := time.NewTicker(20 * time.Millisecond)
		defer pace.Stop()
		for {
			select {
			case <-quit:
				return
			case <-pace.C:
			}
			ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
			err := producer.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(total))).FirstErr()
			cancel()
			if err != nil {
				s.t.Errorf("producing record %d: %v", total, err)
				return
			}
			total++
		}
	}()
	return sync.OnceValue(func() int {
		close(quit)
		<-done
		return total
	})
}

// missing counts the unhandled records.
func (s *soakGroup) missing(total int) int {
	seen := make(map[string]bool)
	for _, e := range s.ledger.Entries() {
		if e.Kind == harness.Handled {
			for _, v := range e.Values {
				seen[v] = true
			}
		}
	}
	missing := 0
	for i := range total {
		if !seen[fmt.Sprint(i)] {
			missing++
		}
	}
	return missing
}

func (s *soakGroup) run(count int, inject fault) {
	s.t.Helper()
	stop := func() int { return 0 }
	if s.topic != "" {
		stop = s.startProducer()
		defer stop()
	}
	for range count {
		leader := s.leader()
		if leader.usesRun {
			s.usedRun++
		}
		inject(s, leader)
		if s.t.Failed() {
			return
		}
	}
	s.leader()
	if total := stop(); total > 0 {
		harness.Eventually(s.t, fmt.Sprintf("all %d records are handled", total), func() (bool, string) {
			n := s.missing(total)
			return n == 0, fmt.Sprintf("%d are missing", n)
		})
		s.t.Logf("%d records, none lost", total)
	}
	changes := s.ledger.Check(s.t)
	if changes < count {
		s.t.Errorf("got %d leader changes, want at least %d, one per fault", changes, count)
	}
	slices.Sort(s.failovers)
	if s.kind == mixedKind {
		s.t.Logf("%d of the leaders used Run", s.usedRun)
	}
	s.t.Logf("%s, %d times: %d leader changes; failover took %s to %s, median %s", s.t.Name(), count, changes,
		s.failovers[0].Round(time.Millisecond), s.failovers[len(s.failovers)-1].Round(time.Millisecond), s.failovers[len(s.failovers)/2].Round(time.Millisecond))
}

// checkFailoverTimes checks the sorted failover times: the median against within, and the maximum
// against within plus a session.
func (s *soakGroup) checkFailoverTimes(within time.Duration) {
	s.t.Helper()
	median, longest := s.failovers[(len(s.failovers)-1)/2], s.failovers[len(s.failovers)-1]
	if median > within || longest > within+sessionTimeout {
		s.t.Errorf("got failover times %s, want a median of at most %s", s.failovers, within)
	}
}

// PauseGroupLeader pauses the leader of a consumer group with SIGSTOP for longer than its session,
// and checks that it is replaced and fenced.
func PauseGroupLeader(t *testing.T, c *cluster.Cluster) {
	newGroup(t, c, mixedKind).run(faultCount(t), pauseLeader)
}

// PauseElectionLeader is PauseGroupLeader for an election.
func PauseElectionLeader(t *testing.T, c *cluster.Cluster) {
	newGroup(t, c, electionKind).run(faultCount(t), pauseLeader)
}
