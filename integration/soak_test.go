package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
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
	"github.com/groupkit/groupkit/member"
)

// soakCount returns how many times each cause makes the leader change: few, or what
// GROUPKIT_SOAK says.
func soakCount(t *testing.T) int {
	t.Helper()
	value := os.Getenv("GROUPKIT_SOAK")
	if value == "" {
		return 2
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 {
		t.Fatalf("GROUPKIT_SOAK is %q; give the number of changes of each cause", value)
	}
	return n
}

// soak is one group of processes, of which the leader is hurt again and again.
type soak struct {
	t      *testing.T
	c      *cluster.Cluster
	group  string
	topic  string // "" of an election
	of     soakKind
	ledger *ledger

	processes map[int]*soakProcess
	next      int
	late      *delays         // nil where nobody is held to a time
	takeovers []time.Duration // from the hurt to the first act of the next leader, but for how late brokers were
	ran       int             // how many of the hurt leaders handled records by Run
}

// soakKind is what the processes of a soak are.
type soakKind int

const (
	soakElection soakKind = iota // candidates
	soakHooks                    // clients with hooks
	soakMixed                    // clients with hooks, and members that handle records by Run
	soakKIP848                   // members that do so on KIP-848
)

type soakProcess struct {
	number  int
	runs    bool // handles records by Run
	command *exec.Cmd
	stdin   io.WriteCloser
	network *network
	exited  chan struct{}
	stderr  strings.Builder
}

// How many processes there are, and partitions of their topic.
const soakSize, soakPartitions = 3, 6

func newSoak(t *testing.T, c *cluster.Cluster, of soakKind) *soak {
	t.Helper()
	s := &soak{t: t, of: of, c: c, group: unique(t, "soak"), processes: make(map[int]*soakProcess)}
	if of != soakElection {
		s.topic = newTopic(t, s.c, soakPartitions)
	}
	if of == soakKIP848 { // on which sessions and heartbeats are the brokers' to set, 45 s and 5 s by default
		groupConfig(t, c, s.group, "consumer.session.timeout.ms", "6000")
		groupConfig(t, c, s.group, "consumer.heartbeat.interval.ms", "500")
	}
	s.ledger = newLedger(t)
	t.Cleanup(func() {
		for _, p := range s.processes {
			p.end(t)
		}
		if t.Failed() {
			for _, e := range s.ledger.copied() {
				if e.What != acted && e.What != handled {
					t.Logf("%.3f %+v", float64(e.At)/1e9, e)
				}
			}
			for _, in := range intervals(s.ledger.copied()) {
				t.Logf("%.3f to %.3f, returned %.3f: %+v", float64(in.first)/1e9, float64(in.last)/1e9, float64(in.returned)/1e9, in)
			}
		}
	})
	for range soakSize {
		s.start()
	}
	return s
}

func (s *soak) start() *soakProcess {
	s.t.Helper()
	s.next++
	runs := s.of == soakMixed && s.next%2 == 1 || s.of == soakKIP848
	p := startSoakProcess(s.t, soakConfig{
		Process: s.next, Seeds: s.c.Seeds(), Group: s.group, Topic: s.topic, Run: runs, KIP848: s.of == soakKIP848,
		Ledger: s.ledger.listener.Addr().String(),
	})
	p.runs = runs
	s.processes[p.number] = p
	return p
}

// startSoakProcess starts a process with a network of its own.
func startSoakProcess(t *testing.T, config soakConfig) *soakProcess {
	t.Helper()
	p := &soakProcess{number: config.Process, network: newNetwork(t), exited: make(chan struct{})}
	config.Network = p.network.listener.Addr().String()
	cfg, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p.command = exec.Command(self)
	p.command.Env = append(os.Environ(), soakVariable+"="+string(cfg))
	p.command.Stderr = &p.stderr
	if p.stdin, err = p.command.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := p.command.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.exited)
		_ = p.command.Wait()
	}()
	return p
}

// end ends a process, whatever was done to it.
func (p *soakProcess) end(t *testing.T) {
	p.network.setCut(false)
	_ = p.command.Process.Signal(syscall.SIGCONT)
	p.stdin.Close()
	select {
	case <-p.exited:
	case <-time.After(patience):
		t.Errorf("process %d does not end; it is killed", p.number)
		_ = p.command.Process.Kill()
		<-p.exited
	}
	p.network.close()
	if p.stderr.Len() > 0 {
		t.Errorf("process %d said: %s", p.number, p.stderr.String())
	}
}

func (s *soak) signal(p *soakProcess, signal syscall.Signal) {
	s.t.Helper()
	if err := p.command.Process.Signal(signal); err != nil {
		s.t.Fatal(err)
	}
}

func (s *soak) tell(p *soakProcess, c command) {
	s.t.Helper()
	if err := json.NewEncoder(p.stdin).Encode(c); err != nil {
		s.t.Fatal(err)
	}
}

// bury takes note of a process that was killed, and starts another in its place.
func (s *soak) bury(p *soakProcess) {
	<-p.exited
	p.network.close()
	delete(s.processes, p.number)
	s.start()
}

// provoked has another process bring about rounds until cond is true: one may be lost
// in a round that is under way.
func (s *soak) provoked(leader *soakProcess, what string, cond func() (bool, string)) {
	s.t.Helper()
	var asked time.Time
	eventually(s.t, what, func() (bool, string) {
		ok, seen := cond()
		if !ok && time.Since(asked) > time.Second {
			s.tell(s.another(leader), command{Do: doRound})
			asked = time.Now()
		}
		return ok, seen
	})
}

// asleep tells whether the process is stopped, and says so in the ledger.
func (s *soak) asleep(p *soakProcess) (bool, string) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.command.Process.Pid))
	if err != nil {
		return false, err.Error()
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	if !strings.HasPrefix(rest, "T") {
		return false, rest
	}
	s.ledger.add(&entry{What: stopped, Process: p.number, At: clock()})
	return true, rest
}

// leader waits until all processes are members, and one of them acts as leader.
func (s *soak) leader() *soakProcess {
	s.t.Helper()
	var leader *soakProcess
	eventually(s.t, "all processes take part and one leads", func() (bool, string) {
		for _, p := range s.processes {
			e, ok := s.ledger.latest(func(e *entry) bool {
				return e.Process == p.number && (e.What == woke || e.What == stopped || e.What == draining ||
					e.Event == string(member.EventAssigned) || e.Event == string(member.EventLost))
			})
			if !ok || e.Event != string(member.EventAssigned) {
				return false, fmt.Sprintf("process %d is no member", p.number)
			}
		}
		e, ok := s.ledger.last(func(e *entry) bool { return e.What == acted })
		if !ok || time.Duration(clock()-e.At) > soakSession/3 {
			return false, fmt.Sprintf("the last act was %+v", e)
		}
		leader = s.processes[e.Process]
		return leader != nil, fmt.Sprintf("process %d, which is gone, acted last", e.Process)
	})
	return leader
}

func (s *soak) another(than *soakProcess) *soakProcess {
	for _, p := range s.processes {
		if p != than {
			return p
		}
	}
	panic("there is no other process")
}

// succeeded waits until another process than the leader acts, under a later term than
// any until now.
func (s *soak) succeeded(leader *soakProcess, since int64) {
	s.t.Helper()
	var first entry
	eventually(s.t, "another process leads", func() (bool, string) {
		e, ok := s.ledger.last(func(e *entry) bool { return e.What == acted })
		if !ok || e.Process == leader.number || e.At < since {
			return false, fmt.Sprintf("%+v", e)
		}
		for _, in := range s.ledger.copied() {
			if in.What == acted && in.Process == e.Process && in.Fence == e.Fence {
				first = in
				break
			}
		}
		return true, ""
	})
	took := time.Duration(first.At - since)
	acted := time.Now().Add(-time.Duration(clock() - first.At))
	s.takeovers = append(s.takeovers, took-s.late.between(acted.Add(-took), acted))
	if took > soakRebalance+2*time.Second {
		s.t.Logf("the next leader acted %s after the leader was hurt; on the way:", took.Round(time.Millisecond))
		for _, e := range s.ledger.copied() {
			if e.What == happened && e.At > since && e.At <= first.At {
				s.t.Logf("%8s process %d, generation %d: %s %s", time.Duration(e.At-since).Round(time.Millisecond), e.Process, e.Generation, e.Event, e.Err)
			}
		}
	}
}

// woken waits until a process that was stopped as leader told what it found.
func (s *soak) woken(p *soakProcess, since int64) {
	s.t.Helper()
	var found entry
	eventually(s.t, "the process that was stopped tells what it found", func() (bool, string) {
		var ok bool
		found, ok = s.ledger.last(func(e *entry) bool { return e.What == woke && e.Process == p.number && e.At > since })
		return ok, ""
	})
	if !found.Over || !found.Refused || found.Check == "" {
		s.t.Errorf("a leader that was stopped found its term over %t, its write refused %t, Check said %q", found.Over, found.Refused, found.Check)
	}
	if s.topic != "" && found.Commit != kerr.UnknownMemberID.Message && found.Commit != kerr.IllegalGeneration.Message {
		s.t.Errorf("the commit of a leader that was stopped was answered %q", found.Commit)
	}
}

// producing writes records until stop is called, which returns how many there are.
func (s *soak) producing() (stop func() int) {
	producer := newClient(s.t, s.c, kgo.DefaultProduceTopic(s.topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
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
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			err := producer.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(total))).FirstErr()
			cancel()
			if err != nil {
				s.t.Errorf("record %d could not be written: %v", total, err)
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

// missing counts the records that nobody handled.
func (s *soak) missing(total int) int {
	seen := make(map[string]bool)
	for _, e := range s.ledger.copied() {
		if e.What == handled {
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

func (s *soak) run(count int, hurt hurt) {
	s.t.Helper()
	stop := func() int { return 0 }
	if s.topic != "" {
		stop = s.producing()
		defer stop()
	}
	for range count {
		leader := s.leader()
		if leader.runs {
			s.ran++
		}
		hurt(s, leader)
		if s.t.Failed() {
			return
		}
	}
	s.leader()
	if total := stop(); total > 0 {
		eventually(s.t, fmt.Sprintf("all %d records are handled", total), func() (bool, string) {
			n := s.missing(total)
			return n == 0, fmt.Sprintf("%d are missing", n)
		})
		s.t.Logf("%d records, none lost", total)
	}
	changes := s.ledger.check(s.t)
	if changes < count {
		s.t.Errorf("the leader changed %d times, which is less than it was hurt, %d times", changes, count)
	}
	slices.Sort(s.takeovers)
	if s.of == soakMixed {
		s.t.Logf("%d of the leaders handled records by Run", s.ran)
	}
	s.t.Logf("%s, %d times; the leader changed %d times; the next one acted after %s to %s, median %s", s.t.Name(), count, changes,
		s.takeovers[0].Round(time.Millisecond), s.takeovers[len(s.takeovers)-1].Round(time.Millisecond), s.takeovers[len(s.takeovers)/2].Round(time.Millisecond))
}

// tookOver holds the median of the takeovers, which are in order, to what is promised, and
// each of them to a session more.
func (s *soak) tookOver(within time.Duration) {
	s.t.Helper()
	median, longest := s.takeovers[(len(s.takeovers)-1)/2], s.takeovers[len(s.takeovers)-1]
	if median > within || longest > within+soakSession {
		s.t.Errorf("the next leader acted after %s, in the median; want %s", s.takeovers, within)
	}
}

// Whatever happens to a leader, no two lead at the same time, no partition is handled by
// two members in one generation, and no record is lost.
func TestSoakLeadersOfAGroupNeverOverlap(t *testing.T) {
	t.Parallel()
	for name, hurt := range map[string]hurt{
		"killed": killed, "cut off": cutOff, "stopped": paused, "a drain that outlasts the round": drained,
		"killed between JoinGroup and SyncGroup": killedJoining, "stopped between JoinGroup and SyncGroup": pausedJoining,
		"left": left,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "stopped" { // which cannot be simulated
				cluster.Full(t)
			}
			of := soakMixed
			if name == "a drain that outlasts the round" {
				of = soakHooks // Run gives partitions up in time
			}
			newSoak(t, cluster.Shared(t), of).run(soakCount(t), hurt)
		})
	}
}

// After a crash the next leader of an election acts within a session and a second, and
// after a resignation within a second: most often, for a crash in the midst of a round is
// noticed later. By how much brokers answer late meanwhile is taken off. This is asked if
// figures are; in virtual time it is always.
func TestSoakLeadersOfAnElectionNeverOverlap(t *testing.T) {
	t.Parallel()
	within := map[string]time.Duration{"killed": soakSession + time.Second, "resigned": time.Second}
	for name, hurt := range map[string]hurt{
		"killed": killed, "cut off": cutOff, "stopped": paused, "work that outlasts its term": slow,
		"killed between JoinGroup and SyncGroup": killedJoining, "stopped between JoinGroup and SyncGroup": pausedJoining,
		"resigned": resigned, "left": left,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "stopped" {
				cluster.Full(t)
			}
			s, count := newSoak(t, cluster.Shared(t), soakElection), soakCount(t)
			if figures() && within[name] > 0 {
				count, s.late = max(count, 5), measureDelays(t, s.c)
			}
			s.run(count, hurt)
			if figures() && !t.Failed() && within[name] > 0 {
				s.tookOver(within[name])
			}
		})
	}
}
