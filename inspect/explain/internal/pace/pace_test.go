package pace

import (
	"slices"
	"testing"
	"time"
)

type curve func(second int64) (offset int64)

func at(second int64) time.Time { return time.Unix(1e9+second, 0) }

func linear(rate int64) curve { return func(s int64) int64 { return rate * s } }

// observe returns a partition that commits at an interval, and is polled from second 595 to 600.
func observe(every int64, end, committed curve) Partition {
	p := Partition{Gap: time.Duration(every) * time.Second, StallAfter: 5 * time.Minute}
	for s := int64(0); s <= 600; s++ {
		if s >= 595 {
			p.Ends = append(p.Ends, Point{at(s), end(s)})
		} else {
			p.EarlierEnds = append(p.EarlierEnds, Point{at(s), end(s)})
		}
		if s%every != 0 {
			continue
		}
		if committed(s) != p.Committed {
			p.Waited = at(600).Sub(at(s))
		}
		p.Committed = committed(s)
		p.Commits = append(p.Commits, Point{at(s), p.Committed})
	}
	return p
}

func TestMeasureDoesNotDependOnTheCommitInterval(t *testing.T) {
	for want, committed := range map[State]curve{
		Current:    linear(100),
		Behind:     linear(50),
		Delayed:    func(s int64) int64 { return 100 * max(s-90, 0) },
		CatchingUp: func(s int64) int64 { return 130 * max(s-200, 0) },
		Stalled:    func(s int64) int64 { return 100 * min(s, 100) },
	} {
		for every := int64(1); every <= 120; every++ {
			if got := Measure(observe(every, linear(100), committed)).State; got != want {
				t.Errorf("with a commit every %d s: got %s, want %s", every, got, want)
			}
		}
	}
}

func TestMeasureTellsBurstsFromGrowth(t *testing.T) {
	for phase := range int64(100) {
		// 4,000 records arrive in the first 40 of every 100 seconds.
		bursts := func(rate int64) curve {
			return func(s int64) int64 { return (s+phase)/100*4000 + min((s+phase)%100*rate, 4000) }
		}
		if got := Measure(observe(5, bursts(100), bursts(50))).State; got == Behind {
			t.Errorf("phase %d, at 125%% of the traffic: got %s, want another state", phase, got)
		}
		if got := Measure(observe(5, bursts(100), linear(20))).State; got != Behind {
			t.Errorf("phase %d, at 50%% of the traffic: got %s, want %s", phase, got, Behind)
		}
	}
}

func TestMeasureWithoutTimestamps(t *testing.T) {
	p := observe(30, linear(100), linear(50))
	p.EarlierEnds = nil
	if got := Measure(p); got.State != Behind || got.Growth.IsConfirmed {
		t.Errorf("got %+v, want unconfirmed growth", got)
	}
	p.Commits = nil
	if got := Measure(p); got.State != Unknown || got.Handled != nil {
		t.Errorf("without commits: got %+v, want neither a state nor a handled rate", got)
	}
}

func TestMeasureFindsGrowthInUnevenSamples(t *testing.T) {
	// The log end is known for every commit of the last minute, but for few before it.
	p := observe(1, linear(100), linear(50))
	p.EarlierEnds = slices.DeleteFunc(p.EarlierEnds, func(end Point) bool {
		return end.At.Before(at(540)) && end.At.Second() != 0
	})
	if got := Measure(p).State; got != Behind {
		t.Errorf("got %s, want %s", got, Behind)
	}
}

func TestMeasureFindsASlowdownWithoutTimestamps(t *testing.T) {
	halved := func(rate, second int64) curve {
		return func(s int64) int64 { return rate * (s + min(s, second)) / 2 }
	}
	for _, test := range []struct {
		name           string
		end, committed curve
		want           bool
	}{
		{"too few arrivals for a precise rate", linear(2), halved(2, 400), true},
		{"a steady delay", func(s int64) int64 { return 2 * (s + 90) }, linear(2), false},
		{"the traffic fell too", func(s int64) int64 { return 2000 + halved(20, 300)(s) }, halved(20, 400), false},
	} {
		p := observe(5, test.end, test.committed)
		p.EarlierEnds = nil
		if got := Measure(p).State; (got == Behind) != test.want {
			t.Errorf("%s: got %s, want behind to be %t", test.name, got, test.want)
		}
	}
}

func TestMeasureNeedsCommitsAndArrivalsForAbandoned(t *testing.T) {
	untilExit := func(s int64) int64 { return min(s, 100) }
	for _, test := range []struct {
		name    string
		end     curve
		commits int
		want    State
	}{
		{"records arrive", linear(1), 21, Abandoned},
		{"the producer stopped too", untilExit, 21, Unknown},
		{"it was dropped long ago", linear(1), 0, Unknown},
		{"it was only reset", linear(1), 1, Unknown},
	} {
		p := observe(5, test.end, untilExit)
		p.Unsubscribed, p.Commits = true, p.Commits[:test.commits]
		if got := Measure(p).State; got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func TestUsualGap(t *testing.T) {
	for _, test := range []struct {
		name    string
		end     curve
		commits []int64
		want    time.Duration
	}{
		{"a timer and rebalances", linear(10), []int64{0, 80, 160, 161, 163, 170}, 80 * time.Second},
		{"one outage", linear(10), []int64{0, 5, 10, 140}, 5 * time.Second},
		{"a quiet topic", func(s int64) int64 { return s / 100 }, []int64{101, 201, 301}, 4 * time.Second},
		{"one commit", linear(10), []int64{5}, 0},
	} {
		p := observe(1, test.end, test.end)
		p.Commits = nil
		for _, s := range test.commits {
			p.Commits = append(p.Commits, Point{at(s), test.end(s)})
		}
		if got, _ := p.UsualGap(); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func TestTurnsAreJudgedTogether(t *testing.T) {
	// One member handles 100 of 200 records per second, and changes the partition every 100 seconds.
	first := observe(20, linear(100), func(s int64) int64 { return 100 * (s/200*100 + min(s%200, 100)) })
	second := observe(20, linear(100), func(s int64) int64 { return 100 * (s/200*100 + max(s%200-100, 0)) })
	stuck := observe(20, linear(100), func(s int64) int64 { return 100 * min(s, 500) })
	rewound := func(rate int64) Partition {
		return observe(20, linear(100), func(s int64) int64 {
			if s < 500 {
				return 100 * s
			}
			return rate * (s - 500)
		})
	}
	for _, test := range []struct {
		name          string
		paused, other Partition
		want          State
	}{
		{"a slow member", first, second, Behind},
		{"it has never paused before", stuck, second, Stalled},
		{"a replay has not reached it yet", rewound(0), rewound(300), Unknown},
		{"a replay does not start", rewound(0), rewound(0), Stalled},
	} {
		test.paused.StallAfter, test.other.StallAfter = time.Minute, time.Minute
		if got := MeasureTogether([]Partition{test.paused, test.other})[0].State; got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func TestTurnsExcuseAWaitOnlyWhileTheBacklogShrinks(t *testing.T) {
	from := func(second, rate int64) curve {
		return func(s int64) int64 { return min(rate*max(s-second, 0), 100*s) }
	}
	// The owner is idle until a burst arrives at second 550.
	burst := func(s int64) int64 { return 100*s + 50_000*(s/550) }
	afterBurst := func(s int64) int64 { return 100*s + 500*max(s-550, 0) }
	for _, test := range []struct {
		name  string
		other Partition
		want  State
	}{
		{"the first turn", observe(5, linear(100), from(480, 300)), CatchingUp},
		{"the owner is too slow for both", observe(5, linear(100), from(480, 150)), Stalled},
		{"the owner has caught up", observe(5, linear(100), from(480, 1000)), Stalled},
		{"the owner has stopped too", observe(5, linear(100), func(s int64) int64 { return from(480, 300)(min(s, 560)) }), Stalled},
		{"the owner was idle during the wait", observe(5, burst, afterBurst), Stalled},
	} {
		waiting := observe(5, linear(100), linear(0))
		waiting.Waited = 10 * time.Minute
		got := MeasureTogether([]Partition{waiting, test.other})[0]
		if got.State != test.want || got.AwaitsTurn != (test.want == CatchingUp) {
			t.Errorf("%s: got %+v, want %s", test.name, got, test.want)
		}
	}
}

func TestTurnsEndWhenTheOwnerHangs(t *testing.T) {
	backlogged := func(s int64) int64 { return 100_000 + 100*s }
	hung := observe(5, backlogged, func(s int64) int64 { return 300 * min(s, 240) })
	quiet := observe(5, func(s int64) int64 { return s / 594 }, linear(0))
	quiet.Waited = 6 * time.Second // its first record has just arrived
	if got := MeasureTogether([]Partition{hung, quiet})[0]; got.State != Stalled {
		t.Errorf("after %v without any progress: got %s, want %s", hung.Waited, got.State, Stalled)
	}
}

func TestMeasureSeesNoRewindInARecreatedTopic(t *testing.T) {
	p := observe(5, linear(100), linear(50))
	p.Commits = slices.Insert(p.Commits, 0, Point{at(-10), 1_000_000})
	if got := Measure(p); got.State != Behind || got.Rewind != nil {
		t.Errorf("got %s and the rewind %+v, want %s and none", got.State, got.Rewind, Behind)
	}
}
