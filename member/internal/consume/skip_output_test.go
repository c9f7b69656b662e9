package consume_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// skipWithUnownedOutput starts a member that fails at offset 1 of 4, and whose OnFailure writes to "dead". It then
// works for the given time.
func (w *world) skipWithUnownedOutput(work time.Duration) {
	var m *membertest.Member
	park := func(context.Context, member.Failure) member.Decision {
		m.Client().Produce(context.Background(), &kgo.Record{Topic: "dead"}, nil)
		time.Sleep(work)
		return member.Skip
	}
	m = w.Start(configure(member.Config{OnFailure: park}), member.Each(func(_ context.Context, r *kgo.Record) error {
		w.note(r)
		if r.Offset == 1 {
			return member.Permanent(errDown)
		}
		return nil
	}))
	w.fill(4, 0)
}

func TestUnownedOutputOfOnFailureHoldsBackOnlyTheCommitOfOneRecord(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		fault := w.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "dead", Err: kerr.NotEnoughReplicas, Count: -1})
		w.skipWithUnownedOutput(0)
		w.want(1, 0, 1, 2, 3)
		fault.Remove()
		time.Sleep(time.Minute)
		w.want(4)
	})
}

func TestUnownedOutputOfOnFailureRedeliversTheSkippedRecordIfItFails(t *testing.T) {
	for name, work := range map[string]time.Duration{"early": time.Second, "late": 0} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				w.failWrites("dead", kerr.InvalidRecord, 1)
				w.skipWithUnownedOutput(work)
				time.Sleep(time.Minute)
				committed, parked := w.Committed("g", "in")[0], len(w.Records("dead"))
				if committed != 4 || parked != 1 {
					t.Errorf("got the commit %d and %d parked records, want 4 and 1", committed, parked)
				}
			})
		})
	}
}
