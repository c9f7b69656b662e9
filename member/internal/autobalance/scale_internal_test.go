package autobalance

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

var scaleEpoch = time.Unix(1_800_000_000, 0)

// A phase is a constant load, and the estimate at its end.
type phase struct {
	seconds, members               int
	rate, cost                     float64
	latest, backlog                float64 // latest is the rate if 0
	newLeader, unlimited, bounded  bool
	waiting, incomplete, suspected bool
	large                          int // the number of equal partitions, if they are large

	needed int // 0 for no estimate
	limit  ScaleLimit
}

func TestScaler(t *testing.T) {
	calm := phase{seconds: 180, members: 6, rate: 21, cost: 0.2, needed: 6}
	saturated := []phase{calm,
		{seconds: 30, members: 6, rate: 21, cost: 0.4, needed: 9},
		{seconds: 300, members: 9, rate: 21, cost: 0.6, needed: 9},
		{seconds: 90, members: 9, rate: 21, cost: 0.6, needed: 6, limit: LimitedDownstream}}
	shrunk := []phase{calm, {seconds: 400, members: 6, rate: 21, cost: 0.1, needed: 3}}
	throttled := phase{seconds: 5, members: 3, rate: 21, cost: 0.17, waiting: true, newLeader: true, needed: 6}
	after := func(first []phase, more ...phase) []phase { return append(first[:len(first):len(first)], more...) }
	for name, phases := range map[string][]phase{
		"a higher rate is followed at the second reading": {calm, {seconds: 10, members: 6, rate: 62, cost: 0.2, needed: 17}},
		"a burst adds only a step": {calm,
			{seconds: 5, members: 6, rate: 56, latest: 1400, cost: 0.2, needed: 9}, {seconds: 10, members: 6, rate: 55, latest: 21, cost: 0.2, backlog: 2.4, needed: 9}},
		"a lower rate is followed after the hold": {
			calm, {seconds: 100, members: 6, rate: 7, cost: 0.2, needed: 6}, {seconds: 30, members: 6, rate: 7, cost: 0.2, needed: 2}},
		"a pause of the producers changes nothing": {calm, {seconds: 60, members: 6, cost: 0.2, needed: 6}, calm,
			{seconds: 110, members: 6, rate: 7, cost: 0.2, needed: 6}, {seconds: 15, members: 6, cost: 0.2, needed: 2}},
		"surge members are not needed": {
			{seconds: 60, members: 4, cost: 0.2}, {seconds: 60, members: 5, cost: 0.2}, {seconds: 130, members: 4, cost: 0.2, needed: 1}},
		"whole partitions prevent a shrink": {{seconds: 600, members: 12, rate: 12, cost: 0.55, large: 12, needed: 12}},
		"whole partitions add members":      {{seconds: 130, members: 9, rate: 12, cost: 0.55, large: 12, needed: 12}},
		"whole partitions fit after a higher rate": {
			{seconds: 180, members: 4, rate: 5, cost: 0.55, large: 12, needed: 4}, {seconds: 10, members: 4, rate: 12, cost: 0.55, large: 12, needed: 12}},
		"whole partitions do not enlarge a step while costs are high": {
			{seconds: 180, members: 4, rate: 5, cost: 0.55, large: 12, needed: 4}, {seconds: 30, members: 4, rate: 5, cost: 1.32, large: 12, needed: 6}},
		"a large backlog is followed in one step": {calm, {seconds: 10, members: 6, rate: 21, cost: 0.2, backlog: 9, needed: 18}},
		"a Concurrency that is not reached adds no members": {calm,
			{seconds: 180, members: 6, rate: 62, cost: 0.2, unlimited: true, bounded: true, needed: 6}},
		"a small group grows by two": {
			{seconds: 180, members: 2, rate: 7, cost: 0.2, needed: 2}, {seconds: 30, members: 2, rate: 7, cost: 0.6, needed: 4}},
		"the first estimate adds members during a deploy": {
			{seconds: 100, members: 5, rate: 62, cost: 0.2}, {seconds: 30, members: 6, rate: 62, cost: 0.2, needed: 9}},
		"the first estimate does not adopt a surge that cannot help": {
			{seconds: 100, members: 36, rate: 500, cost: 0.2}, {seconds: 30, members: 37, rate: 500, cost: 0.2}},
		"a shrink stays while no records wait": after(shrunk, phase{seconds: 30, members: 3, rate: 21, cost: 0.13, needed: 3}),
		"a ceiling keeps the members that helped": after(saturated[:2],
			phase{seconds: 400, members: 9, rate: 21, cost: 0.51, needed: 7, limit: LimitedDownstream}),
		"a surge sets no ceiling": {calm, {seconds: 400, members: 7, rate: 21, cost: 0.3, needed: 9}},
		"endless moves do not hide a higher cost": {calm,
			{seconds: 300, members: 7, rate: 21, cost: 0.3, needed: 6}, {seconds: 300, members: 6, rate: 21, cost: 0.3, needed: 6},
			{seconds: 330, members: 7, rate: 21, cost: 0.3, needed: 9}},
		"a failed shrink is undone until the rate falls": after(shrunk, throttled,
			phase{seconds: 3600, members: 6, rate: 20, cost: 0.1, newLeader: true, needed: 6},
			phase{seconds: 130, members: 6, rate: 14, cost: 0.1, needed: 2}),
		"a higher rate does not undo a shrink": after(shrunk, phase{seconds: 30, members: 3, rate: 29, cost: 0.1, waiting: true, needed: 4}),
		"unmeasured work prevents a shrink": {calm, {seconds: 600, members: 6, rate: 7, cost: 0.2, incomplete: true, needed: 6},
			{seconds: 5, members: 8, rate: 7, cost: 0.2, incomplete: true}},
		"the estimate ends with the measurements":                {calm, {seconds: 5, members: 6}},
		"a suspected limit adds only a step":                     {calm, {seconds: 30, members: 6, rate: 62, cost: 0.2, suspected: true, needed: 9}},
		"a backlog does not enlarge a step while costs are high": {calm, {seconds: 30, members: 6, rate: 21, cost: 0.6, backlog: 20, needed: 9}},
		"a surge or a crash changes nothing": {calm,
			{seconds: 180, members: 7, rate: 21, cost: 0.2, needed: 6}, {seconds: 180, members: 5, rate: 21, cost: 0.2, needed: 6}},
		"only a large backlog adds members": {calm,
			{seconds: 5, members: 6, rate: 21, cost: 0.2, backlog: 1.5, needed: 6}, {seconds: 5, members: 6, rate: 21, cost: 0.2, backlog: 2, needed: 9}},
		"a higher cost is followed in steps": {calm,
			{seconds: 30, members: 6, rate: 21, cost: 0.6, needed: 9}, {seconds: 130, members: 9, rate: 21, cost: 0.6, needed: 13}},
		"cold caches add no members": {calm,
			{seconds: 300, members: 6, rate: 21, cost: 0.6, newLeader: true, needed: 6}, calm},
		"cold caches set no ceiling": {calm,
			{seconds: 30, members: 6, rate: 44, cost: 0.2, needed: 12},
			{seconds: 300, members: 12, rate: 44, cost: 0.5, needed: 12}, {seconds: 300, members: 12, rate: 44, cost: 0.2, needed: 12}},
		"unlimited capacity has no estimate": {calm,
			{seconds: 180, members: 6, rate: 62, cost: 0.2, unlimited: true}, {seconds: 130, members: 6, rate: 7, cost: 0.2, unlimited: true}},
		"a Concurrency that is not reached lets the group shrink": {calm,
			{seconds: 130, members: 6, rate: 7, cost: 0.2, unlimited: true, bounded: true, needed: 2}},
		"the first costs add no members": {
			{seconds: 100, members: 6, rate: 21, cost: 0.3}, {seconds: 30, members: 6, rate: 21, cost: 0.3, needed: 9}},
		"the partitions are the limit": {calm, {seconds: 10, members: 6, rate: 500, cost: 0.2, needed: 36, limit: LimitedByPartitions}},
		"a ceiling survives its leader, and expires": after(saturated,
			phase{seconds: 800, members: 6, rate: 21, cost: 0.4, newLeader: true, needed: 6, limit: LimitedDownstream},
			phase{seconds: 100, members: 6, rate: 21, cost: 0.4, needed: 9}),
		"a trial survives its leader": after(saturated[:2],
			phase{seconds: 400, members: 9, rate: 21, cost: 0.6, newLeader: true, needed: 6, limit: LimitedDownstream}),
		"a ceiling ends with the bottleneck":     after(saturated, phase{seconds: 130, members: 6, rate: 29, cost: 0.2, needed: 8}),
		"members that have not left yet suffice": after(saturated, phase{seconds: 30, members: 9, rate: 21, cost: 0.34, backlog: 0.9, needed: 9}),
		"a ceiling ends if it costs throughput":  after(saturated, phase{seconds: 130, members: 6, rate: 21, cost: 0.6, needed: 9}),
	} {
		t.Run(name, func(t *testing.T) {
			s, now := new(Scaler), scaleEpoch
			for i, p := range phases {
				if p.newLeader {
					entry := memberbytes.OffsetMetadata("").WithLoad(memberbytes.Load{At: now, Sizing: s.Sizing(now)})
					s = new(Scaler)
					s.Inherit(now, entry)
				}
				w := workload{
					members: p.members, partitions: 36, useful: 36,
					steady: p.rate * p.cost, latest: cmp.Or(p.latest, p.rate) * p.cost, backlog: p.backlog, cost: p.cost,
					limited: !p.unlimited, proven: !p.suspected, bounded: p.bounded, waiting: p.waiting, incomplete: p.incomplete,
				}
				w.large = slices.Repeat([]float64{w.steady / float64(p.large)}, p.large)
				owned := assign.Assignment{"m": {{Topic: "t", Partitions: []int32{int32(p.members)}}}}
				for range p.seconds / 5 {
					now = now.Add(5 * time.Second)
					s.update(now, w, owned)
				}
				if got, _ := s.Scale(); got.Needed != p.needed || got.Limit != p.limit {
					t.Fatalf("got %+v after phase %d, want %d members and limit %d", got, i, p.needed, p.limit)
				}
			}
		})
	}
}

func TestAScalerRelaysOnlyTheNewestState(t *testing.T) {
	var s Scaler
	for _, n := range []int{2, 1, 3} { // minutes old
		at := scaleEpoch.Add(-time.Duration(n) * time.Minute)
		s.Inherit(scaleEpoch, memberbytes.OffsetMetadata("").WithLoad(memberbytes.Load{At: at, Sizing: memberbytes.Sizing{Needed: n, Members: 1, Cost: 1, Age: time.Second}}))
	}
	if got := s.Sizing(scaleEpoch); got.Needed != 1 || got.Age != 61*time.Second {
		t.Errorf("got %+v, want the state that is 61 s old", got)
	}
	if got := s.Sizing(scaleEpoch.Add(relayTime)); got != (memberbytes.Sizing{}) {
		t.Errorf("got %+v after %s, want nothing", got, relayTime)
	}
}

// Each of three members has one partition that keeps it half busy, except for the first.
func TestScaleOfOneUnusualPartition(t *testing.T) {
	for name, test := range map[string]struct {
		rate, lag        int64
		stuck, unlimited bool
		state            memberbytes.PartitionState
		want             Scale
	}{
		"stuck":               {lag: 1e6, stuck: true, want: Scale{Needed: 3, Work: 1.5}},
		"held":                {lag: 1e6, stuck: true, state: memberbytes.Held, want: Scale{Needed: 3, Work: 1.5}},
		"slow":                {lag: 1e6, stuck: true, state: memberbytes.Running, want: Scale{Needed: 3, Work: 2}},
		"backlog":             {lag: 1e6, want: Scale{Needed: 3, Work: 2}},
		"keeps up after all":  {rate: 1000, want: Scale{Needed: 3, Work: 2}},
		"oversized":           {rate: 1000, lag: 1e6, want: Scale{Needed: 3, Work: 2, Limit: LimitedByPartitions}},
		"keyed and unlimited": {rate: 1000, unlimited: true},
	} {
		g := assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: 9}}}
		p := New(time.Second)
		s := new(Scaler)
		for n := range 3 {
			g.Members = append(g.Members, assign.Member{ID: fmt.Sprint("m", n), Topics: []string{"t"}})
		}
		for second := int64(0); second <= 130; second += 5 {
			now, samples := scaleEpoch.Add(time.Duration(second)*time.Second), make([]Sample, 9)
			for n, rate := range []int64{cmp.Or(test.rate, 10), 10, 10} {
				load := memberbytes.Load{At: now, Cost: 0.05, Slots: 1, Limit: memberbytes.KnownLimit}
				if test.unlimited {
					load.Limit, load.Keyed = memberbytes.NoLimit, true
				}
				samples[n] = Sample{End: rate * second, Committed: rate * second, Metadata: memberbytes.OffsetMetadata(g.Members[n].ID).WithFence(1).WithLoad(load).WithLoadContext(memberbytes.LoadContext{State: test.state})}
			}
			samples[0].End += test.lag
			if test.stuck {
				samples[0].Committed = 0
			}
			p.Observe(now, Reading{"t": samples})
			s.Update(now, p, g)
		}
		if got, _ := s.Scale(); fmt.Sprintf("%.2v", got) != fmt.Sprintf("%.2v", test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

// Two members with a Concurrency of 8 are far behind on 24 partitions. Another 24 are idle.
func TestScaleAddsOnlyMembersThatCanHelp(t *testing.T) {
	for name, test := range map[string]struct {
		load   memberbytes.Load
		useful int
	}{
		"Concurrency":       {memberbytes.Load{Slots: 8, Limit: memberbytes.KnownLimit}, 3},
		"a suspected limit": {memberbytes.Load{Slots: 4, Limit: memberbytes.SuspectedLimit}, 3},
		"a lower limit":     {memberbytes.Load{Slots: 2, Limit: memberbytes.KnownLimit}, 24},
		"ByKey":             {memberbytes.Load{Slots: 8, Limit: memberbytes.KnownLimit, Keyed: true}, 24},
	} {
		g := assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: 48}}, Members: []assign.Member{{ID: "a"}, {ID: "b"}}}
		test.load.Cost = 40
		samples := make([]Sample, 48)
		for n := range 24 {
			samples[n] = Sample{End: 1000, Metadata: memberbytes.OffsetMetadata("").WithLoad(test.load).WithLoadContext(memberbytes.LoadContext{State: memberbytes.Running})}
		}
		p, s := New(time.Second), &Scaler{Concurrency: 8}
		for now := scaleEpoch; now.Before(scaleEpoch.Add(2 * holdTime)); now = now.Add(minInterval) {
			p.Observe(now, Reading{"t": samples})
			s.Update(now, p, g)
		}
		if got := p.workload(g, math.MaxInt).useful; got < 1 {
			t.Errorf("%s: got %d useful members with the highest Concurrency, want at least 1", name, got)
		}
		useful := p.workload(g, 8).useful
		if got, _ := s.Scale(); useful != test.useful || got.Needed <= 2 || got.Needed > useful {
			t.Errorf("%s: got %+v and %d useful members, want growth to at most %d", name, got, useful, test.useful)
		}
	}
}
