package features

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// planned is the data of a run of groupctl plan.
type planned struct {
	ID      string
	Results map[string]offline.Outcome
	Before  assign.Assignment
	Problem offline.Problem
}

func groupctlPlan(t *testing.T, g harness.Groupctl, group string, args ...string) planned {
	t.Helper()
	var p planned
	a := g.Run(t, 0, &p, append([]string{"plan", group}, args...)...)
	if a.Schema != "groupctl/v1/plan" || p.ID != group {
		t.Fatalf("got %+v, want the plan schema for this group", a)
	}
	for assignor, o := range p.Results {
		if err := assign.Validate(p.Problem.Group, assign.Plan{Assignment: o.Assignment}); err != nil {
			t.Errorf("%s: invalid assignment: %v", assignor, err)
		}
	}
	return p
}

func TestPlanPredictsAClassicRebalance(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 7), harness.UniqueName(t, "group")
	configure := func(cfg *member.Config) {
		cfg.Traits = member.Traits{Capacity: 2, Labels: map[string]string{"tier": "gold"}}
		cfg.Client = append(cfg.Client, kgo.Rack("here"))
	}
	first := harness.StartConsumer(t, c, group, topic, configure)
	harness.StartConsumer(t, c, group, topic, configure)
	before := harness.WaitStable(t, c, group, topic, 2, 7)

	drawing := filepath.Join(t.TempDir(), "plan.svg")
	p := groupctlPlan(t, g, group, "--add-members", "1", "--settle", "--svg", drawing)
	if !p.Before.Equal(before) {
		t.Errorf("got the current assignment %v, want the brokers' %v", p.Before, before)
	}
	if svg, err := os.ReadFile(drawing); err != nil || !bytes.HasPrefix(svg, []byte("<svg ")) {
		t.Errorf("got error %v and %.40s, want an SVG", err, svg)
	}
	for _, m := range p.Problem.Group.Members {
		if m.ID != "new-1" && (m.Capacity != 2 || m.Labels["tier"] != "gold" || m.Rack != "here" || m.Generation < 1) {
			t.Errorf("got %+v, want the member's traits, rack and generation", m)
		}
	}
	for partition, racks := range p.Problem.Group.Topics[0].Racks {
		if len(racks) != 3 || racks[0] == "" || racks[0] == racks[1] {
			t.Errorf("partition %d: got the racks %q, want three different racks", partition, racks)
		}
	}

	forecast := p.Results["balanced"]
	third := harness.StartConsumer(t, c, group, topic, func(cfg *member.Config) { cfg.Traits = member.Traits{} })
	after := harness.WaitStable(t, c, group, topic, 3, 7)
	moved := 0
	for _, m := range assign.Diff(before, after) {
		if m.From != "" {
			moved++
		}
	}
	if moved != forecast.Stats.MovedPartitions {
		t.Errorf("%d partitions moved, want the predicted %d", moved, forecast.Stats.MovedPartitions)
	}
	if got, want := after.Count(third.ID()), forecast.Assignment.Count("new-1"); got != want {
		t.Errorf("the new member got %d partitions, want the predicted %d", got, want)
	}
	if forecast.Rounds != 2 || !forecast.Settled.Equal(forecast.Assignment) {
		t.Errorf("got %d rebalances and the final assignment %v, want 2 and the target", forecast.Rounds, forecast.Settled)
	}

	// A dry run removes the first member, whose partitions may go anywhere.
	p = groupctlPlan(t, g, group, "--remove", first.ID(), "--assignor", "balanced", "--assignor", "sticky", "--assignor", "range")
	if len(p.Results) != 3 || len(p.Problem.Group.Members) != 2 || p.Results["sticky"].Stats.MovedPartitions != 0 {
		t.Errorf("got %+v, want 3 results for 2 members, and no moves with sticky", p.Results)
	}
	if n := len(harness.WaitStable(t, c, group, topic, 3, 7)); n != 3 {
		t.Errorf("got %d members after the dry run, want 3", n)
	}
}

func TestPlanComparesAssignorsForAKIP848Group(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 6), harness.UniqueName(t, "group")
	producer := harness.NewClient(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for p := range 6 {
		for range 10 + 90*(p/5) { // partition 5 has 100, the others 10 each
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Value: []byte("x")})
		}
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	opts := []kgo.Opt{kgo.ServerSideBalancer(), kgo.DisableAutoCommit(), kgo.Rack("here")}
	harness.StartReader(t, c, group, topic, opts...)
	harness.StartReader(t, c, group, topic, opts...)
	harness.Eventually(t, "both members of the consumer group have three partitions", func() (bool, string) {
		rows, seen := groupsIfAny(t, c, group)
		if len(rows) != 1 || len(rows[0].Members) != 2 || *rows[0].State != "Stable" {
			return false, seen
		}
		for _, m := range rows[0].Members {
			if len(m.Assigned) != 1 || len(m.Assigned[0].Partitions) != 3 {
				return false, seen
			}
		}
		return true, seen
	})

	p := groupctlPlan(t, g, group, "--weights", "lag", "--tolerance", "0", "--assignor", "balanced", "--assignor", "keep")
	if got := fmt.Sprint(p.Problem.Group.Topics[0].Weights); got != "[10 10 10 10 10 100]" {
		t.Errorf("got the lag %s, want [10 10 10 10 10 100]", got)
	}
	for _, m := range p.Problem.Group.Members {
		if m.Rack != "here" || p.Before.Count(m.ID) != 3 {
			t.Errorf("%+v owns %v, want its rack and 3 partitions", m, p.Before[m.ID])
		}
	}
	keep, balanced := p.Results["keep"].Stats, p.Results["balanced"].Stats
	if keep.MovedPartitions != 0 || keep.MaxLoad != 120 || balanced.MaxLoad != 100 || balanced.MovedPartitions != 2 {
		t.Errorf("got keep %+v and balanced %+v, want 0 moves with max load 120, and 2 moves with 100", keep, balanced)
	}
}
