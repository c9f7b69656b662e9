package consume

import "testing"

func TestEachReasonKeepsTheGateClosedUntilItEnds(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*gate)
		open, awaits bool
		err          error
	}{
		"new":                      {change: func(*gate) {}, open: true},
		"paused":                   {change: (*gate).pause, awaits: true},
		"all paused":               {change: func(g *gate) { g.setPausedAll(true); g.resume() }, awaits: true},
		"all resumed":              {change: func(g *gate) { g.setPausedAll(true); g.setPausedAll(false) }, open: true},
		"all resumed but this one": {change: func(g *gate) { g.pause(); g.setPausedAll(false) }, awaits: true},
		"stopped":                  {change: func(g *gate) { g.stop(errDown) }, awaits: true, err: errDown},
		"resumed":                  {change: func(g *gate) { g.pause(); g.stop(errDown); g.resume() }, open: true},
		"out of range":             {change: func(g *gate) { g.setOutOfRange(errOther); g.resume() }, err: errOther},
		"back in range":            {change: func(g *gate) { g.setOutOfRange(errOther); g.setOutOfRange(nil) }, open: true},
		"one of two is evicted":    {change: func(g *gate) { g.evict(); g.evict(); g.evictedReturned(); g.resume() }},
		"the evicted call is over": {change: func(g *gate) { g.evict(); g.evictedReturned() }, open: true},
	} {
		var g gate
		if c.change(&g); g.isOpen() != c.open || g.awaitsResume() != c.awaits || g.err() != c.err {
			t.Errorf("%s: got open %t, awaiting Resume %t and %v; want %t, %t and %v", name, g.isOpen(), g.awaitsResume(), g.err(), c.open, c.awaits, c.err)
		}
	}
}

func TestTheGateSaysWhenAPartitionRecovers(t *testing.T) {
	var g gate
	g.evict()
	g.evict()
	if first, second := g.evictedReturned(), g.evictedReturned(); first || !second {
		t.Errorf("got last %t and %t for two evicted calls, want false and true", first, second)
	}
	g.stop(errDown)
	if first, second := g.resume(), g.resume(); !first || second {
		t.Errorf("got stopped %t and %t from two resumes, want true and false", first, second)
	}
}
