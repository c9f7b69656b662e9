package ballot

import (
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestAdopt(t *testing.T) {
	of := func(id string, number int64) memberbytes.Verdict {
		return memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: number, Leader: id}}
	}
	yields := func(v memberbytes.Verdict) memberbytes.Verdict { v.Yields = true; return v }
	free := Candidate{ID: "me", Standing: true}
	unwilling := Candidate{ID: "me"}
	holds := Candidate{ID: "me", Standing: true, last: of("me", 5).Ballot, answered: 5, holds: true}
	ended := Candidate{ID: "me", Standing: true, last: of("me", 5).Ballot, answered: 5}
	resigning := holds
	resigning.Standing = false
	for name, c := range map[string]struct {
		before Candidate
		v      memberbytes.Verdict
		step   Step
		holds  bool // afterwards
	}{
		"wins":                            {free, of("me", 5), Begin, true},
		"another member wins":             {free, of("you", 5), Stay, false},
		"no winner":                       {free, of("", 5), Stay, false},
		"no winner, before it has an ID":  {Candidate{Standing: true}, of("", 0), Stay, false},
		"wins without standing":           {unwilling, of("me", 5), Rejoin, false},
		"wins and must yield at once":     {free, yields(of("me", 5)), Rejoin, false},
		"keeps its term":                  {holds, of("me", 5), Stay, true},
		"must yield":                      {holds, yields(of("me", 5)), Yield, true},
		"resigns":                         {resigning, of("me", 5), Yield, true},
		"its term goes to another member": {holds, of("you", 6), End, true},
		"its term has no holder":          {holds, of("", 5), End, true},
		"wins a second term":              {holds, of("me", 6), End, true},
		"does not resume an ended term":   {ended, of("me", 5), Rejoin, false},
		"does not start an older term":    {ended, of("me", 4), Rejoin, false},
		"starts a later term":             {ended, of("me", 6), Begin, true},
	} {
		t.Run(name, func(t *testing.T) {
			me := c.before
			last := c.v.Ballot
			if c.step == End || c.v.Number < c.before.answered {
				last = c.before.last
			}
			if got := me.Adopt(c.v); got != c.step || me.holds != c.holds || me.last != last {
				t.Errorf("got step %d, holds %t, last %+v; want %d, %t, %+v", got, me.holds, me.last, c.step, c.holds, last)
			}
			if c.step == End && (!me.Release(5) || me.Adopt(c.v) == Begin) {
				t.Error("got no release or a new term after End, want a release and no term")
			}
		})
	}
}

func TestOnlyTheHeldTermIsReleased(t *testing.T) {
	me := Candidate{ID: "me", Standing: true}
	me.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 5, Leader: "me"}})
	if me.Release(4) || !me.Candidacy().Holds {
		t.Error("got a release of term 4, want term 5 still held")
	}
	if !me.Release(5) || me.Candidacy().Holds || me.Candidacy().Last.Number != 5 {
		t.Errorf("got %+v, want term 5 reported as ended", me.Candidacy())
	}
	if me.Release(5) {
		t.Error("got a second release, want one")
	}
}

// This includes a member that cannot decode its verdict.
func TestATermIsHeldUntilLeadReturns(t *testing.T) {
	me := Candidate{ID: "me", Standing: true}
	me.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 5, Leader: "me"}})
	me.ran = 5
	if got := me.AdoptUnreadable(); got != End || !me.Candidacy().Holds {
		t.Errorf("got step %d and %+v, want End with the term still held", got, me.Candidacy())
	}
	before := me.last
	if !me.Release(5) || me.AdoptUnreadable() != Stay || me.last != before || me.Candidacy().Idle {
		t.Errorf("got %+v, want the term released and not idle", me.Candidacy())
	}
}

// A term that ends during TakeoverDelay proves nothing about the one before it.
func TestATermThatNeverBeganIsReportedAsIdle(t *testing.T) {
	for _, clean := range []bool{false, true} {
		me := Candidate{ID: "me", Standing: true}
		me.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 5, Leader: "me", Clean: clean}})
		me.Release(5)
		if !me.Candidacy().Idle {
			t.Errorf("got %+v, want Idle", me.Candidacy())
		}
		v := Decide([]Voter{{"me", me.Candidacy()}, willing("you", 1, me.last)}, ruleTime)
		if v.Leader != "you" || v.Clean != clean {
			t.Errorf("got %+v, want you with Clean %t", v, clean)
		}
	}
	me := Candidate{ID: "me"} // not standing
	if me.Adopt(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 5, Leader: "me"}}) != Rejoin || !me.Candidacy().Idle {
		t.Errorf("got %+v, want Idle", me.Candidacy())
	}
}

// A group leader without a SyncGroup response cannot know whether others received its verdict.
func TestAVerdictThatMayHaveBeenDeliveredIsRemembered(t *testing.T) {
	made := memberbytes.Ballot{Number: 9, Leader: "you"}
	me := Candidate{ID: "me", Standing: true, last: memberbytes.Ballot{Number: 5, Leader: "me"}, answered: 5, decided: made}
	if got := me.Candidacy().Last; got != made {
		t.Errorf("got %+v, want %+v", got, made)
	}
	// "you" has started its term, and a stale JoinGroup represents it.
	v := Decide([]Voter{{"me", me.Candidacy()}, willing("you", 0, memberbytes.Ballot{})}, ruleTime)
	if want := (memberbytes.Ballot{Number: ruleTime.UnixMilli(), Leader: made.Leader, Clean: made.Clean}); v.Ballot != want {
		t.Errorf("got %+v, want %+v", v.Ballot, want)
	}
	me.holds = true
	if got := me.Candidacy().Last; got != me.last {
		t.Errorf("got %+v, want its own term %+v", got, me.last)
	}
}

// With clock skew, an undelivered ballot may have a higher number than the current term.
func TestAnUndeliveredBallotDoesNotOverlapTheCurrentTerm(t *testing.T) {
	forgotten := memberbytes.Ballot{Number: 7, Leader: "x"}
	leads := Candidate{ID: "y", Standing: true, last: memberbytes.Ballot{Number: 6, Leader: "y"}, answered: 6, ran: 6, holds: true}
	named := Candidate{ID: "x", Standing: true, last: leads.last}
	back := Candidate{ID: "a", Standing: true, decided: forgotten, last: memberbytes.Ballot{Number: 5, Leader: "y"}}
	rebalance := func() memberbytes.Verdict {
		return Decide([]Voter{{"a", back.Candidacy()}, {"x", named.Candidacy()}, {"y", leads.Candidacy()}}, ruleTime)
	}
	v := rebalance()
	if got := named.Adopt(v); got != Rejoin {
		t.Errorf("its winner got step %d from %+v, want Rejoin", got, v)
	}
	back.Adopt(v)
	if got := leads.Adopt(v); got != End || !leads.holds {
		t.Errorf("the leader got step %d, want End with the term still held", got)
	}
	for range 4 { // Lead has not returned
		v = rebalance()
		if back.Adopt(v) == Begin || named.Adopt(v) == Begin || leads.Adopt(v) == Begin || !leads.holds {
			t.Fatalf("got a new term from %+v, want none yet", v)
		}
	}
	leads.Release(6)
	for range 3 {
		if v = rebalance(); back.Adopt(v) == Begin || named.Adopt(v) == Begin || leads.Adopt(v) == Begin {
			break
		}
	}
	if v.Number <= 7 {
		t.Errorf("got %+v after the release, want a number above 7", v)
	}
}
