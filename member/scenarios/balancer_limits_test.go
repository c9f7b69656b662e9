package scenarios

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestBalancerIgnoresMoveLimits(t *testing.T) {
	for name, assignor := range map[string]assign.Assignor{
		"LimitMoves": assign.LimitMoves(assign.Balanced{}, 1),
		"MaxMoves":   assign.Balanced{MaxMoves: 1},
		"Partial":    assign.Partial(assign.LimitMoves(&assign.Balanced{MaxMoves: 1}, 1)),
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 12)
				var log capture.Log
				var owned [2]atomic.Int32
				for i := range owned {
					balancer := member.Balancer(assignor, member.BalancerLogger(slog.New(slog.NewTextHandler(&log, nil))))
					count := func(_ context.Context, _ *kgo.Client, added map[string][]int32) { owned[i].Add(int32(len(added["t"]))) }
					clientWith(t, consuming(kafka, kgo.Balancers(balancer), kgo.OnPartitionsAssigned(count))...)
					time.Sleep(15 * time.Second)
				}
				if got := owned[1].Load(); got != 6 {
					t.Errorf("the second client got %d of 12 partitions, want 6", got)
				}
				if got := log.LinesWith("ignores LimitMoves"); len(got) != 2 {
					t.Errorf("got the warnings %q, want one for each balancer", got)
				}
			})
		})
	}
}
