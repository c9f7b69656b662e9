package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestPeriodThatTheLogDoesNotCover(t *testing.T) {
	a := member("a-1", 0)
	rewritten := logged(300, 33, a)
	rewritten.Record.Entered = at(-900)
	serverSide := a
	serverSide.Classic = new(false)
	truncated := checked(CheckHistory, CheckInconclusive)
	for name, test := range map[string]struct {
		log        []Observation
		seenFrom   float64
		rebalances int
		confidence Sureness
		unseenTo   float64 // 0 if the whole period is known
	}{
		"a new group":                   {log: []Observation{logged(300, 1, a)}, confidence: Certain},
		"a new KIP-848 group":           {log: []Observation{logged(300, 2, serverSide)}, confidence: Certain},
		"an old generation":             {log: []Observation{logged(-900, 33, a)}, confidence: Certain},
		"one generation survives":       {log: []Observation{logged(300, 33, a)}, rebalances: 1, confidence: Possible, unseenTo: 300},
		"its leader gave a reason":      {log: []Observation{announced(logged(300, 33, a), "forced: x")}, rebalances: 1, confidence: Likely, unseenTo: 300},
		"its leader knew no reason":     {log: []Observation{announced(logged(300, 33, a), "unknown")}, rebalances: 1, confidence: Possible, unseenTo: 300},
		"a static member rewrote it":    {log: []Observation{rewritten}, confidence: Likely, unseenTo: 300},
		"only recent commits were read": {log: append(commits(400, 600, 50, 0), truncated), seenFrom: 400, confidence: Likely, unseenTo: 400},
	} {
		seen := append(test.log, polled(595, "Stable", a), polled(600, "Stable", a))
		period := Period{Span: Span{at(0), at(600)}, Seen: []Span{{at(test.seenFrom), at(600)}}}
		d := Replay("g", seen, Limits{}, period)
		if v := d.Verdicts[0]; v.Cause != Fine || v.Sure != test.confidence || d.Rebalances != test.rebalances {
			t.Errorf("%s: got %d rebalances and %+v, want %d and fine (%s)", name, d.Rebalances, v, test.rebalances, test.confidence)
		}
		if len(d.Accounts) != test.rebalances || len(d.Timeline.Rebalances) != test.rebalances {
			t.Errorf("%s: got the accounts %v and the timeline %v, want %d rebalances in each", name, d.Accounts, d.Timeline.Rebalances, test.rebalances)
		}
		unknown := fmt.Sprint(d.Unknown)
		want := fmt.Sprintf("any rebalances from %s to %s:", at(0).Format(time.RFC3339), at(test.unseenTo).Format(time.RFC3339))
		switch {
		case strings.Contains(unknown, "has no record"):
			t.Errorf("%s: got %s, want no claim that the log lacks the group", name, unknown)
		case test.unseenTo == 0 && strings.Contains(unknown, "any rebalances"):
			t.Errorf("%s: got %s, want no unknown period", name, unknown)
		case test.unseenTo > 0 && !strings.Contains(unknown, want):
			t.Errorf("%s: got %s, want %q", name, unknown, want)
		}
	}
}

func TestPeriodEndsWithAnEmptyGroup(t *testing.T) {
	seen := []Observation{logged(300, 33), polled(595, "Empty"), polled(600, "Empty")}
	d := DiagnosePeriod("g", seen, Limits{}, Period{Span: Span{at(0), at(600)}})
	if d.Verdicts[0].Cause != Empty || d.Rebalances != 1 {
		t.Errorf("got %d rebalances and %+v, want 1 and an empty group", d.Rebalances, d.Verdicts)
	}
}

func TestPeriodWithoutPollsUsesTheLastRecord(t *testing.T) {
	hour := Period{Span: Span{at(0), at(3600)}, Seen: []Span{{at(0), at(3600)}}}
	for want, last := range map[string]Observation{
		"The group did not rebalance in 1h": logged(-90000, 5, member("a-1", 0)),
		"The group has no members.":         logged(-90000, 5),
	} {
		if got := DiagnosePeriod("g", []Observation{last}, Limits{}, hour).Verdicts[0].Says; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPeriodWithAGapSaysThatRebalancesAreMissing(t *testing.T) {
	a, b := member("a-1", 0), member("b-1", 1)
	seen := []Observation{logged(-10, 1, a), logged(590, 34, a, b), polled(595, "Stable", a, b), polled(600, "Stable", a, b)}
	period := Period{Span: Span{at(0), at(600)}, Seen: []Span{{at(0), at(600)}}}
	if got := DiagnosePeriod("g", seen, Limits{}, period).Verdicts[0].Says; !strings.Contains(got, "may be missing") {
		t.Errorf("got %q, want it to say that rebalances may be missing", got)
	}
}

func TestPeriodThatHidesADepartureStillRanksUnownedPartitionsFirst(t *testing.T) {
	b := member("b-1", 1)
	unowned := checked(CheckOwners, CheckFailed, 0)
	unowned.Check.Sure = Possible
	backlog := waiting(func(b *Backlog) {
		b.Owner = nil
		b.Stalled = false
	})
	period := Period{Span: Span{at(0), at(600)}, Seen: []Span{{at(0), at(600)}}}
	for _, survivorAt := range []float64{540, 60} {
		seen := []Observation{logged(survivorAt, 9, b), polled(595, "Stable", b), polled(600, "Stable", b), unowned, backlog}
		verdicts := DiagnosePeriod("g", seen, Limits{}, period).Verdicts
		if verdicts[0].Cause != UnownedPartitions || verdicts[0].Sure != Likely {
			t.Errorf("with a generation at %v s: got %+v, want unowned partitions (likely) first", survivorAt, verdicts)
		}
	}
}
