package features

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/leadtest"
	"github.com/groupkit/groupkit/member"
)

// TestLeadContract runs the same tests on membertest.
func TestLeadContractOnRealKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic := harness.NewTopic(t, c, 4)
	for name, test := range leadtest.Contract {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			group := harness.UniqueName(t, "group")
			test(leadtest.NewGroup(t, func(m leadtest.Config) leadtest.Member {
				cfg := member.Config{Group: group, Topics: []string{topic}, Client: append(m.Client, kgo.SeedBrokers(c.Seeds()...))}
				cfg.ReplanInterval = time.Millisecond
				cfg.Lead = func(ctx context.Context, term member.Term) error { return m.Lead(ctx, term.FencingToken().Number) }
				cfg.OnEvent = func(e member.Event) {
					if e.Kind == member.EventAssigned {
						m.Assigned(e.Generation)
					}
				}
				started, err := member.New(cfg)
				if err != nil {
					t.Fatal(err)
				}
				go func() {
					_ = started.Run(context.Background(), func(context.Context, []*kgo.Record) error { return nil })
				}()
				t.Cleanup(func() { _ = started.Close(context.Background()) })
				return started
			}))
		})
	}
}
