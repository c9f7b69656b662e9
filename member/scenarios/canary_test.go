package scenarios

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// withCanaryRule applies the README's sample. TestReadmeShowsTheCanaryThatIsTested keeps the two equal.
func withCanaryRule(config member.Config, track string) member.Config {
	canary := assign.Prefer("canary", func(c assign.Candidate) bool {
		return c.Member.Labels["track"] != "canary" || c.Partition == 0
	})
	// List the group's current assignor second, so that you can roll out and back.
	config.Protocols = []member.Protocol{{Assignor: canary}, {Assignor: assign.CooperativeSticky()}}
	config.Traits.Labels = map[string]string{"track": os.Getenv("TRACK")}

	config.Traits.Labels["track"] = track
	return config
}

func TestCanaryRollsOutAndBack(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("orders", 6)
		start := func(config member.Config, want int) *membertest.Member {
			t.Helper()
			m := k.Start(config, func(context.Context, []*kgo.Record) error { return nil })
			time.Sleep(15 * time.Second)
			if h := m.Health(); !h.Ready() || h.Owned != want {
				t.Fatalf("got %q with %d partitions, want a ready member with %d", h, h.Owned, want)
			}
			return m
		}
		stop := func(m *membertest.Member) {
			if err := m.Stop(); err != nil {
				t.Fatal(err)
			}
		}
		plain := member.Config{Group: "billing", Topics: []string{"orders"}}
		running := []*membertest.Member{start(plain, 6), start(plain, 3)}
		deploy := func(config member.Config) {
			for i, old := range running {
				running[i] = start(config, 2)
				stop(old)
			}
		}

		deploy(withCanaryRule(plain, ""))
		canary := start(withCanaryRule(plain, "canary"), 1)
		if got := canary.Partitions()[0].Partition; got != 0 {
			t.Errorf("the canary has partition %d, want 0", got)
		}
		stop(canary)
		deploy(plain)
	})
}
