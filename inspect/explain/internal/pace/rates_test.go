package pace

import (
	"testing"
	"time"
)

// inBursts returns a partition that gets 20 records every five seconds. Each is committed within milliseconds.
func inBursts() Partition {
	p := Partition{StallAfter: time.Minute}
	for s := int64(1); s <= 600; s++ {
		if s >= 595 {
			p.Ends = append(p.Ends, Point{at(s), p.Committed})
		}
		for i := time.Duration(1); i <= 20 && s%5 == 2; i++ {
			p.Committed++
			p.Commits = append(p.Commits, Point{at(s).Add(2 * i * time.Millisecond), p.Committed})
		}
	}
	return p
}

func TestRatesIncludeThePausesBetweenBursts(t *testing.T) {
	for name, change := range map[string]func(*Partition){
		"one burst is polled":         func(*Partition) {},
		"earlier commits are unknown": func(p *Partition) { p.Commits = p.Commits.from(at(595)) },
		"only a pause is polled": func(p *Partition) {
			p.Ends = p.Ends.from(at(598))
			p.EarlierEnds = Series{p.Commits.from(at(565))[19]}
		},
	} {
		p := inBursts()
		change(&p)
		r := Measure(p)
		for _, rate := range []*float64{r.Arriving, r.Handled} {
			if rate == nil {
				t.Errorf("%s: got no rate, want about 4/s", name)
			} else if *rate < 3.5 || *rate > 4.5 {
				t.Errorf("%s: got %.1f/s, want about 4/s", name, *rate)
			}
		}
	}
}

func TestRatesOfEvenTrafficNeedOnlyAShortPoll(t *testing.T) {
	p := observe(1, linear(100), linear(50))
	p.EarlierEnds = nil
	p.Ends = p.Ends.from(at(599))
	p.Commits = p.Commits.from(at(599))
	if r := Measure(p); r.Handled == nil || *r.Handled != 50 || *r.Arriving != 100 {
		t.Errorf("got %+v, want 100/s arriving and 50/s handled", r)
	}
}

func TestRatesOfContinuousTrafficAreRecentDuringLongPolling(t *testing.T) {
	p := Partition{StallAfter: time.Minute}
	for s := range int64(121) {
		p.Committed = 10*s + 90*max(s-80, 0)
		p.Ends = append(p.Ends, Point{at(s), p.Committed})
		p.Commits = append(p.Commits, Point{at(s), p.Committed})
	}
	if r := Measure(p); *r.Arriving != 100 || *r.Handled != 100 {
		t.Errorf("got %.0f/s arriving and %.0f/s handled, want the 100/s of the last 40 s", *r.Arriving, *r.Handled)
	}
}

func TestRatesShowThatABurstIsNotHandledYet(t *testing.T) {
	burst := func(s int64) int64 { return 1000 * (s / 597) }
	p := observe(5, burst, func(s int64) int64 { return 50 * (s / 600) })
	p.EarlierEnds = nil
	p.Commits = p.Commits.from(at(600))
	if r := Measure(p); r.Handled == nil || *r.Handled != 10 || *r.Arriving != 200 {
		t.Errorf("got %+v, want 200/s arriving and 10/s handled", r)
	}
}

func TestRatesCountTheCommitOfThePreviousBurst(t *testing.T) {
	p := Partition{
		Ends: Series{{at(0), 100}, {at(3), 100}, {at(5), 200}}, Commits: Series{{at(2), 100}},
		CommittedAtFirstPoll: new(int64(0)), Committed: 100, StallAfter: time.Minute,
	}
	if r := Measure(p); r.Handled == nil || *r.Handled != 20 {
		t.Errorf("got %+v, want 20/s handled", r)
	}
}

func TestRatesTreatFrequentBatchesAsEvenTraffic(t *testing.T) {
	p := Partition{StallAfter: time.Minute}
	for s := range int64(8) {
		p.Ends = append(p.Ends, Point{at(s), 200 * (s / 2)})
	}
	if r := Measure(p); r.State != Current || r.Handled != nil {
		t.Errorf("before the next commit: got %+v, want %s without a handled rate of its own", r, Current)
	}
}

func TestRatesCoverALongPoll(t *testing.T) {
	bursts := func(rate int64) curve {
		return func(s int64) int64 { return s/60*6000 + min(s%60*rate, 6000) }
	}
	p := observe(1, bursts(6000), bursts(150))
	p.Waited = 0 // the last burst has just arrived
	all := p.allEnds()
	p.EarlierEnds, p.Ends = all[:420], all[420:]
	if r := Measure(p); *r.Arriving != 100 || *r.Handled != 100 {
		t.Errorf("got %.0f/s arriving and %.0f/s handled, want 100/s each", *r.Arriving, *r.Handled)
	}
}
