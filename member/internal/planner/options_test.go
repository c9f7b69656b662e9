package planner

import (
	"context"
	"fmt"
	"maps"
	"math"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/assignors"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

var zones = []string{"zone-a", "zone-b", "zone-c"}

func inLeadersZone(c assign.Candidate) bool { return c.Member.Rack == c.Topic.Racks[c.Partition][0] }

// assignorVariants has each built-in assignor with each of its options.
func assignorVariants() map[string]assign.Assignor {
	joined := [][]string{{"topic-000", "topic-001"}}
	requireJoined := assign.Require("zones", inLeadersZone)
	requireJoined.CoPartition = joined
	return map[string]assign.Assignor{
		"Range":                     assign.Range(),
		"RoundRobin":                assign.RoundRobin(),
		"Sticky":                    assign.Sticky(),
		"CooperativeSticky":         assign.CooperativeSticky(),
		"TopicSticky":               assignors.TopicSticky{},
		"RackSticky":                assignors.RackSticky{},
		"Failover":                  assign.Failover{},
		"Failover.StayPut":          assign.Failover{StayPut: true},
		"Rendezvous":                assign.Rendezvous{},
		"Rendezvous.Bound":          assign.Rendezvous{Bound: 1.25},
		"Balanced":                  assign.Balanced{},
		"Balanced.Exact":            assign.Balanced{Tolerance: assign.Exact},
		"Balanced.MaxMoves":         assign.Balanced{MaxMoves: 10},
		"Balanced.IgnoreTopics":     assign.Balanced{IgnoreTopics: true},
		"Balanced.IgnoreRacks":      assign.Balanced{IgnoreRacks: true},
		"Balanced.RacksFirst":       assign.Balanced{RacksFirst: true},
		"Balanced.FollowerFetching": assign.Balanced{FollowerFetching: true},
		"Balanced.CoPartition":      assign.Balanced{CoPartition: joined},
		"Balanced.Pins":             assign.Balanced{Pins: []assign.Pin{{Topic: "topic-000", Label: "zone=zone-a"}}},
		"LimitMoves":                assign.LimitMoves(assign.Balanced{}, 10),
		"Partial":                   assign.Partial(assign.Balanced{}),
		"Prefer":                    assign.Prefer("zones", inLeadersZone),
		"Require":                   assign.Require("zones", inLeadersZone),
		"Require.CoPartition":       requireJoined,
		"Require.LimitMoves":        assign.LimitMoves(assign.Require("zones", inLeadersZone), 10),
	}
}

// A leaderOption is a feature of a member that adds work to its rebalances as the leader.
type leaderOption struct {
	cfg     Config
	onEvent bool
	warmUp  bool
}

func leaderOptions() map[string]leaderOption {
	accept := func(_ context.Context, p Proposal) (assign.Plan, error) { return p.Proposed, nil }
	veto := func(_ context.Context, p Proposal) (assign.Plan, error) {
		if p.Previous == nil {
			return p.Proposed, nil
		}
		return assign.Plan{}, ErrVeto
	}
	weights := func(_ context.Context, topics []assign.Topic) (map[string][]float64, error) {
		byTopic := make(map[string][]float64)
		for _, t := range topics {
			for p := range t.Partitions {
				byTopic[t.Name] = append(byTopic[t.Name], float64(1+p%7))
			}
		}
		return byTopic, nil
	}
	measured := func(ctx context.Context, g assign.Group, a assign.Assignor) (assign.Group, assign.Assignor, error) {
		byTopic, err := weights(ctx, g.Topics)
		for i := range g.Topics {
			g.Topics[i].Weights = byTopic[g.Topics[i].Name]
		}
		return g, a, err
	}
	sources := map[string]string{"topic-018": "topic-002", "topic-019": "topic-003"}
	return map[string]leaderOption{
		"none":        {},
		"OnEvent":     {onEvent: true},
		"OnPlan":      {cfg: Config{OnPlan: accept}},
		"veto":        {cfg: Config{OnPlan: veto}},
		"Hold":        {cfg: Config{Hold: Hold{For: time.Hour}}},
		"WarmUp":      {warmUp: true},
		"Weights":     {cfg: Config{Weights: weights}},
		"AutoBalance": {cfg: Config{Measured: measured}},
		"refusal":     {cfg: Config{HonorRefusals: true}},
		"RetryDelays": {cfg: Config{RetrySource: func(topic string) string { return sources[topic] }}},
	}
}

// A scaleUp is a rebalance in which a tenth of the members are new, and one has left. The members are static,
// and have 100 partitions each. They and the partitions' leaders are spread over three zones.
type scaleUp struct {
	*largeGroup
	t        testing.TB
	option   leaderOption
	planner  *Planner
	info     kgo.BalanceInfo
	previous *Rebalance
	members  []joinedMember
}

func newScaleUp(t testing.TB, assignor assign.Assignor, option leaderOption, members int) *scaleUp {
	var onEvent func(events.Event)
	if option.onEvent {
		onEvent = func(events.Event) {}
	}
	s := &scaleUp{largeGroup: newLargeGroup(assignor, members, 20, 5*members), t: t, option: option}
	s.planner = newPlanner(option.cfg, onEvent)
	s.describeCluster()

	s.joinAll(s.old, nil, nil)
	s.previous = s.run()
	staying := slices.Delete(slices.Clone(s.all), 1, 2)
	s.joinAll(staying, s.previous.sent.Assignment, nil)
	if option.warmUp { // the members report the warm-ups that they were told to start
		s.previous = s.run()
		s.joinAll(staying, s.previous.sent.Assignment, s.previous.warm.prepare)
	}
	return s
}

func (s *scaleUp) describeCluster() {
	brokers := make(map[int32]kgo.BrokerMetadata)
	for n := range zones {
		brokers[int32(n)] = kgo.BrokerMetadata{Rack: &zones[n]}
	}
	topics := make(map[string]kgo.TopicMetadata)
	for name, count := range s.counts {
		var partitions []kgo.PartitionMetadata
		for p := range count {
			partitions = append(partitions, kgo.PartitionMetadata{Partition: p, Leader: p % 3, Replicas: []int32{p % 3, (p + 1) % 3}})
		}
		topics[name] = kgo.TopicMetadata{Partitions: partitions}
	}
	s.info = kgo.BalanceInfo{
		Group: "g", Generation: 2, LeaderID: s.all[2],
		Topics:  func() map[string]kgo.TopicMetadata { return topics },
		Brokers: func() map[int32]kgo.BrokerMetadata { return brokers },
	}
}

// joinAll sets the members of the next rebalance. If refusals are on, the leader refuses one of its partitions.
func (s *scaleUp) joinAll(ids []string, owned assign.Assignment, warming map[string][]memberbytes.Partitions) {
	s.members = nil
	for _, id := range ids {
		traits := memberbytes.Traits{Labels: map[string]string{"zone": zones[slices.Index(s.all, id)%3]}}
		if s.option.cfg.HonorRefusals && id == s.info.LeaderID && len(owned[id]) > 0 {
			traits.Labels[memberbytes.RefusedLabel] = fmt.Sprintf(`{%q:[%d]}`, owned[id][0].Topic, owned[id][0].Partitions[0])
		}
		note := memberbytes.JoinNote{Warms: s.option.warmUp}
		for _, batch := range warming[id] {
			note.Warming = append(note.Warming, memberbytes.WarmUp{Partitions: batch, Since: 1})
		}
		userData, err := groupmeta.EncodeTraits(traits)
		if err == nil {
			userData, err = memberbytes.AddJoinNote(userData, note, -1)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		s.members = append(s.members, static(id, joined(id, groupmeta.EncodeSubscription(s.protocol.Name, s.topics, owned[id], 2, userData))))
	}
}

// run runs the rebalance, from the encoded subscriptions to the encoded assignments.
func (s *scaleUp) run() *Rebalance {
	r := s.planner.Begin(Input{Protocol: s.protocol, Previous: s.previous, Settings: settings, Recompute: true})
	r.Read(s.members)
	for i := range r.group.Members {
		r.group.Members[i].Rack = r.group.Members[i].Labels["zone"]
	}
	r.SetBalanceInfo(s.info)
	r.Balance(s.counts)
	if r.failure != nil {
		s.t.Fatalf("got the failure %v, want none", r.failure)
	}
	return r
}

func (s *scaleUp) assignAlone(g assign.Group) {
	if _, err := s.protocol.Assignor.Assign(g); err != nil {
		s.t.Fatal(err)
	}
}

// BenchmarkOptions runs each built-in assignor inside the leader, with each option of both, for 20 and 200 members.
// It reports the fastest times of the leader and of the assignor alone on the same group, and their ratio.
func BenchmarkOptions(b *testing.B) {
	variants, options := assignorVariants(), leaderOptions()
	for _, members := range []int{20, 200} {
		for _, variant := range slices.Sorted(maps.Keys(variants)) {
			for _, option := range slices.Sorted(maps.Keys(options)) {
				b.Run(fmt.Sprintf("%d/%s/%s", members, variant, option), func(b *testing.B) {
					benchmarkScaleUp(b, newScaleUp(b, variants[variant], options[option], members))
				})
			}
		}
	}
}

func benchmarkScaleUp(b *testing.B, s *scaleUp) {
	leader, alone := math.Inf(1), math.Inf(1)
	b.ReportAllocs()
	for b.Loop() {
		var r *Rebalance
		leader = min(leader, milliseconds(func() { r = s.run() }))
		b.StopTimer()
		alone = min(alone, milliseconds(func() { s.assignAlone(r.present()) }))
		b.StartTimer()
	}
	b.ReportMetric(leader, "leader-ms")
	b.ReportMetric(alone, "assignor-ms")
	b.ReportMetric(leader/alone, "ratio")
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestRequireAllocatesLittleMoreIfTheLeaderConsultsTheRule(t *testing.T) {
	allocated := func(option string) uint64 {
		s := newScaleUp(t, assign.Require("zones", inLeadersZone), leaderOptions()[option], 50)
		return allocatedBy(func() { s.run() })
	}
	plain := allocated("none")
	for _, option := range []string{"OnPlan", "veto", "Hold", "WarmUp"} {
		if got := allocated(option); got > 5*plain {
			t.Errorf("%s: allocated %d bytes, want at most 5 × %d", option, got, plain)
		}
	}
}
