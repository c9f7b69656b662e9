package scenarios

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestACommitThroughTheClientIsReportedAndRepaired(t *testing.T) {
	for name, configure := range map[string]func(*member.Config){
		"classic": func(cfg *member.Config) {
			cfg.Lead = func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }
		},
		"KIP-848": onKIP848,
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster848(t, 1)
				produce(t, cluster, 1, 3)
				earlier := startRun(t, cluster, configure, ignore)
				committedAt(t, earlier, 3) // so that the next leader stores its token
				shut(t, earlier.Member)

				var failing atomic.Bool
				r := startRun(t, cluster, func(cfg *member.Config) { configure(cfg); cfg.Attempts = 1000 }, func(context.Context, []*kgo.Record) error {
					if failing.Load() {
						return errBad
					}
					return nil
				})
				wantHealth := func(want error) {
					t.Helper()
					if h := r.Health(); !h.Ready() || !errors.Is(h.Err, want) {
						t.Errorf("the member is %v, want it ready with error %v", h, want)
					}
				}
				committedAt(t, r, 3)
				time.Sleep(time.Minute)
				wantHealth(nil)

				if err := r.Client().CommitRecords(t.Context(), &kgo.Record{Topic: "t", Offset: 9}); err != nil {
					t.Fatal(err)
				}
				wantHealth(member.ErrCommitBypassed)
				time.Sleep(40 * time.Second)
				stored, err := kadm.NewClient(r.Client()).FetchOffsets(t.Context(), "g")
				if got := stored["t"][0].At; got != 3 || err != nil {
					t.Errorf("got committed offset %d (%v), want 3", got, err)
				}

				produce(t, cluster, 1, 1) // so that the handler has finished a record
				committedAt(t, r, 4)
				failing.Store(true)
				produce(t, cluster, 1, 1)
				r.await(t, member.EventHandlerFailed)
				wantHealth(errBad)
			})
		})
	}
}
