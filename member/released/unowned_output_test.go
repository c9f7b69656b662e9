package released

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// forwardUnowned returns a forwarder that takes 20 ms per record, and produces with context.Background().
func forwardUnowned(oversized int) func(*member.Member) member.Handler {
	return func(m *member.Member) member.Handler {
		return member.Each(func(_ context.Context, r *kgo.Record) error {
			time.Sleep(20 * time.Millisecond)
			m.Client().Produce(context.Background(), output(r, oversized), nil)
			return nil
		})
	}
}

func TestUnownedOutputThatIsRejectedUsesTheAttemptsOfItsRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(200)
		w.startWith(member.Config{OnFailure: always(member.DeadLetter)}, forwardUnowned(100))
		time.Sleep(time.Minute)
		w.want(outcome{committed: 200, forwarded: 199, maxRepeats: 10, dead: []int{100}})
	})
}

func TestUnownedOutputThatIsRejectedUsesTheAttemptsOfItsBatch(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		w.startWith(member.Config{OnFailure: always(member.DeadLetter)}, func(m *member.Member) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				for _, r := range records {
					m.Client().Produce(context.Background(), output(r, 10), nil)
				}
				return nil
			}
		})
		time.Sleep(time.Minute)
		w.want(outcome{committed: 20, forwarded: 19, maxRepeats: 5 * 20, dead: []int{10}})
	})
}

func TestUnownedOutputNeverFailsPermanently(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		var decisions counter
		cfg := member.Config{OnFailure: func(ctx context.Context, f member.Failure) member.Decision {
			decisions.add()
			return member.DeadLetterPermanent(ctx, f)
		}}
		w.startWith(cfg, forwardUnowned(9))
		time.Sleep(time.Minute)
		w.want(outcome{committed: 9, forwarded: 9})
		if decisions.get() == 0 {
			w.Error("got no call of OnFailure, want one after the attempts")
		}
	})
}

func TestUnownedOutputOfTwelveBusyPartitionsDeadLettersNoGoodRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 12, func(w *world) {
		const bad = 300
		w.produce(600)
		w.startWith(member.Config{OnFailure: always(member.DeadLetter)}, forwardUnowned(bad))
		w.traffic(480, 10*time.Second)
		time.Sleep(time.Minute)

		// The bad record may wait, because other calls were running when its output was produced.
		good := slices.DeleteFunc(w.kafka.Records("dead"), func(r *kgo.Record) bool { return id(r) == bad })
		w.wantEqual("dead-lettered good records", len(good), 0)
		w.wantAtMost("lag", w.lag(), w.produced/w.partitions)
		w.wantAtMost("committed records", w.committed(), distinct(ids(w.kafka.Records("out")))+1)
	})
}

func TestUnownedOutputThatFailsDuringTheCallUsesNoAttempt(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		w.startWith(member.Config{Attempts: 1, OnFailure: always(member.DeadLetter)}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				if err := m.Client().ProduceSync(context.Background(), output(r, 9)).FirstErr(); err != nil {
					return w.save(ctx, time.Millisecond, r)
				}
				return nil
			})
		})
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 9, forwarded: 9, saved: 1, maxRepeats: 10})
	})
}
