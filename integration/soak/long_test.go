package soak

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// The size of the long soak, per unit of GROUPKIT_SOAK.
const rebalancesPerCount, recordsPerCount = 50, 250_000

// After the faults have healed, a member must have at most maxGoroutines in settledSamples consecutive samples,
// however long it has run. During a fault it may have more, because it opens additional connections.
const (
	maxGoroutines  = 64
	settledSamples = 3
)

// Under prolonged random faults, no record is lost, no partition has two owners, no evicted member
// can commit, no committed offset decreases, and no member leaks goroutines or memory.
func TestSoakLong(t *testing.T) {
	cluster.Full(t)
	c, count := cluster.Shared(t), faultCount(t)
	groups := make([]*longSoak, 4)
	for i := range groups {
		groups[i] = newLongSoak(t, c, uint64(i), i == 3)
	}
	sum := func() (rebalances int, records int64) {
		for _, g := range groups {
			n, handled := g.tally.sum()
			rebalances, records = rebalances+n, records+handled
		}
		return rebalances, records
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Minute)
	defer cancel()
	var running sync.WaitGroup
	for _, g := range groups {
		running.Go(func() { g.produce(ctx) })
		running.Go(func() { g.injectFaults(ctx) })
		running.Go(func() { g.watchCommits(ctx) })
	}
	began := time.Now()
	for ctx.Err() == nil && !t.Failed() {
		time.Sleep(time.Second)
		if rebalances, records := sum(); rebalances >= count*rebalancesPerCount && records >= int64(count*recordsPerCount) {
			break
		}
	}
	took, late := time.Since(began), ctx.Err() != nil
	cancel()
	running.Wait()
	healed := harness.Clock()
	for _, g := range groups {
		g.check(healed)
	}
	rebalances, records := sum()
	if late {
		t.Errorf("got only %d rebalances and %d records in 50 minutes", rebalances, records)
	}
	t.Logf("%d rebalances, %d faults and %d records in %s", rebalances, faultsOf(groups), records, took.Round(time.Second))
}

// A longSoak is one group of processes under random faults.
type longSoak struct {
	t            *testing.T
	c            *cluster.Cluster
	group, topic string
	kip848       bool
	tally        *tally
	random       *rand.Rand
	processes    []*childProcess // the first is never terminated
	next, faults int
	produced     atomic.Int64
}

func newLongSoak(t *testing.T, c *cluster.Cluster, seed uint64, kip848 bool) *longSoak {
	t.Helper()
	g := &longSoak{
		t: t, c: c, group: harness.UniqueName(t, "long"), topic: harness.NewTopic(t, c, partitionCount), kip848: kip848,
		tally: newTally(t), random: rand.New(rand.NewPCG(seed, 0)),
	}
	if kip848 {
		harness.SetGroupConfig(t, c, g.group, "consumer.session.timeout.ms", fmt.Sprint(sessionTimeout.Milliseconds()))
		harness.SetGroupConfig(t, c, g.group, "consumer.heartbeat.interval.ms", "500")
	}
	t.Cleanup(func() {
		for _, p := range g.processes {
			p.stop(t)
		}
		g.tally.close()
	})
	for range groupSize + 1 {
		g.start()
	}
	return g
}

func (g *longSoak) start() {
	g.next++
	g.processes = append(g.processes, startProcess(g.t, processConfig{
		Process: g.next, Seeds: g.c.Seeds(), Group: g.group, Topic: g.topic, KIP848: g.kip848, Tally: g.tally.listener.Addr().String(),
	}))
}

// produce writes records, and pauses while the lag is high.
func (g *longSoak) produce(ctx context.Context) {
	client := harness.NewClient(g.t, g.c, kgo.DefaultProduceTopic(g.topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	records := make([]*kgo.Record, 1000)
	for ctx.Err() == nil {
		if _, handled := g.tally.sum(); g.produced.Load() > handled+100_000 {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		for i := range records {
			records[i] = &kgo.Record{Value: []byte("record")}
		}
		// Ignore ctx: the outcome of every write must be known.
		if err := client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
			g.t.Errorf("producing to %s: %v", g.topic, err)
			return
		}
		g.produced.Add(int64(len(records)))
		time.Sleep(300 * time.Millisecond)
	}
}

// injectFaults injects random faults until ctx is canceled, and returns when all have healed.
func (g *longSoak) injectFaults(ctx context.Context) {
	var healing sync.WaitGroup
	defer healing.Wait()
	var mu sync.Mutex
	faulty := make(map[*childProcess]bool)
	for ctx.Err() == nil {
		time.Sleep(time.Duration(g.random.Int64N(int64(3 * time.Second))))
		p := g.processes[g.random.IntN(len(g.processes))]
		mu.Lock()
		busy := faulty[p]
		mu.Unlock()
		if busy {
			continue
		}
		g.faults++
		during := func(begin, end func()) {
			takes := time.Duration(g.random.Int64N(int64(4 * sessionTimeout)))
			mu.Lock()
			faulty[p] = true
			mu.Unlock()
			begin()
			healing.Go(func() {
				time.Sleep(takes)
				end()
				mu.Lock()
				defer mu.Unlock()
				delete(faulty, p)
			})
		}
		what := g.random.IntN(5)
		if p == g.processes[0] {
			what = g.random.IntN(3)
		}
		switch what {
		case 0:
			during(func() { p.proxy.setPartitioned(true) }, func() { p.proxy.setPartitioned(false) })
		case 1:
			during(func() { _ = p.Signal(syscall.SIGSTOP) }, func() { _ = p.Signal(syscall.SIGCONT) })
		case 2:
			if !g.kip848 { // there the broker triggers rebalances
				_ = json.NewEncoder(p.Stdin).Encode(command{Do: doRebalance})
			}
		case 3:
			p.Kill()
			g.replace(p)
		case 4:
			p.stop(g.t)
			g.replace(p)
		}
	}
}

func (g *longSoak) replace(p *childProcess) {
	p.proxy.close()
	g.processes = slices.DeleteFunc(g.processes, func(other *childProcess) bool { return other == p })
	g.start()
}

func faultsOf(groups []*longSoak) (sum int) {
	for _, g := range groups {
		sum += g.faults
	}
	return sum
}

// watchCommits checks that no committed offset decreases.
func (g *longSoak) watchCommits(ctx context.Context) {
	admin := kadm.NewClient(harness.NewClient(g.t, g.c))
	newest := make(map[int32]int64)
	for ctx.Err() == nil {
		time.Sleep(250 * time.Millisecond)
		offsets, err := admin.FetchOffsets(ctx, g.group)
		if err != nil {
			continue
		}
		offsets.Each(func(o kadm.OffsetResponse) {
			if o.Err == nil && o.At < newest[o.Partition] {
				g.t.Errorf("committed offset %d of partition %d is lower than the earlier %d", o.At, o.Partition, newest[o.Partition])
			}
			newest[o.Partition] = max(newest[o.Partition], o.At)
		})
	}
}

// check waits until all records are committed, stops the processes, and verifies their reports.
// healed is the harness.Clock time at which all faults had ended.
func (g *longSoak) check(healed int64) {
	g.t.Helper()
	harness.Eventually(g.t, "all records are committed", func() (bool, string) {
		sum := harness.CommittedSum(g.t, g.c, g.group)
		return sum == g.produced.Load(), fmt.Sprintf("%d of %d", sum, g.produced.Load())
	})
	stays := g.processes[0].number
	goroutines := g.checkGoroutines(stays, healed)
	for _, p := range g.processes {
		p.stop(g.t)
	}
	g.processes = nil
	g.tally.close()

	ends, err := kadm.NewClient(harness.NewClient(g.t, g.c)).ListEndOffsets(g.t.Context(), g.topic)
	if err != nil {
		g.t.Fatal(err)
	}
	ends.Each(func(end kadm.ListedOffset) {
		if lost := g.tally.lost(end.Partition, end.Offset); lost >= 0 {
			g.t.Errorf("%s: record %d of partition %d was never handled", g.group, lost, end.Partition)
		}
	})
	g.tally.overlaps(func(a, b longReport) {
		g.t.Errorf("%s: two processes had partition %d at once: %+v and %+v", g.group, a.Partition, a, b)
	})
	for answer, times := range g.tally.stale {
		switch answer {
		case kerr.UnknownMemberID.Message, kerr.IllegalGeneration.Message, kerr.StaleMemberEpoch.Message:
		default:
			g.t.Errorf("%d commits of evicted members got the response %q, want a rejection", times, answer)
		}
	}
	heap := g.tally.heapGrowth(stays, healed)
	if heap[1] > heap[0]+heap[0]/4+1<<20 {
		g.t.Errorf("process %d grew from %d KB to %d KB, want at most 25%% and 1 MiB more", stays, heap[0]>>10, heap[1]>>10)
	}
	rebalances, records := g.tally.sum()
	g.t.Logf("%d rebalances, %d faults, %d records, %d redelivered, stale commits %v; the permanent member had %v goroutines and %v bytes",
		rebalances, g.faults, g.produced.Load(), records-g.produced.Load(), g.tally.stale, goroutines, heap)
}

// checkGoroutines waits until a process stays within maxGoroutines, and returns its latest counts. A failure
// does not end the test, so that the other checks still run.
func (g *longSoak) checkGoroutines(process int, healed int64) []int {
	g.t.Helper()
	deadline := time.Now().Add(harness.Patience)
	for {
		counts := g.tally.goroutinesAfter(process, healed)
		latest := counts[max(0, len(counts)-settledSamples):]
		if len(latest) == settledSamples && slices.Max(latest) <= maxGoroutines {
			return latest
		}
		if time.Now().After(deadline) {
			g.t.Errorf("%s: process %d had %v goroutines after the faults healed, want at most %d", g.group, process, counts, maxGoroutines)
			return latest
		}
		time.Sleep(time.Second)
	}
}
