package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

const (
	loadTime   = time.Minute
	settleTime = 6 * time.Minute // a session, up to three warm moves in a row, and the retention
)

var errUnreachable = errors.New("unreachable")

// A testGroup runs consumers with the program's configuration and live traffic, in virtual time.
type testGroup struct {
	t          *testing.T
	cluster    *kafkatest.Cluster
	client     *kgo.Client
	topics     []string
	partitions int32
	limit      int
	configure  func(*member.Config)
	startTime  time.Duration // of state.Start
	pods       []*pod        // those that are running
	log        capture.Log

	mu         sync.Mutex
	rows       map[key]*row
	copies     map[*testState]bool // the loaded ones
	generation int32
	tally      tally
}

// A row is a partition in the store.
type row struct{ fence, next int64 }

type tally struct {
	wait              time.Duration // the longest of any record
	loads, rebalances int
}

type pod struct {
	*consumer
	name, rack string
	stop       context.CancelFunc
	done       chan struct{}
	dead       atomic.Bool
	broken     atomic.Bool // it cannot read the store
	conns      []net.Conn  // guarded by the group's lock
}

func inGroup(t *testing.T, partitions int32, topics []string, f func(*testGroup)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		g := &testGroup{
			t: t, cluster: kafkatest.NewCluster(t), topics: topics, partitions: partitions, limit: maxStandbys,
			startTime: 50 * time.Millisecond, configure: func(*member.Config) {},
			rows: make(map[key]*row), copies: make(map[*testState]bool),
		}
		g.createTopics()
		defer func() {
			g.kill(slices.Clone(g.pods)...)
			if t.Failed() {
				t.Log(g.log.String())
			}
		}()
		f(g)
	})
}

func (g *testGroup) createTopics() {
	g.client = g.cluster.NewClient(g.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if _, err := kadm.NewClient(g.client).CreateTopics(g.t.Context(), g.partitions, 1, nil, g.topics...); err != nil {
		g.t.Fatal(err)
	}
}

// boot starts n pods, in the racks in turn, and waits until they have loaded everything.
func (g *testGroup) boot(n int, racks ...string) {
	for i := range n {
		rack := ""
		if len(racks) > 0 {
			rack = racks[i%len(racks)]
		}
		g.start(fmt.Sprint("pod-", i), rack)
	}
	g.run(loadTime + 30*time.Second)
	g.take()
}

func (g *testGroup) start(name, rack string) *pod {
	ctx, stop := context.WithCancel(context.Background())
	p := &pod{name: name, rack: rack, stop: stop, done: make(chan struct{})}
	config := newConfig("group", g.topics, slog.New(slog.NewTextHandler(&g.log, nil)).With("pod", name))
	config.Client = append(config.Client, g.cluster.Client(kgo.InstanceID(name), kgo.Rack(rack))...)
	config.Client = append(config.Client, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := g.cluster.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if p.dead.Load() {
			conn.Close()
			return nil, errUnreachable
		}
		p.conns = append(p.conns, conn)
		return conn, nil
	}))
	config.OnEvent = g.observe
	g.configure(&config)
	var err error
	p.consumer, err = newConsumer(config, g.limit, func(k key) state { return &testState{group: g, pod: p, key: k} })
	if err != nil {
		g.t.Fatal(err)
	}
	g.pods = append(g.pods, p)
	g.t.Cleanup(func() { <-p.done })
	go func() {
		defer close(p.done)
		if err := p.run(ctx); err != nil && !p.dead.Load() {
			g.t.Errorf("%s returned %v, want nil", name, err)
		}
	}()
	return p
}

func (g *testGroup) observe(e member.Event) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if e.Kind == member.EventFallback {
		g.t.Errorf("got a fallback, want a valid plan: %v", e.Err)
	}
	if e.Kind == member.EventAssigned && e.Generation > g.generation {
		g.generation = e.Generation
		g.tally.rebalances++
	}
}

// kill cuts pods off from Kafka and the store, so that they can neither commit nor leave.
func (g *testGroup) kill(pods ...*pod) {
	for _, p := range pods {
		g.mu.Lock()
		p.dead.Store(true)
		conns := p.conns
		g.mu.Unlock()
		for _, conn := range conns {
			conn.Close()
		}
		g.terminate(p)
	}
}

func (g *testGroup) terminate(p *pod) {
	p.stop()
	g.pods = slices.DeleteFunc(g.pods, func(other *pod) bool { return other == p })
}

func (g *testGroup) find(leading bool) *pod {
	return g.pods[slices.IndexFunc(g.pods, func(p *pod) bool { return p.member.Leading() == leading })]
}

// run produces a record to each partition every two seconds, starting now, and calls the checks as often.
func (g *testGroup) run(d time.Duration, checks ...func()) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		for _, topic := range g.topics {
			for number := range g.partitions {
				g.client.Produce(g.t.Context(), &kgo.Record{Topic: topic, Partition: number}, nil)
			}
		}
		time.Sleep(2 * time.Second)
		for _, check := range checks {
			check()
		}
	}
}

// take returns the tally since its last call.
func (g *testGroup) take() tally {
	g.mu.Lock()
	defer g.mu.Unlock()
	taken := g.tally
	g.tally = tally{}
	return taken
}

// holders returns the live pods that have loaded each partition.
func (g *testGroup) holders() map[key][]*pod {
	g.mu.Lock()
	defer g.mu.Unlock()
	holders := make(map[key][]*pod)
	for s := range g.copies {
		if !s.pod.dead.Load() {
			holders[s.key] = append(holders[s.key], s.pod)
		}
	}
	return holders
}

// uncovered returns the number of partitions that have only one copy.
func (g *testGroup) uncovered() (n int) {
	for _, pods := range g.holders() {
		if len(pods) < 2 {
			n++
		}
	}
	return n
}

// requireSettled checks the longest wait, the balance, the copies, and that every record is in the store.
func (g *testGroup) requireSettled(maxWait time.Duration) tally {
	g.t.Helper()
	got := g.take()
	g.t.Logf("longest wait %s, %d loads, %d rebalances", got.wait, got.loads, got.rebalances)
	if got.wait > maxWait {
		g.t.Errorf("a record waited %s, want at most %s", got.wait, maxWait)
	}
	var owned []int
	racks := make(map[string]bool)
	for _, p := range g.pods {
		owned = append(owned, p.member.Health().Owned)
		racks[p.rack] = true
	}
	if slices.Max(owned)-slices.Min(owned) > len(g.topics) {
		g.t.Errorf("the pods own %v partitions, want a balanced group", owned)
	}
	ends, err := kadm.NewClient(g.client).ListEndOffsets(g.t.Context(), g.topics...)
	if err != nil {
		g.t.Fatal(err)
	}
	holders := g.holders()
	if want := int(g.partitions) * len(g.topics); len(holders) != want {
		g.t.Errorf("%d partitions are loaded, want %d", len(holders), want)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for k, pods := range holders {
		if len(pods) != 2 {
			g.t.Errorf("%s has %d copies, want 2", k, len(pods))
		} else if len(racks) > 1 && pods[0].rack == pods[1].rack {
			g.t.Errorf("both copies of %s are in rack %s, want two racks", k, pods[0].rack)
		}
	}
	for s := range g.copies {
		if want := ends[s.key.Topic][s.key.Number].Offset; !s.pod.dead.Load() && s.next != want {
			g.t.Errorf("%s has counted %d records of %s, want %d", s.pod.name, s.next, s.key, want)
		}
	}
	return got
}

// A testState is a copy of a row. It fails the test if it is used concurrently or after Discard, or if a record is
// skipped or repeated.
type testState struct {
	group *testGroup
	pod   *pod
	key   key
	busy  atomic.Bool
	ready bool
	row
}

// access takes the time d, and then calls f with the stored row.
func (s *testState) access(ctx context.Context, d time.Duration, f func(stored *row)) error {
	s.enter()
	defer s.busy.Store(false)
	if err := sleep(ctx, d); err != nil {
		return err
	}
	if s.pod.dead.Load() || s.pod.broken.Load() {
		return errUnreachable
	}
	g := s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.rows[s.key] == nil {
		g.rows[s.key] = &row{}
	}
	f(g.rows[s.key])
	return nil
}

func (s *testState) enter() {
	if s.busy.Swap(true) {
		s.group.t.Errorf("%s called %s while it was in use or discarded, want exclusive use", s.pod.name, s.key)
	}
}

func (s *testState) Sync(ctx context.Context) error {
	if s.ready {
		return s.access(ctx, 100*time.Millisecond, func(stored *row) { s.next = stored.next })
	}
	return s.access(ctx, loadTime, func(stored *row) {
		s.next = stored.next
		s.ready = true
		s.group.copies[s] = true
		s.group.tally.loads++
	})
}

func (s *testState) Start(ctx context.Context, fence member.FencingToken) (int64, error) {
	err := s.access(ctx, s.group.startTime, func(stored *row) {
		stored.fence = max(stored.fence, fence.Number)
		s.row = row{fence.Number, stored.next}
	})
	return s.next, err
}

func (s *testState) Handle(ctx context.Context, records []*kgo.Record) error {
	g := s.group
	return s.access(ctx, 20*time.Millisecond, func(stored *row) {
		if got := (row{s.fence, records[0].Offset}); got != *stored || !s.ready {
			g.t.Errorf("%s handles %s with %+v (loaded: %t), want a loaded state with %+v", s.pod.name, s.key, got, s.ready, *stored)
		}
		s.next += int64(len(records))
		stored.next = s.next
		g.tally.wait = max(g.tally.wait, time.Since(records[0].Timestamp))
	})
}

func (s *testState) Discard() {
	s.enter()
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	delete(s.group.copies, s)
}
