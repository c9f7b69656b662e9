package sink_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

func TestSinkRepeatsAnUnavailableWriteInTheMiddleOfASearch(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		var sizes []int
		var times []time.Time
		s.reject = func(_ context.Context, records []*kgo.Record) error {
			sizes = append(sizes, len(records))
			times = append(times, time.Now())
			if n := len(sizes); n >= 2 && n <= 4 {
				return member.Unavailable(errDown)
			}
			if hasOffset(records, 17) {
				return member.Permanent(errDown)
			}
			return nil
		}
		s.fill(30)
		backoff := func(n int) time.Duration { return time.Duration(n) * time.Minute }
		s.start(member.Config{Attempts: 1, Backoff: backoff, OnFailure: always(member.Skip)}, member.SinkConfig{}).WaitCommitted()
		s.wantOnceInOrder(30, 17)
		if half := sizes[1]; half >= sizes[0] || !slices.Equal(sizes[1:5], []int{half, half, half, half}) {
			t.Errorf("got writes of %v records, want a batch, and then its first half four times", sizes)
		}
		if got := times[4].Sub(times[1]).Round(time.Second); got != 6*time.Minute {
			t.Errorf("got waits of %s in total, want 6m0s", got)
		}
	})
}

func TestSinkWaitsInFullAfterASkipWhateverMovesFollow(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.CreateTopic("dead", 1)
		s.reject = down
		s.fill(200)
		var decisions atomic.Int64
		skipOnce := func(context.Context, member.Failure) member.Decision {
			if decisions.Add(1) == 20 {
				return member.Skip
			}
			return member.DeadLetter
		}
		s.start(member.Config{Attempts: 1, DeadLetterTopic: "dead", OnFailure: skipOnce}, member.SinkConfig{})
		time.Sleep(time.Minute)
		if got := decisions.Load(); got < 20 || got > 29 {
			t.Errorf("got %d decisions in a minute, want 20 at once, and then one in 10 s", got)
		}
	})
}

// The full wait allows for about 70 writes in ten minutes, and a record needs two before it is skipped.
func TestSinkSkipsNoRecordEarlyBecauseItWasMovedEarly(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, restarts := range []bool{false, true} {
		withStore(t, func(t *testing.T, s *store) {
			s.reject = down
			s.fill(50)
			cfg := member.Config{RetryDelays: []time.Duration{10 * time.Second}, OnFailure: always(member.Skip)}
			m := s.start(cfg, member.SinkConfig{})
			time.Sleep(time.Minute)
			early := countEvents(m, member.EventSkipped)
			if restarts {
				_ = m.Stop()
				m = s.start(cfg, member.SinkConfig{})
			}
			time.Sleep(9 * time.Minute)
			if all := countEvents(m, member.EventSkipped); early > 0 || all > 20 {
				t.Errorf("restart %t: got %d skipped records after a minute and %d after ten, want none and at most 20", restarts, early, all)
			}
		})
	}
}

func TestSinkPassesABadRecordThatAnOutageMovedToARetryTopic(t *testing.T) {
	slowtest.SkipIfShort(t)
	withStore(t, func(t *testing.T, s *store) {
		s.CreateTopic("dead", 1)
		s.Produce("in", append([]string{"bad"}, make([]string, 300)...)...)
		began := time.Now()
		cfg := member.Config{Group: "g", Topics: []string{"in"}, RetryDelays: []time.Duration{10 * time.Second}, DeadLetterTopic: "dead", OnFailure: always(member.DeadLetter)}
		s.Start(cfg, member.Sink(member.SinkConfig{}, func(_ context.Context, records []*kgo.Record) error {
			if time.Since(began) < 40*time.Second || string(records[0].Value) == "bad" {
				return errDown
			}
			return nil
		})).WaitCommitted()
		if took, dead := time.Since(began), len(s.Records("dead")); took > 2*time.Minute || dead != 1 {
			t.Errorf("got %d dead-letter records after %s, want 1 within 2m", dead, took)
		}
	})
}

func TestSinkBacksOffInFullAfterAnEarlierMove(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.CreateTopic("dead", 1)
		s.reject = func(_ context.Context, records []*kgo.Record) error {
			if len(records) == 1 && records[0].Offset == 1 {
				return nil
			}
			return errDown
		}
		s.fill(2)
		cfg := member.Config{Attempts: 20, Backoff: func(int) time.Duration { return 0 }, DeadLetterTopic: "dead", OnFailure: always(member.DeadLetter)}
		s.start(cfg, member.SinkConfig{}).WaitCommitted()
		s.fill(10)
		time.Sleep(20 * time.Second)
		if got := len(s.Records("dead")); got != partitions {
			t.Errorf("got %d dead-letter records, want only the %d from before the outage", got, partitions)
		}
	})
}

func TestSinkTriesEachPartitionOnceWithoutAnAttempt(t *testing.T) {
	const wide = 100
	withStore(t, func(t *testing.T, s *store) {
		s.CreateTopic("wide", wide)
		var records []*kgo.Record
		for i := range int32(2 * wide) {
			records = append(records, &kgo.Record{Topic: "wide", Partition: i % wide})
		}
		s.ProduceRecords(records...)
		tried := make(map[int32]bool)
		var failed, succeeded int
		end := time.Now().Add(time.Minute)
		sink := member.Sink(member.SinkConfig{}, func(_ context.Context, records []*kgo.Record) error {
			if time.Now().After(end) {
				succeeded++
				return nil
			}
			tried[records[0].Partition] = true
			failed++
			return errDown
		})
		m := s.Start(member.Config{Group: "g", Topics: []string{"wide"}, Attempts: 1, OnFailure: always(member.Retry)}, sink)
		m.WaitCommitted()
		if attempts := countEvents(m, member.EventHandlerFailed); len(tried) != wide || attempts > 15 {
			t.Errorf("got %d tried partitions and %d attempts, want %d and at most 15", len(tried), attempts, wide)
		}
		if failed > wide+30 || succeeded > 30 {
			t.Errorf("got %d failed and %d successful writes, want at most %d and 30", failed, succeeded, wide+30)
		}
	})
}

// A retry that always came right after a successful batch would use up its attempts, and stop the member.
func TestSinkUnderARateLimitStarvesNoRetry(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		var next time.Time
		s.reject = func(context.Context, []*kgo.Record) error {
			if time.Now().Before(next) {
				return errors.New("too many requests")
			}
			next = time.Now().Add(2 * time.Second)
			return nil
		}
		s.fill(1000)
		s.start(member.Config{Attempts: 10}, member.SinkConfig{MaxRecords: 50}).WaitCommitted()
		s.wantOnceInOrder(1000, -1)
		if got := len(s.writes); got > 80 {
			t.Errorf("got %d successful writes for 60 batches, want at most 80", got)
		}
	})
}

func TestSinkTakesNoBadRecordForARateLimitAfterAnOutage(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		end := time.Now().Add(5 * time.Second)
		var firstFailure, failedAlone time.Time
		s.reject = func(_ context.Context, records []*kgo.Record) error {
			switch {
			case time.Now().Before(end):
			case !hasOffset(records, 25):
				return nil
			case firstFailure.IsZero():
				firstFailure = time.Now()
			case failedAlone.IsZero() && len(records) == 1:
				failedAlone = time.Now()
			}
			return errDown
		}
		s.fill(1)
		m := s.start(member.Config{Attempts: 100}, member.SinkConfig{})
		m.WaitCommitted()
		s.fill(30)
		time.Sleep(time.Minute)
		_ = m.Stop()
		if took := failedAlone.Sub(firstFailure); took <= 0 || took > 3*time.Second {
			t.Errorf("the search took %s, want at most 3s", took)
		}
	})
}

func TestSinkKeepsARedeliveredCallThatFailsAfterAnUnavailableWrite(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.ProduceRecords(&kgo.Record{Topic: "in"})
		// The first two failures reach the member. The last one divides the redelivered call's records.
		results := []error{errDown, errDown, member.Unavailable(errDown), errDown}
		s.reject = func(context.Context, []*kgo.Record) (err error) {
			if len(results) > 0 {
				err, results = results[0], results[1:]
			}
			return err
		}
		sink := member.Sink(member.SinkConfig{}, s.write)
		doubled := func(ctx context.Context, records []*kgo.Record) error {
			return sink(ctx, slices.Concat(records, records))
		}
		cfg := member.Config{Group: "g", Topics: []string{"in"}}
		s.StartFunc(cfg, func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, doubled) })
		time.Sleep(time.Minute)
		if committed := s.Committed("g", "in")[0]; committed != 1 {
			t.Errorf("got the commit %d after %d failed writes, want 1", committed, s.failures())
		}
	})
}
