package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func TestRequireKeepsTheRecordsOfAnUnownedPartitionWithATimedStart(t *testing.T) {
	for name, start := range map[string]func() kgo.Offset{
		"LookbackOffset": func() kgo.Offset { return kgo.LookbackOffset(10 * time.Second) },
		"AfterMilli":     func() kgo.Offset { return kgo.NewOffset().AfterMilli(time.Now().Add(-10 * time.Second).UnixMilli()) },
	} {
		t.Run(name, func(t *testing.T) {
			withSplitGroup(t, func(t *testing.T, g *splitGroup) {
				join := func(kind string) {
					cfg := g.config(kind)
					cfg.Client = []kgo.Opt{kgo.ConsumeStartOffset(start())}
					g.start(cfg)
				}
				g.produce(1) // too old for both members
				time.Sleep(20 * time.Second)
				g.produce(1)
				join("even")
				for range 2 {
					time.Sleep(20 * time.Second)
					g.produce(1)
				}
				join("odd")
				g.wantSaved(9)
			})
		})
	}
}

// With a commit, the partition would have a lag and an age, for which the exporter's alerts page.
func TestPartialCommitsNoStartForAnOmittedPartition(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		cfg := g.configAtEnd("any")
		cfg.Protocols = []member.Protocol{{Assignor: assign.Partial(assign.New("chosen", func(g assign.Group) (assign.Plan, error) {
			plan := assign.NewPlan(g)
			plan.Give(g.Members[0].ID, "in", 0)
			return plan, nil
		}))}}
		g.start(cfg)
		if got := g.kafka.Committed("g", "in"); len(got) != 1 {
			t.Errorf("got the commits %v, want only that of partition 0", got)
		}
	})
}
