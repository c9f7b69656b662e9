package simulate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member"
)

// requireDelay is long enough for retries to be pending when a member stops.
const requireDelay = 20 * time.Second

// Members that the rule accepts for more or fewer partitions come and go under traffic, while the rule, OnPlan and
// handlers fail now and then. No handler may get a rejected record, and no record may be lost.
func TestRequireHoldsInRandomGroups(t *testing.T) {
	for random := range randomtest.Cases(t, 8) {
		topics := map[string]int32{"t": 6, "t-g-retry-20000": 2, "g.replay": 1}
		simulate(t, Setup{Seed: random.Uint64(), Topics: topics, Last: 200}, func(t *T, c *Cluster) {
			g := newRequiringGroup(t, c, random)
			stopTraffic := c.Produce("t", 3*time.Second)
			time.Sleep(10 * time.Second)
			first := g.start("", g.anySize())
			await(t, "the first member is ready", func() (bool, string) { return first.Health().Ready(), first.Health().String() })
			var from map[int32]int64
			if g.startsAtEnd {
				from = g.ends()
			}

			for step := range 30 {
				if step == 20 && g.removesDelays {
					g.delays = nil
				}
				g.change()
				time.Sleep(time.Duration(g.random.IntN(15_000)) * time.Millisecond)
			}
			g.ruleFails.Store(false)
			g.onPlanFails.Store(false)
			if g.intruder != nil {
				g.toggleIntruder()
			}

			g.runWithoutLargeMembers()
			stopTraffic()
			g.start("", large)
			g.awaitHandled(from, g.ends(), large)
			g.awaitOwned(6, false)
		})
	}
}

// The sizes of members.
const (
	large = "large" // may take every partition
	even  = "even"
	odd   = "odd"
)

// A requiringGroup keeps some partitions of "t" on large members.
type requiringGroup struct {
	t      *T
	c      *Cluster
	random *rand.Rand

	warms, holds, reviews                    bool // members have a WarmUp instead of retries, a Hold, or OnPlan
	startsAtEnd, removesDelays, hasIntruders bool
	splits                                   bool  // the rule divides the topic between even and odd members
	reserved                                 int32 // otherwise, the first of two partitions that need a large member

	ruleFails, onPlanFails atomic.Bool
	calls, handled         capture.Records // by origin

	delays    []time.Duration // of the next member
	processes []*requiringProcess
	intruder  *Member // a KIP-848 consumer, or nil
	started   int
}

type requiringProcess struct {
	*Member
	instance, size string
	delays         []time.Duration
}

func newRequiringGroup(t *T, c *Cluster, random *rand.Rand) *requiringGroup {
	c.staysClassic = true
	flip := func() bool { return random.IntN(2) == 0 }
	g := &requiringGroup{
		t: t, c: c, random: random, delays: []time.Duration{requireDelay},
		warms: random.IntN(4) == 0, holds: flip(), reviews: flip(), startsAtEnd: flip(), removesDelays: flip(), hasIntruders: flip(),
		splits: flip(), reserved: 4 * random.Int32N(2),
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.T.Logf("warms %t, holds %t, reviews %t, startsAtEnd %t, removesDelays %t, hasIntruders %t, splits %t, reserved %d",
				g.warms, g.holds, g.reviews, g.startsAtEnd, g.removesDelays, g.hasIntruders, g.splits, g.reserved)
		}
	})
	return g
}

func (g *requiringGroup) anySize() string { return []string{large, even, odd}[g.random.IntN(3)] }

func (g *requiringGroup) allows(size string, partition int32) bool {
	if g.splits {
		return size == large || size == []string{even, odd}[partition%2]
	}
	return size == large || partition < g.reserved || partition >= g.reserved+2
}

func (g *requiringGroup) change() {
	size := g.anySize()
	if len(g.processes) < 2 || len(g.processes) < 5 && g.random.IntN(3) == 0 {
		g.start([]string{"", fmt.Sprint("pod-", g.started)}[g.random.IntN(2)], size)
		return
	}
	p := g.processes[g.random.IntN(len(g.processes))]
	switch g.random.IntN(8) {
	case 0:
		g.kill(p)
	case 1, 2: // a static member gets the assignment of its predecessor, which may have had another label
		g.kill(p)
		g.start(p.instance, size)
	case 3:
		g.stop(p)
	case 4:
		p.host.Cut(2 * warmSession)
	case 5:
		g.ruleFails.Store(g.random.IntN(2) == 0)
	case 6:
		g.onPlanFails.Store(g.random.IntN(2) == 0)
	case 7:
		if g.hasIntruders {
			g.toggleIntruder()
		}
	}
}

// toggleIntruder stops the KIP-848 consumer, or starts one and empties the group for it.
func (g *requiringGroup) toggleIntruder() {
	if g.intruder != nil {
		g.intruder.host.Kill()
		g.intruder = nil
		return
	}
	for _, p := range slices.Clone(g.processes) {
		g.stop(p)
	}
	time.Sleep(2 * warmSession)
	g.started++
	cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
	g.intruder = g.c.Host(fmt.Sprint("intruder", g.started)).Join(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
		g.handled.Add(originOf(r)) // it is lost to the members
		return nil
	}))
}

// runWithoutLargeMembers finishes the deploy with other members, which must handle all new records that they may take.
func (g *requiringGroup) runWithoutLargeMembers() {
	for _, p := range slices.Clone(g.processes) {
		if p.size == large || !slices.Equal(p.delays, g.delays) {
			g.kill(p)
		}
	}
	g.start("", even)
	time.Sleep(time.Minute + 3*warmSession) // for the intruder's session, and a Hold
	owned := 4
	if g.splits {
		owned = 3
		if slices.ContainsFunc(g.processes, func(p *requiringProcess) bool { return p.size == odd }) {
			owned = 6
		}
	}
	g.awaitOwned(owned, owned < 6 || !g.warms)
	from := g.ends()
	time.Sleep(30 * time.Second)
	g.awaitHandled(from, g.ends(), even)
}

func (g *requiringGroup) stop(p *requiringProcess) {
	g.remove(p)
	_ = p.Stop(g.t.Context()) // a cut member cannot commit
}

func (g *requiringGroup) remove(p *requiringProcess) {
	g.processes = slices.DeleteFunc(g.processes, func(other *requiringProcess) bool { return other == p })
}

func (g *requiringGroup) kill(p *requiringProcess) {
	g.remove(p)
	p.host.Kill()
}

func (g *requiringGroup) rule(c assign.Candidate) bool {
	if g.ruleFails.Load() {
		panic("the rule is broken")
	}
	return g.allows(c.Member.Labels["size"], c.Partition)
}

func (g *requiringGroup) onPlan(_ context.Context, r member.Rebalance) (assign.Plan, error) {
	if g.onPlanFails.Load() {
		return assign.Plan{}, errors.New("OnPlan is broken")
	}
	return r.Proposed, nil
}

func (g *requiringGroup) start(instance, size string) *requiringProcess {
	g.started++
	host := g.c.Host(fmt.Sprint("m", g.started))
	cfg := member.Config{HandOver: true, Client: []kgo.Opt{kgo.SessionTimeout(warmSession), kgo.HeartbeatInterval(warmHeartbeat)}}
	cfg.Protocols = []member.Protocol{{Assignor: assign.Require("sizes", g.rule)}}
	cfg.Traits.Labels = map[string]string{"size": size}
	cfg.OnEvent = func(e member.Event) { g.checkAssigned(host, size, e) }
	if g.startsAtEnd {
		cfg.Client = append(cfg.Client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	}
	if instance != "" {
		cfg.Client = append(cfg.Client, kgo.InstanceID(instance))
	}
	if g.holds {
		cfg.Hold.For = 3 * warmSession
	}
	if g.reviews {
		cfg.OnPlan = g.onPlan
	}
	p := &requiringProcess{instance: instance, size: size, delays: g.delays}
	handle := func(_ context.Context, r *kgo.Record) error { return g.handle(host, size, r) }
	if g.warms {
		cfg.WarmUp = 2 * warmSession
		p.Member = host.JoinPartitions(cfg, Stateful{Open: slowOpen(warmSession), Handle: member.Each(handle)})
	} else {
		cfg.RetryDelays = g.delays
		cfg.ReplayTopic = "g.replay"
		p.Member = host.Join(cfg, member.Each(handle))
	}
	g.processes = append(g.processes, p)
	return p
}

// handle fails the first call for every fourth record.
func (g *requiringGroup) handle(host *Host, size string, r *kgo.Record) error {
	origin := originOf(r)
	if !g.allows(size, origin.Partition) {
		g.t.Errorf("%s is %s and got a record of partition %d, want only records that the rule accepts for it", host.Name, size, origin.Partition)
	}
	g.calls.Add(origin)
	if origin.Offset%4 == 3 && g.calls.Count(origin.Partition, origin.Offset) == 1 {
		return errors.New("the first call fails")
	}
	g.handled.Add(origin)
	return nil
}

func originOf(r *kgo.Record) *kgo.Record {
	_, partition, offset := member.Origin(r)
	return &kgo.Record{Partition: partition, Offset: offset}
}

// checkAssigned checks the invariant of Require for each assignment.
func (g *requiringGroup) checkAssigned(host *Host, size string, e member.Event) {
	if e.Kind != member.EventAssigned || size == large {
		return
	}
	for _, tp := range e.Assigned {
		if tp.Topic != "t" || slices.ContainsFunc(tp.Partitions, func(n int32) bool { return !g.allows(size, n) }) {
			g.t.Errorf("%s is %s and was assigned %v, want only partitions that the rule accepts for it", host.Name, size, e.Assigned)
		}
	}
}

// ends returns the end offsets of "t".
func (g *requiringGroup) ends() map[int32]int64 {
	ends := make(map[int32]int64)
	for _, p := range g.c.PartitionInfos("t") {
		ends[p.Partition] = p.HighWatermark
	}
	return ends
}

// awaitHandled waits for the records between the offsets, in the partitions that a member of that size may take.
func (g *requiringGroup) awaitHandled(from, to map[int32]int64, size string) {
	await(g.t, "the records for "+size+" members are handled", func() (bool, string) {
		for partition, end := range to {
			for offset := from[partition]; offset < end; offset++ {
				if g.allows(size, partition) && g.handled.Count(partition, offset) == 0 {
					return false, fmt.Sprintf("offset %d of partition %d is missing", offset, partition)
				}
			}
		}
		return true, ""
	})
}

// awaitOwned waits until the members own that many partitions of "t". If isStarved, a ready leader must report unassigned
// partitions, and otherwise no member may report anything.
func (g *requiringGroup) awaitOwned(partitions int, isStarved bool) {
	await(g.t, fmt.Sprintf("%d partitions are owned, and others are reported: %t", partitions, isStarved), func() (bool, string) {
		owned, isReported := 0, false
		var reports error
		for _, p := range g.processes {
			owned += len(slices.DeleteFunc(p.Partitions(), func(s member.PartitionStatus) bool { return s.Topic != "t" }))
			health := p.Health()
			reports = errors.Join(reports, health.Err)
			isReported = isReported || health.Ready() && strings.Contains(fmt.Sprint(health.Err), "cannot assign")
		}
		isAsWanted := reports == nil
		if isStarved {
			isAsWanted = isReported
		}
		return owned == partitions && isAsWanted, fmt.Sprint(owned, " and ", reports)
	})
}
