package released

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func countEvents(m *membertest.Member, kind member.EventKind) int {
	return len(slices.DeleteFunc(m.Events(), func(e member.Event) bool { return e.Kind != kind }))
}

func TestDeadLetterIsRetriedUntilItsTopicIsRepaired(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, cause := range []*kerr.Error{kerr.InvalidRecord, kerr.MessageTooLarge, kerr.TopicAuthorizationFailed} {
		t.Run(cause.Message, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(10)
				rejection := w.kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "dead", Err: cause, Count: -1})
				m := w.start(member.Config{}, w.saveEach(time.Millisecond, 3))
				time.Sleep(6 * time.Minute)
				w.want(outcome{committed: 3, saved: 3})
				w.wantError(m.Health().Err, cause)
				w.wantError(m.Health().Err, member.ErrDeadLetter)
				w.wantEqual("blocked events", countEvents(m, member.EventBlocked), 1)
				w.wantAtMost("failed writes", countEvents(m, member.EventHandlerFailed), 80)
				if p := m.Partitions()[0]; p.Blocked != member.BlockedByWrite || time.Since(p.BlockedSince) <= 5*time.Minute {
					w.Errorf("got %q since %s, want a write that has blocked for the 5 minutes of the alert", p.Blocked, p.BlockedSince)
				}

				rejection.Remove()
				time.Sleep(20 * time.Second)
				if cause == kerr.MessageTooLarge {
					time.Sleep(time.Minute)
				}
				w.want(outcome{committed: 10, saved: 9, dead: []int{3}})
				w.wantEqual("recovered events", countEvents(m, member.EventRecovered), 1)
				w.wantReady(m)
			})
		})
	}
}

func TestDeadLetterThatIsTooLargeIsResentOnceAMinute(t *testing.T) {
	for _, decision := range []member.Decision{member.DeadLetter, member.Retry} {
		t.Run(fmt.Sprint(decision), func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(10)
				w.kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "dead", Err: kerr.MessageTooLarge, Count: -1})
				var rejections counter
				m := w.start(member.Config{OnFailure: func(_ context.Context, f member.Failure) member.Decision {
					if !errors.Is(f.Err, member.ErrDeadLetter) {
						return member.DeadLetter
					}
					rejections.add()
					return decision
				}}, w.saveEach(time.Millisecond, 3))
				time.Sleep(150 * time.Second)
				w.wantEqual("rejected writes", rejections.get(), 3)
				w.wantError(m.Health().Err, kerr.MessageTooLarge)
				w.stopWithin(time.Second, m, nil)
				w.want(outcome{committed: 3, saved: 3})
			})
		})
	}
}

func TestDeadLetterWithoutItsTopicDelaysNoOtherPartition(t *testing.T) {
	run(t, 2, func(w *world) {
		w.wantError(w.kafka.Fake().DeleteTopic("dead"), nil)
		m := w.start(member.Config{Concurrency: 1}, w.saveEach(time.Millisecond, 0))
		for range 30 {
			w.traffic(2, 3*time.Second)
			if got, want := len(w.saved()), w.produced/2; got != want {
				w.Fatalf("got %d saved records, want the %d of the other partition", got, want)
			}
		}
		if err := m.Health().Err; !errors.Is(err, member.ErrDeadLetter) {
			w.Errorf("got the error %v, want ErrDeadLetter", err)
		}
		w.stopWithin(time.Second, m, nil)
	})
}
