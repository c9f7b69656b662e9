package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// production has the settings of the production checklist and its tuning that affect readiness.
var production = member.Config{StallTimeout: 5 * time.Minute, OnFailure: member.DeadLetterPermanent}

func TestReadinessNeedsNeitherRecordsNorPartitions(t *testing.T) {
	run(t, 1, func(w *world) {
		first := w.start(production, w.saveEach(time.Millisecond))
		second := w.start(production, w.saveEach(time.Millisecond))
		time.Sleep(10 * time.Second)
		w.wantReady(first)
		w.wantReady(second)
	})
}

func TestReadinessWaitsForASuccessIfTheFirstRecordFails(t *testing.T) {
	run(t, 1, func(w *world) {
		m := w.start(production, w.saveEach(time.Millisecond, 0))
		w.produce(1)
		time.Sleep(90 * time.Second)
		w.wantUnready(m, member.HealthStarting)
		w.wantError(m.Health().Err, errInvalid)

		w.produce(1)
		time.Sleep(time.Second)
		w.wantReady(m)
	})
}

func TestReadinessSurvivesADeadLetterAfterASuccess(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(2)
		m := w.start(production, w.saveEach(time.Millisecond, 1))
		time.Sleep(3 * time.Second)
		w.want(outcome{committed: 2, saved: 1, dead: []int{1}})
		w.wantReady(m)
	})
}

func TestReadinessEndsAfterStallTimeoutAndReturnsWithProgress(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		down := outage(time.Minute)
		cfg := member.Config{StallTimeout: 30 * time.Second, OnFailure: member.DeadLetterPermanent}
		m := w.start(cfg, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r) == 5 && down() {
				return errDown
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		time.Sleep(25 * time.Second)
		w.wantReady(m)
		time.Sleep(20 * time.Second)
		w.wantUnready(m, member.HealthStalled)
		w.wantAllSavedAfter(30 * time.Second)
		w.wantReady(m)
	})
}

func TestReadinessSurvivesALongCallThatReportsProgress(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(30)
		m := w.start(member.Config{StallTimeout: 5 * time.Second, OnStall: member.StallLeave}, w.saveInLoop(time.Second))
		time.Sleep(20 * time.Second)
		w.wantReady(m)
		w.wantAllSavedAfter(12 * time.Second)
	})
}

func TestReadinessEndsWhileACallHangs(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		m := w.start(member.Config{StallTimeout: 5 * time.Second}, w.saveEach(20*time.Second))
		time.Sleep(10 * time.Second)
		w.wantUnready(m, member.HealthStalled)
		w.wantAllSavedAfter(12 * time.Second)
		w.wantReady(m)
	})
}

func TestReadinessEndsWhileKafkaIsUnreachable(t *testing.T) {
	run(t, 1, func(w *world) {
		m := w.start(production, w.saveEach(time.Millisecond))
		time.Sleep(5 * time.Second)
		w.kafka.Hang()
		time.Sleep(43 * time.Second) // past the lease, within the session timeout
		w.wantUnready(m, member.HealthFenced)

		w.kafka.Recover()
		w.produce(10)
		w.wantAllSavedAfter(90 * time.Second)
		w.wantReady(m)
	})
}
