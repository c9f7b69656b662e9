package simulate

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// A loading coordinator accepts any heartbeat. This one starts loading just after a response showed that it was
// loaded.
func TestAnEvictedLeaderIsNotConfirmedByACoordinatorThatBeginsToLoad(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var armed atomic.Bool
		c.onResponse = func(e exchange) {
			if e.key() == kmsg.OffsetFetch && armed.Swap(false) {
				c.Move(0, time.Second)
			}
		}
		terms := make(chan member.Term, 10)
		leader := c.Host("a").Hook(member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
			terms <- term
			<-ctx.Done()
			return nil
		}})
		term := <-terms
		time.Sleep(10 * time.Second)
		removeMember(t, c, idOf(leader))
		armed.Store(true)
		if err := term.Check(t.Context()); !errors.Is(err, member.ErrLost) {
			t.Errorf("Check returned %v, want ErrLost", err)
		}
	})
}
