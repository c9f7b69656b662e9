package membertest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/leadtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// TestLeadContractOnRealKafka runs the same tests.
func TestLeadContract(t *testing.T) {
	for name, test := range leadtest.Contract {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				test(leadtest.NewGroup(t, func(m leadtest.Config) leadtest.Member {
					cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: m.Client}
					cfg.ReplanInterval = time.Millisecond
					cfg.Lead = func(ctx context.Context, term member.Term) error { return m.Lead(ctx, term.FencingToken().Number) }
					cfg.OnEvent = func(e member.Event) {
						if e.Kind == member.EventAssigned {
							m.Assigned(e.Generation)
						}
					}
					return kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
				}))
			})
		})
	}
}
