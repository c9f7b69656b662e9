package consume

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/start"
)

func TestALateStartOffsetDoesNotSkipPolledRecords(t *testing.T) {
	for _, polled := range []bool{false, true} {
		p := &partition{offsets: newOffsetTracker()}
		first := &startQuery{partition: p, committed: unknownOffset}
		first.register()
		want := int64(9)
		if polled {
			want = 5
			p.offsets.position, p.offsets.unresolved = kgo.EpochOffset{Epoch: -1, Offset: want}, nil
		}
		late := &startQuery{partition: p, committed: unknownOffset, repeats: first}
		late.apply(start.Result{Outcome: start.Resolved, Offset: kgo.EpochOffset{Epoch: -1, Offset: 9}, End: 9}, false)
		if p.offsets.position.Offset != want {
			t.Errorf("polled %t: the position is %d, want %d", polled, p.offsets.position.Offset, want)
		}
	}
}

// A logOf resolves offsets in a fixed log, and counts the requests.
type logOf struct {
	Resolver
	kgox.Log
	resets   bool
	requests int
}

func (l *logOf) Resolve(_ context.Context, offsets map[topicPartition]kgo.Offset) map[topicPartition]start.Result {
	l.requests++
	results := make(map[topicPartition]start.Result)
	for tp, offset := range offsets {
		result := start.Result{Outcome: start.Confirmed, Offset: offset.EpochOffset(), End: l.End}
		if n := result.Offset.Offset; n < l.Start || n > l.End {
			if result = (start.Result{Gap: new(start.GapTo(l.Log, n))}); l.resets {
				result.Outcome, result.Offset, result.End = start.Resolved, at(l.Start), l.End
			}
		}
		results[tp] = result
	}
	return results
}

// The log has the offsets from 20 to 40.
func TestTheOffsetOfStartIsValidatedInsteadOfTheCommit(t *testing.T) {
	for name, c := range map[string]struct {
		committed, stored int64
		metadata          string
		gapAt, continues  int64 // -1 without a gap
		requests          int
	}{
		"equal":                    {25, 25, "", -1, 25, 0},
		"ahead of the commit":      {25, 40, "", -1, 40, 0},
		"rewound":                  {25, 20, "", -1, 20, 1},
		"deleted":                  {25, 10, "", 10, 20, 1},
		"past the end":             {25, 41, "", 40, 20, 1},
		"only the commit deleted":  {10, 22, "", -1, 22, 1},
		"both deleted":             {10, 12, "", 12, 20, 1},
		"no stored offset":         {10, -1, "", 10, 20, 0},
		"deleted markers":          {20, 18, " groupkit.markers=18-20", -1, 20, 0},
		"a record before markers":  {20, 17, " groupkit.markers=18-20", 17, 20, 1},
		"markers before the reset": {25, 18, " groupkit.markers=18-20", 18, 20, 1},
	} {
		for _, stop := range []bool{false, true} {
			withConsumer(t, Options{StopOnOutOfRange: stop}, func(t *testing.T, f *fixture) {
				log, p := &logOf{Log: kgox.Log{Start: 20, End: 40}, resets: !stop}, f.assign(1, 0)
				f.cfg.Starts, f.Consumer.run = log, &Run{open: func(context.Context, topicPartition) (PartitionHandler, error) { return nil, nil }}
				p.offsets.setMetadata(c.metadata)
				f.starts.resolve(t.Context(), []*startQuery{{partition: p, offset: kgo.NewOffset().At(c.committed), committed: at(c.committed)}})
				if got := p.Offsets().Committed.Offset; got != c.committed {
					t.Errorf("%s, stop %t: got committed offset %d for the fencing token, want %d", name, stop, got, c.committed)
				}
				f.starts.startFrom(t.Context(), p, c.stored)
				f.starts.emitHeldGap(p)

				gaps, stops := f.eventsOf(events.OutOfRange), stop && c.gapAt >= 0
				if c.gapAt < 0 && len(gaps) > 0 || c.gapAt >= 0 && (len(gaps) != 1 || gaps[0].Offset != c.gapAt) || (p.isOutOfRange() != nil) != stops {
					t.Errorf("%s, stop %t: got events %v and error %v, want a gap at %d", name, stop, gaps, p.isOutOfRange(), c.gapAt)
				}
				want := c.continues
				if stops { // the commit stays
					if want = c.committed; want < log.Start {
						want = -1
					}
				}
				if got := p.Offsets().Position.Offset; got != want || log.requests-1 > c.requests {
					t.Errorf("%s, stop %t: got position %d after %d requests, want %d after at most %d", name, stop, got, log.requests-1, want, c.requests)
				}
			})
		}
	}
}

func TestARevocationDuringStartDoesNotStopAtTheOverriddenCommit(t *testing.T) {
	withConsumer(t, Options{StopOnOutOfRange: true}, func(t *testing.T, f *fixture) {
		p := f.assign(1, 0)
		f.cfg.Starts = &logOf{Log: kgox.Log{Start: 20, End: 40}}
		f.starts.resolve(t.Context(), []*startQuery{{partition: p, offset: kgo.NewOffset().At(10), committed: at(10)}})
		p.setPhase(draining, nil)
		f.starts.startFrom(t.Context(), p, 22)
		if err, position := p.isOutOfRange(), p.Offsets().Position.Offset; err != nil || position >= 0 {
			t.Errorf("got the error %v and position %d, want no error and nothing to commit", err, position)
		}
	})
}

func TestThePassedRangeBeginsAfterTheLastRecord(t *testing.T) {
	withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
		want := func(from, to int64) {
			t.Helper()
			if got := f.p.Offsets().Passed; got != (memberbytes.Passed{From: from, To: to}) {
				t.Errorf("got %+v, want %d to %d", got, from, to)
			}
		}
		f.p.passLocked(at(3))
		f.p.handled(1)
		want(1, 1)
		f.p.handled(1)
		want(2, 3)
		f.p.passLocked(at(7))
		want(2, 7)
		f.p.moveTo(20)
		f.p.passLocked(at(21))
		want(20, 21)
	})
}
