package assign_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

func TestCaps(t *testing.T) {
	atMost := func(g assign.Group, partitions ...int32) assign.Group {
		for m, n := range partitions {
			g.Members[m].MaxPartitions = n
		}
		return g
	}
	heaviest := func(g assign.Group, weights []float64, most ...float64) assign.Group {
		g.Topics[0].Weights = weights
		for m, w := range most {
			g.Members[m].MaxWeight = w
		}
		return g
	}
	for _, test := range []struct {
		name     string
		group    assign.Group
		balanced assign.Balanced
		want     string
		unmet    string
	}{
		{"excess goes to other members", atMost(group("t:6", "C0: t", "C1: t", "C2: t"), 1),
			assign.Balanced{}, "C0[t:0] C1[t:1,2,3] C2[t:4,5]", "[]"},
		{"owner releases its excess", atMost(group("t:4", "C0: t | t:0,1,2 @1", "C1: t | t:3 @1"), 1),
			assign.Balanced{}, "C0[t:0] C1[t:1,2,3]", "[]"},
		{"weight cap with equal weights", heaviest(group("t:6", "C0: t", "C1: t"), []float64{2, 2, 2, 2, 2, 2}, 4.5),
			assign.Balanced{}, "C0[t:0,1] C1[t:2,3,4,5]", "[]"},
		{"weight cap with unequal weights", heaviest(group("t:4", "C0: t", "C1: t"), []float64{5, 4, 3, 1}, 4),
			assign.Balanced{}, "C0[t:2,3] C1[t:0,1]", "[]"},
		{"a chain of moves makes room", heaviest(atMost(group("t:2 u:1", "C0: t u", "C1: t"), 1), []float64{2, 1}),
			assign.Balanced{}, "C0[u:0] C1[t:0,1]", "[]"},
		{"partitions exceed all caps", atMost(group("t:5", "C0: t", "C1: t"), 1, 2), assign.Balanced{}, "C0[t:0,1] C1[t:2,3,4]",
			"[{t 1 maxPartitions no eligible member has room; C0 is limited to 1 partition} {t 4 maxPartitions no eligible member has room; C1 is limited to 2 partitions}]"},
		{"weight exceeds all caps", heaviest(group("t:3", "C0: t", "C1: t"), []float64{3, 2, 1}, 2.5, 2.5), assign.Balanced{}, "C0[t:0] C1[t:1,2]",
			"[{t 0 maxWeight no eligible member has room; C0 is limited to a weight of 2.5} {t 2 maxWeight no eligible member has room; C1 is limited to a weight of 2.5}]"},
		{"a pin overrides a cap", labelled(atMost(group("t:4", "C0: t", "C1: t"), 0, 1), 1, "a", "1"),
			assign.Balanced{Pins: []assign.Pin{{Topic: "t", Partitions: []int32{0, 1}, Label: "a=1"}}}, "C0[t:2,3] C1[t:0,1]",
			"[{t 1 maxPartitions no eligible member has room; C1 is limited to 1 partition}]"},
		{"co-partitioned partitions count individually", atMost(group("t:3 u:3", "C0: t u", "C1: t u"), 3),
			assign.Balanced{CoPartition: [][]string{{"t", "u"}}}, "C0[t:0 u:0] C1[t:1,2 u:1,2]", "[]"},
	} {
		t.Run(test.name, func(t *testing.T) {
			plan := mustAssign(t, test.balanced, test.group)
			if got := brief(plan.Assignment); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
			if got := fmt.Sprint(plan.Unmet); got != test.unmet {
				t.Errorf("unmet is %s\nwant     %s", got, test.unmet)
			}
		})
	}
}

func TestInvalidCapsAreRejected(t *testing.T) {
	for _, m := range []assign.Member{{MaxPartitions: -1}, {MaxWeight: -1}, {MaxWeight: math.NaN()}, {MaxWeight: math.Inf(1)}} {
		m.ID = "m"
		if _, err := (assign.Balanced{}).Assign(assign.Group{Members: []assign.Member{m}}); err == nil {
			t.Errorf("Assign accepted %+v, want an error", m)
		}
	}
}

// Unmet must list exactly the partitions above a cap, and their number must be minimal for
// partition caps.
func TestCapViolationsAreMinimalAndReported(t *testing.T) {
	for r := range randomtest.Cases(t, 1000) {
		g := randomGroup(r)
		byWeight, weighted := chance(r, 3), chance(r, 2)
		for i := range g.Members {
			m := &g.Members[i]
			m.MaxPartitions, m.MaxWeight, m.Draining = int32(r.IntN(5)), 0, false
			if byWeight {
				m.MaxWeight = 30 * r.Float64()
			}
		}
		for i := range g.Topics {
			g.Topics[i].Weights = nil
			for range g.Topics[i].Partitions {
				if weighted {
					g.Topics[i].Weights = append(g.Topics[i].Weights, 10*r.Float64())
				}
			}
		}
		for _, b := range []assign.Balanced{{}, {MaxMoves: 1 + r.IntN(3)}} {
			plan := mustAssign(t, b, g)
			excess := checkUnmet(t, g, plan)
			if least := minExcess(g); !byWeight && excess != least {
				t.Fatalf("got %d partitions above caps, want %d: %s\n%s", excess, least, brief(plan.Assignment), toJSON(g))
			}
		}
	}
}

// checkUnmet checks that plan.Unmet lists the partitions above caps, and returns their number.
func checkUnmet(t *testing.T, g assign.Group, plan assign.Plan) (excess int) {
	t.Helper()
	listed := make(map[string]bool)
	for _, u := range plan.Unmet {
		listed[fmt.Sprint(u.Topic, u.Partition)] = true
	}
	weights := make(map[string][]float64)
	for i := range g.Topics {
		weights[g.Topics[i].Name] = g.Topics[i].EffectiveWeights()
	}
	for _, m := range g.Members {
		count, kept, weight := 0, 0, 0.0
		for _, tp := range plan.Assignment[m.ID] {
			for _, p := range tp.Partitions {
				count++
				if !listed[fmt.Sprint(tp.Topic, p)] {
					kept++
					weight += weights[tp.Topic][p]
				}
			}
		}
		if m.MaxPartitions > 0 && kept > int(m.MaxPartitions) || m.MaxWeight > 0 && weight > m.MaxWeight*(1+1e-9) {
			t.Fatalf("%s exceeds its cap, want the excess in Unmet, got %v: %s\n%s", m.ID, plan.Unmet, brief(plan.Assignment), toJSON(g))
		}
		if m.MaxWeight == 0 && count > kept != (m.MaxPartitions > 0 && count > int(m.MaxPartitions)) {
			t.Fatalf("%s has %d partitions and a cap of %d, want Unmet to list only an excess, got %v\n%s", m.ID, count, m.MaxPartitions, plan.Unmet, toJSON(g))
		}
		excess += count - kept
	}
	return excess
}

// minExcess computes the minimum number of partitions above caps by bipartite matching.
func minExcess(g assign.Group) (excess int) {
	room := make([]int, len(g.Members))
	has := make([][]string, len(g.Members)) // member → topic of each partition
	for i, m := range g.Members {
		if room[i] = int(m.MaxPartitions); room[i] == 0 {
			room[i] = 1 << 30
		}
	}
	subscribes := func(m int, topic string) bool {
		return slices.Contains(g.Members[m].Topics, topic)
	}
	var place func(topic string, seen []bool) bool
	place = func(topic string, seen []bool) bool {
		for m := range g.Members {
			if seen[m] || !subscribes(m, topic) {
				continue
			}
			seen[m] = true
			if len(has[m]) < room[m] {
				has[m] = append(has[m], topic)
				return true
			}
			for i, other := range has[m] {
				if place(other, seen) {
					has[m][i] = topic
					return true
				}
			}
		}
		return false
	}
	for _, topic := range g.Topics {
		for range topic.Partitions {
			some := false
			for m := range g.Members {
				some = some || subscribes(m, topic.Name)
			}
			if some && !place(topic.Name, make([]bool, len(g.Members))) {
				excess++
			}
		}
	}
	return excess
}

// When three of ten members have low weight caps, the other seven must still have equal loads.
func TestUncappedMembersStayBalanced(t *testing.T) {
	for r := range randomtest.Cases(t, 40) {
		topic := assign.Topic{Name: "t", Partitions: 1000}
		total := 0.0
		for range topic.Partitions {
			topic.Weights = append(topic.Weights, r.Float64())
			total += topic.Weights[len(topic.Weights)-1]
		}
		g := assign.Group{Topics: []assign.Topic{topic}}
		free, rest := 0.0, total
		for m := range 10 {
			member := assign.Member{ID: fmt.Sprint(m), Topics: []string{"t"}}
			if free++; m < 3 {
				member.MaxWeight = total / 10 * rand.New(rand.NewPCG(r.Uint64(), 0)).Float64()
				free--
				rest -= member.MaxWeight
			}
			g.Members = append(g.Members, member)
		}
		stats := assign.Measure(g, mustAssign(t, assign.Balanced{Tolerance: assign.Exact}, g))
		if stats.MaxLoad > rest/free*1.02 {
			t.Fatalf("got MaxLoad %v, want at most 2%% above %v: %s", stats.MaxLoad, rest/free, toJSON(g.Members))
		}
	}
}
