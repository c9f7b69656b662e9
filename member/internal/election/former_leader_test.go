package election

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

func TestFormerLeaderDoesNotNameItself(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		c := g.stand("a", slowLead(3*time.Second))
		pass(session)
		wantLeader(t, c)
		_, changed := c.Leader()
		c.withdraw(ErrResigned)
		pass(0)
		if leader, _ := c.Leader(); leader.Member != "" || !xsync.Closed(changed) {
			t.Errorf("got the leader %q and a change: %t, want none and a change", leader.Member, xsync.Closed(changed))
		}
	})
}

func TestFormerLeaderResignsAgainWithACanceledContext(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		c := g.stand("a")
		pass(session)
		if err := c.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for range 50 {
			if err := c.Resign(ctx); err != nil {
				t.Fatalf("Resign returned %v after Lead had returned, want nil", err)
			}
		}
	})
}

func TestFormerLeaderThatWasRemovedHasTimeToStop(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) { // which fails if two calls of Lead overlap
		former := g.stand("a", slowLead(takeoverGrace))
		pass(session)
		successor := g.stand("b", func(cfg *Config) { cfg.Candidate.TakesOver = false })
		g.remove(former)
		removed := time.Now()
		former.withdraw(ErrResigned)
		successor.setPriority(1)
		pass(session)
		within(t, "the next term began", removed, successor.began(), takeover, heartbeat+takeover)
	})
}

func TestFormerLeaderDoesNotSpinWhileItReportsItsClose(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		c := g.stand("a", func(cfg *Config) { cfg.TakeoverDelay = session })
		pass(2 * session)
		const limit = int32(2 * session / minBackoff)
		var syncs atomic.Int32
		intercept(g, func(*kmsg.SyncGroupRequest) kmsg.Response {
			if syncs.Add(1) > limit {
				return nil
			}
			return &kmsg.SyncGroupResponse{ErrorCode: kerr.RebalanceInProgress.Code}
		})
		if err := c.Close(t.Context()); err != nil || syncs.Load() == 0 || syncs.Load() > limit {
			t.Errorf("Close returned %v after %d SyncGroup requests, want nil and 1 to %d", err, syncs.Load(), limit)
		}
	})
}
