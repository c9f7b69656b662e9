package consume_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func TestRevokedEventHasTheResultOfTheFinalCommit(t *testing.T) {
	for name, c := range map[string]struct {
		failures int // -1 for all commits
		want     []error
	}{
		"a retry succeeds": {1, []error{nil}},
		"all retries fail": {-1, []error{member.ErrUncommitted, kerr.GroupAuthorizationFailed}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(t *testing.T, w *world) {
				cfg := configure(member.Config{CommitInterval: time.Hour})
				cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}}
				m := w.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
				time.Sleep(10 * time.Second)
				fault := w.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: c.failures})
				defer fault.Remove()
				w.fill(3, 0)
				time.Sleep(time.Second)
				m.Client().ForceRebalance()
				time.Sleep(time.Minute)

				revoked := eventsOf(m, member.EventRevoked)
				failed := eventsOf(m, member.EventCommitFailed)
				if len(revoked) != 1 || len(failed) == 0 {
					t.Fatalf("got %d revocations and %d failed commits, want 1 and at least 1", len(revoked), len(failed))
				}
				for _, want := range c.want {
					if got := revoked[0].Err; !errors.Is(got, want) {
						t.Errorf("got %v, want %v", got, want)
					}
				}
			})
		})
	}
}
