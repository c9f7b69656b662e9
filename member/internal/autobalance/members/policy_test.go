package members

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/autobalance"
)

// fourMembers returns a group with eight partitions per topic. Member m<i> owns partitions i and i+4.
func fourMembers(topics ...string) (g assign.Group) {
	for _, name := range topics {
		g.Topics = append(g.Topics, assign.Topic{Name: name, Partitions: 8})
	}
	for i := range int32(4) {
		m := assign.Member{ID: fmt.Sprint("m", i), Topics: topics}
		for _, name := range topics {
			m.Owned = append(m.Owned, assign.TopicPartitions{Topic: name, Partitions: []int32{i, i + 4}})
		}
		g.Members = append(g.Members, m)
	}
	return g
}

func TestOnlyAStuckMemberRefusesPartitions(t *testing.T) {
	for _, delayed := range []bool{false, true} {
		policy := autobalance.New(time.Second)
		for second := int64(0); second <= 120; second += 5 {
			at, reading := epoch.Add(time.Duration(second)*time.Second), autobalance.Reading{}
			for n := range 8 {
				load := memberbytes.Load{At: at, Rate: 10, Cost: 0.01, Slots: 1, Limit: memberbytes.KnownLimit}
				reading["t"] = append(reading["t"], autobalance.Sample{End: 10 * second, Committed: 10 * second,
					Metadata: memberbytes.OffsetMetadata(fmt.Sprint("m", n%4)).WithFence(1).WithLoad(load)})
				waiting := autobalance.Sample{Delayed: delayed}
				if n%4 == 0 {
					waiting.End = 1
				}
				reading["r1"], reading["r2"] = append(reading["r1"], waiting), append(reading["r2"], waiting)
			}
			policy.Observe(at, reading)
		}
		g, _ := policy.Weigh(fourMembers("r1", "r2", "t"), balanced)
		for _, m := range g.Members {
			if got, want := len(m.Refused) > 0, m.ID == "m0" && !delayed; got != want {
				t.Errorf("records wait for a retry delay: %t; %s refuses partitions: got %t, want %t", delayed, m.ID, got, want)
			}
		}
	}
}

// failingOnM0 returns a policy that has seen m0 of fourMembers fail on the given topics, and all else succeed.
// All topics but t are retry topics.
func failingOnM0(topics []string, failing ...string) *autobalance.Policy {
	policy := autobalance.New(time.Second)
	for second := int64(0); second <= 120; second += 5 {
		at, reading := epoch.Add(time.Duration(second)*time.Second), autobalance.Reading{}
		for _, topic := range topics {
			fails := slices.Contains(failing, topic)
			for n := range 8 {
				load := memberbytes.Load{At: at, Rate: 10, Cost: 0.01, Slots: 1, Limit: memberbytes.KnownLimit, Failing: fails && n%4 == 0}
				reading[topic] = append(reading[topic], autobalance.Sample{End: 10 * second, Committed: 10 * second, Delayed: topic != "t",
					Metadata: memberbytes.OffsetMetadata(fmt.Sprint("m", n%4)).WithFence(1).WithLoad(load)})
			}
		}
		policy.Observe(at, reading)
	}
	return policy
}

func TestRetryTopicsDoNotDecideWhetherAMemberFails(t *testing.T) {
	topics := []string{"r1", "r2", "t"}
	for _, failing := range [][]string{{"r1", "r2"}, {"t"}, topics} {
		g, _ := failingOnM0(topics, failing...).Weigh(fourMembers(topics...), balanced)
		if got, want := len(g.Members[0].Refused) > 0, slices.Contains(failing, "t"); got != want {
			t.Errorf("m0 fails on %v and refuses partitions: got %t, want %t", failing, got, want)
		}
	}
}

func TestCapsTakePriorityOverSparingAFailingMember(t *testing.T) {
	for name, tc := range map[string]struct {
		limit  func(m2, m3 *assign.Member)
		spared bool
	}{
		"no caps":           {func(_, _ *assign.Member) {}, true},
		"enough partitions": {func(m2, m3 *assign.Member) { m2.MaxPartitions, m3.MaxPartitions = 3, 3 }, true},
		"enough weight":     {func(m2, m3 *assign.Member) { m2.MaxWeight, m3.MaxWeight = 2, 2 }, true},
		"few partitions":    {func(m2, m3 *assign.Member) { m2.MaxPartitions, m3.MaxPartitions = 2, 2 }, false},
		"little weight":     {func(m2, m3 *assign.Member) { m2.MaxWeight, m3.MaxWeight = 0.05, 0.05 }, false},
		"mixed caps":        {func(m2, m3 *assign.Member) { m2.MaxPartitions, m3.MaxWeight = 2, 0.05 }, false},
		"other topics":      {func(m2, m3 *assign.Member) { m2.MaxPartitions, m3.Topics = 3, nil }, false},
	} {
		g := fourMembers("t")
		g.Members[1].Draining = true
		tc.limit(&g.Members[2], &g.Members[3])
		g, a := failingOnM0([]string{"t"}, "t").Weigh(g, balanced)
		plan, err := assign.NewReview(g).Assign(a)
		if spared := plan.Assignment.Count("m0") <= 2; err != nil || len(plan.Unmet) > 0 || spared != tc.spared {
			t.Errorf("%s: got spared %t, unmet constraints %v and error %v; want %t and none", name, spared, plan.Unmet, err, tc.spared)
		}
	}
}

func TestAnIdleGroupMeetsItsWeightCaps(t *testing.T) {
	g := fourMembers("t")
	for i := range g.Members {
		g.Members[i].MaxWeight = 0.3
	}
	g, _ = autobalance.New(time.Second).Weigh(g, balanced)
	if plan, err := balanced.Assign(g); err != nil || len(plan.Unmet) > 0 {
		t.Errorf("got error %v and unmet constraints %v, want neither", err, plan.Unmet)
	}
}

func TestNoEntryMakesAGroupInvalid(t *testing.T) {
	g := fourMembers("t")
	for seed := range uint64(50) {
		random, policy := rand.New(rand.NewPCG(seed, 1)), autobalance.New(time.Second)
		offset := func() int64 { return random.Int64()>>random.IntN(64) - 1 }
		for second := 0; second < 600; second += 5 {
			reading := autobalance.Reading{}
			for range 8 {
				entry := []byte{1}
				for range 12 {
					entry = append(entry, []byte{0, 1, 255, byte(random.Uint32())}[random.IntN(4)])
				}
				metadata := memberbytes.OffsetMetadata(fmt.Sprintf("m%d groupkit.fence=1 groupkit.load=%s", random.IntN(5), base64.RawURLEncoding.EncodeToString(entry)))
				reading["t"] = append(reading["t"], autobalance.Sample{End: offset(), Committed: offset(), Metadata: metadata})
			}
			policy.Observe(epoch.Add(time.Duration(second)*time.Second), reading)
			if proposal, _ := policy.Check(g); proposal != nil {
				decision, err := proposal.Plan(balanced)
				if err != nil {
					t.Fatalf("seed %d: the dry run failed with %v, want no error", seed, err)
				}
				policy.Decide(decision)
			}
			if weighed, _ := policy.Weigh(g, balanced); weighed.Check() != nil {
				t.Fatalf("seed %d: got %v, want a valid group", seed, weighed.Check())
			}
		}
	}
}

// The partitions of m0 keep up. Its notes report failures, and stop changing after two minutes.
func TestAFailureCountsWhileItsEntryIsFreshOnAnyClock(t *testing.T) {
	for _, skew := range []time.Duration{0, -time.Hour, time.Hour} {
		policy := autobalance.New(time.Second)
		for second := int64(0); second <= 600; second += 5 {
			reading := autobalance.Reading{}
			for n := range 8 {
				active, skew := second, skew
				if n%4 == 0 {
					active = min(second, 120)
				} else {
					skew = 0
				}
				load := memberbytes.Load{At: epoch.Add(time.Duration(active)*time.Second + skew), Rate: 10, Cost: 0.01, Slots: 1, Limit: memberbytes.KnownLimit, Failing: n%4 == 0}
				reading["t"] = append(reading["t"], autobalance.Sample{End: 10 * active, Committed: 10 * active,
					Metadata: memberbytes.OffsetMetadata(fmt.Sprint("m", n%4)).WithFence(1).WithLoad(load)})
			}
			policy.Observe(epoch.Add(time.Duration(second)*time.Second), reading)
			if second != 120 && second != 600 {
				continue
			}
			g, _ := policy.Weigh(fourMembers("t"), balanced)
			if got, want := len(g.Members[0].Refused) > 0, second == 120; got != want {
				t.Errorf("clock off by %s, after %d s: m0 refuses partitions: got %t, want %t", skew, second, got, want)
			}
		}
	}
}

// The commits of partition 0 advance more slowly than its end. By its notes, its owner is 20% utilized.
func TestGrowingLagIsOverloadOnlyIfRecordsWaitForTheirOwner(t *testing.T) {
	for _, test := range []struct {
		name                      string
		failing, idle, cold, want bool
		stopsAt                   int64
	}{
		{name: "waiting", want: true},
		{name: "failing", failing: true},
		{name: "paused at times", idle: true},
		{name: "cold", cold: true},
		{name: "stuck", stopsAt: 50},
	} {
		policy, proposed := autobalance.New(time.Second), false
		for second := int64(0); second <= 300; second += 5 {
			at, reading := epoch.Add(time.Duration(second)*time.Second), autobalance.Reading{}
			for n := range 8 {
				load, committed := memberbytes.Load{At: at, Rate: 10, Cost: 0.01, Slots: 1, Limit: memberbytes.KnownLimit}, 10*second
				if n == 0 {
					load.Failing = test.failing
					load.Inherited = test.cold
					committed = 5 * min(second, cmp.Or(test.stopsAt, second))
				}
				reading["t"] = append(reading["t"], autobalance.Sample{End: 10 * second, Committed: committed,
					Metadata: memberbytes.OffsetMetadata(fmt.Sprint("m", n%4)).WithFence(1).WithLoad(load).WithLoadContext(memberbytes.LoadContext{Saturated: !test.idle})})
			}
			policy.Observe(at, reading)
			proposal, _ := policy.Check(fourMembers("t"))
			proposed = proposed || proposal != nil
		}
		if proposed != test.want {
			t.Errorf("%s: got a proposal: %t, want %t", test.name, proposed, test.want)
		}
	}
}

// m0 measures, m1 has no AutoBalance, m2 is another client, and m3 has no records.
func TestMembersWithoutMeasurementsAreReportedOnceAnHour(t *testing.T) {
	policy := autobalance.New(time.Second)
	var got []string
	for second := int64(0); second <= 4000; second += 5 {
		at, reading := epoch.Add(time.Duration(second)*time.Second), autobalance.Reading{}
		for n := range 8 {
			reading["t"] = append(reading["t"], []autobalance.Sample{
				{End: second, Committed: second, Metadata: memberbytes.OffsetMetadata("m0").WithFence(1).WithLoad(memberbytes.Load{At: at, Cost: 0.01})},
				{End: second, Committed: second, Metadata: memberbytes.OffsetMetadata("m1").WithFence(1)},
				{End: second, Committed: second},
				{End: 7, Committed: 7},
			}[n%4])
		}
		policy.Observe(at, reading)
		if silent := policy.Silent(fourMembers("t")); silent != nil {
			got = append(got, fmt.Sprint(second, silent))
		}
	}
	if want := []string{"65 [m1 m2]", "3665 [m1 m2]"}; !slices.Equal(got, want) {
		t.Errorf("got the reports %q, want %q", got, want)
	}
}
