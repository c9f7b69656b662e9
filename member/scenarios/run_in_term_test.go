package scenarios

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestRunCancelsItsHandlersAtOnceIfItsTermIsLost(t *testing.T) {
	runs := map[string]func(*member.Member, context.Context, member.Handler) error{"Run": (*member.Member).Run, "RunUntil": (*member.Member).RunUntil}
	for name, run := range runs {
		for cause, isLost := range map[error]bool{
			member.ErrLeaseExpired: true, fmt.Errorf("evicted: %w", member.ErrLost): true, member.ErrSuperseded: true, member.ErrLeaderless: true, member.ErrLeft: true,
			member.ErrResigned: false, member.ErrClosed: false, context.Canceled: false,
		} {
			t.Run(name+" "+cause.Error(), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("in", 1)
					kafka.Produce("in", "fast", "slow")
					cfg := quietConfig("in")
					cfg.Client = kafka.Client()
					m, err := member.New(cfg)
					if err != nil {
						t.Fatal(err)
					}
					defer m.Close(t.Context())

					term, end := context.WithCancelCause(t.Context())
					defer end(nil)
					var canceled error
					err = run(m, term, member.Each(func(ctx context.Context, r *kgo.Record) error {
						if string(r.Value) == "fast" {
							return nil
						}
						end(cause)
						time.Sleep(time.Second)
						canceled = context.Cause(ctx)
						return canceled
					}))
					wantCommitted := int64(2)
					if isLost {
						wantCommitted = 1
					}
					if got := kafka.Committed("g", "in")[0]; err != nil || errors.Is(canceled, cause) != isLost || got != wantCommitted {
						t.Errorf("got the result %v, the handler's cause %v and the offset %d; want nil, a cancellation: %t, and %d", err, canceled, got, isLost, wantCommitted)
					}
				})
			})
		}
	}
}
