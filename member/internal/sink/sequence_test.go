package sink

import (
	"context"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

type endedAck struct{ liveAck }

func (endedAck) Context() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestSequenceAgreesWithASlice(t *testing.T) {
	signals := []chan struct{}{make(chan struct{}), make(chan struct{})}
	close(signals[0])
	for r := range randomtest.Cases(t, 200) {
		var s sequence[*part]
		var want []*part
		for range 100 {
			p := &part{ack: liveAck{}}
			p.source = kgox.TP("in", r.Int32N(3))
			p.draining = signals[r.IntN(2)]
			switch step := r.IntN(7); {
			case step < 2 || len(want) == 0:
				s.pushBack(p)
				want = append(want, p)
			case step == 2:
				s.pushFront(p)
				want = slices.Insert(want, 0, p)
			case step == 3:
				want[r.IntN(len(want))].ack = endedAck{}
			case step == 4:
				i := r.IntN(len(want))
				l := s.all.first
				for range i {
					l = l.next
				}
				s.remove(l.entry)
				want = slices.Delete(want, i, i+1)
			case step == 5:
				checkWatched(t, s.watched(), want)
			default:
				if e := s.oldest(partitionSet{p.source: true}); e != nil {
					s.remove(e)
				}
				i := slices.IndexFunc(want, func(other *part) bool { return other.source != p.source && !other.hasEnded() })
				if i >= 0 {
					want = slices.Delete(want, i, i+1)
				}
			}
			if got := s.items(); !slices.Equal(got, want) || s.len != len(want) {
				t.Fatalf("got %v with a length of %d, want %v", got, s.len, want)
			}
		}
	}
}

func checkWatched(t *testing.T, got, all []*part) {
	t.Helper()
	got = slices.DeleteFunc(got, (*part).hasEnded)
	seen := make(map[stream]bool)
	var want []*part
	for _, p := range all {
		matters := !seen[p.stream] || xsync.Closed(p.draining)
		if matters && !p.hasEnded() {
			seen[p.stream] = true
			want = append(want, p)
		}
	}
	isMissing := func(p *part) bool { return !slices.Contains(got, p) }
	if len(got) != len(want) || slices.ContainsFunc(want, isMissing) {
		t.Fatalf("got the watched parts %v, want %v in any order", got, want)
	}
}
