package scenarios

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestAnElectionRestartsAFailedLeadInTheSameTerm(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		numbers := make(chan int64, 2)
		c := stand(t, cluster, member.ElectionConfig{Lead: func(ctx context.Context, term member.Term) error {
			numbers <- term.FencingToken().Number
			if len(numbers) == 1 {
				panic("boom")
			}
			<-ctx.Done()
			return nil
		}})
		eventually(t, "Lead is restarted", func() bool { return len(numbers) == 2 })
		if first, second := <-numbers, <-numbers; first != second || !c.Leading() {
			t.Errorf("got the tokens %d and %d and Leading() = %t, want one token and true", first, second, c.Leading())
		}
		var panicked *member.PanicError
		if failed := c.all(member.EventLeadFailed); len(failed) != 1 || !errors.As(failed[0].Err, &panicked) || panicked.Value != "boom" {
			t.Errorf("got %v, want one LeadFailed event with the panic", failed)
		}
	})
}

func TestAnElectionTermContinuesAfterErrTermDone(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		var runs atomic.Int32
		cfg := member.ElectionConfig{Lead: func(context.Context, member.Term) error {
			runs.Add(1)
			return member.ErrTermDone
		}}
		a := stand(t, cluster, cfg)
		eventually(t, "a is done", func() bool { return len(a.all(member.EventLeadDone)) == 1 })
		b := stand(t, cluster, cfg)
		eventually(t, "b follows a", func() bool { l, ok := b.Leader(); mine, _ := a.Leader(); return ok && l.Member == mine.Member })
		if runs.Load() != 1 || !a.Leading() {
			t.Errorf("got %d runs and Leading() = %t, want 1 and true", runs.Load(), a.Leading())
		}
		if err := a.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		eventually(t, "b is done too", func() bool { return len(b.all(member.EventLeadDone)) == 1 })
		if runs.Load() != 2 || a.Leading() || !b.Leading() {
			t.Errorf("got %d runs, a leading: %t, b leading: %t; want 2, false and true", runs.Load(), a.Leading(), b.Leading())
		}
	})
}
