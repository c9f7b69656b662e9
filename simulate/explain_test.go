package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/simulate/explaintest"
)

// The contents of __consumer_offsets are not simulated. The integration test of the same name runs
// the same cases with that source.
func TestExplainFindsTheCause(t *testing.T) {
	for _, test := range explaintest.Cases() {
		t.Run(test.Name, func(t *testing.T) {
			simulate(t, Setup{
				// The inspector finds the coordinator as the leader of an offsets partition.
				Topics: map[string]int32{"t": explaintest.Partitions, "__consumer_offsets": 50},
				Config: map[string]string{"group.initial.rebalance.delay.ms": "100"},
			}, func(t *T, c *Cluster) {
				test.Run(explaintest.NewGroup(t, explainEnv{c}, "g", "t"), explaintest.Options{})
			})
		})
	}
}

// explainEnv implements [explaintest.Env].
type explainEnv struct{ *Cluster }

func (e explainEnv) Client(id string, opts ...kgo.Opt) (*kgo.Client, func(bool)) {
	host := e.Host(id)
	return host.Client(opts...), func(cut bool) {
		if cut {
			host.Cut(time.Hour)
		} else {
			host.Heal()
		}
	}
}

func (e explainEnv) NewTopic(partitions int32) string {
	e.SetPartitions("other", partitions)
	return "other"
}

func (e explainEnv) Await(what string, cond func() (bool, string)) { await(e.t, what, cond) }
