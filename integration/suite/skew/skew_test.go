package main

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

func TestLoadsHaveTheStatedUtilizationAndNoOversizedPartition(t *testing.T) {
	for _, l := range loads {
		capacity := 8.0
		if l.slow {
			capacity = 7
		}
		for seed := range uint64(200) {
			var written time.Duration
			for partition, s := range l.streams(seed) {
				if written += time.Duration(s.due(time.Hour)) * s.cost; s.work() >= 1 {
					t.Errorf("%s, seed %d: partition %d needs %.2f members, want less than 1", l, seed, partition, s.work())
				}
			}
			if got := written.Hours() / capacity; math.Abs(got-utilization) > 0.001 {
				t.Errorf("%s, seed %d: got a utilization of %.3f, want %.3f", l, seed, got, utilization)
			}
		}
	}
}

func TestArrivalsCoverTheLastWindow(t *testing.T) {
	var a arrivals
	if got := a.add(endOffsets{at: time.Unix(0, 0)}); got != nil {
		t.Errorf("got weights %v from one sample, want none", got)
	}
	for i, want := range []float64{100, 200, 200, 200} {
		sample := endOffsets{at: time.Unix(0, 0).Add(time.Duration(i+1) * rateWindow / 2)}
		sample.offsets[3] = int64(100 * (i + 1))
		if got := a.add(sample)[3]; got != want {
			t.Errorf("sample %d: got a weight of %g, want %g", i, got, want)
		}
	}
}

func TestAResultCountsWaitingRecordsAndMoves(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1000+seconds, 0) }
	g := &group{topic: &topic{writes: ledger.NewWrites(1)}, handlings: ledger.NewHandlings(1), owners: make(map[int32]int)}
	for offset, written := range []int64{0, 1, 2, 12} {
		g.topic.writes.Note(0, int64(offset), at(written))
	}
	g.note(0, 0, 0, at(1))
	g.note(1, 0, 1, at(5))
	g.note(2, 0, 2, at(14))
	got := g.result(at(0), 10*time.Second, 30*time.Second)
	if want := (ledger.Waits{Records: 2, P99: 18 * time.Second, Longest: 18 * time.Second}); got.waits != want {
		t.Errorf("got %+v, want %+v", got.waits, want)
	}
	if want := []time.Duration{8 * time.Second, 12 * time.Second, 18 * time.Second}; !slices.Equal(got.longest, want) {
		t.Errorf("got the line %v, want %v", got.longest, want)
	}
	if got.moves != 2 || got.lateMoves != 1 {
		t.Errorf("got %d moves, %d after settling, want 2 and 1", got.moves, got.lateMoves)
	}
}

func TestTheReportComparesWithTheBestPeerAndIgnoresLuckySizes(t *testing.T) {
	p := plan{setups: []setup{{name: "ours"}, {name: "lucky", byCount: true}, {name: "behind", byCount: true}}, loads: []load{control}, featured: control, sizes: []int{7, 8, 10}}
	all := make(results)
	for name, waits := range map[string][]time.Duration{"ours": {5, 2, 1}, "lucky": {1, 60, 1}, "behind": {90, 80, 6}} {
		for i, size := range p.sizes {
			all[key{control.name, name, size}] = result{waits: ledger.Waits{P99: waits[i] * time.Second}}
		}
	}
	got := report(p, all)
	for _, want := range []string{
		"| ours | 2.0 s | 0.0 s | 30.0 | 0 | 0 |",
		"| ours | 5.0 s | 2.0 s | 1.0 s | 7 |",
		"| lucky | 1.0 s | 60.0 s | 1.0 s | 10 |",
		"| behind | 90.0 s | 80.0 s | 6.0 s | more than 10 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant it to contain %q", got, want)
		}
	}
	if all.checkControl(p) == nil {
		t.Error("got no error for a p99 wait of 80 s on the even load, want one")
	}
}
