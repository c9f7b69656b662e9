package ballot

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

var ruleTime = time.UnixMilli(1_000_000)

// willing returns a standing voter that has seen the given ballot.
func willing(id string, priority int32, last memberbytes.Ballot) Voter {
	return Voter{id, memberbytes.Candidacy{Candidate: true, TakesOver: true, Priority: priority, Last: last}}
}

func holding(v Voter) Voter   { v.Holds = true; return v }
func unwilling(v Voter) Voter { v.Candidate = false; return v }
func patient(v Voter) Voter   { v.TakesOver = false; return v }

func TestDecide(t *testing.T) {
	now := ruleTime.UnixMilli()
	none := memberbytes.Ballot{}
	of := func(id string) memberbytes.Ballot { return memberbytes.Ballot{Number: 7, Leader: id} }
	for name, c := range map[string]struct {
		members []Voter
		want    memberbytes.Ballot
		yields  bool
	}{
		"no members":                               {nil, none, false},
		"single candidate":                         {[]Voter{willing("a", 0, none)}, memberbytes.Ballot{Number: now, Leader: "a"}, false},
		"no candidate":                             {[]Voter{unwilling(willing("a", 0, none))}, none, false},
		"the highest priority":                     {[]Voter{willing("a", 1, none), willing("b", 3, none), willing("c", 2, none)}, memberbytes.Ballot{Number: now, Leader: "b"}, false},
		"negative priorities":                      {[]Voter{willing("a", -5, none), willing("b", -4, none)}, memberbytes.Ballot{Number: now, Leader: "b"}, false},
		"tie: lowest ID":                           {[]Voter{willing("c", 0, none), willing("b", 0, none)}, memberbytes.Ballot{Number: now, Leader: "b"}, false},
		"tie: not the previous leader":             {[]Voter{willing("a", 0, of("a")), willing("c", 0, none), willing("b", 0, none)}, memberbytes.Ballot{Number: now, Leader: "b", Clean: true}, false},
		"previous leader has the highest priority": {[]Voter{willing("a", 1, of("a")), willing("b", 0, none)}, memberbytes.Ballot{Number: now, Leader: "a", Clean: true}, false},
		"holder stays":                             {[]Voter{willing("a", 0, of("b")), holding(willing("b", 0, of("b")))}, of("b"), false},
		"new member changes nothing":               {[]Voter{willing("a", 0, none), holding(willing("b", 0, of("b")))}, of("b"), false},
		"takeover: holder must yield":              {[]Voter{willing("a", 1, none), holding(willing("b", 0, of("b")))}, of("b"), true},
		"takeover: holder has yielded":             {[]Voter{willing("a", 1, of("b")), willing("b", 0, of("b"))}, memberbytes.Ballot{Number: now, Leader: "a", Clean: true}, false},
		"no takeover without TakesOver":            {[]Voter{patient(willing("a", 1, none)), holding(willing("b", 0, of("b")))}, of("b"), false},
		"no takeover by an observer":               {[]Voter{unwilling(willing("a", 1, none)), holding(willing("b", 0, of("b")))}, of("b"), false},
		"resigning holder must yield":              {[]Voter{willing("a", 0, of("b")), holding(unwilling(willing("b", 0, of("b"))))}, of("b"), true},
		"resigned member is not elected":           {[]Voter{willing("a", 0, of("b")), unwilling(willing("b", 9, of("b")))}, memberbytes.Ballot{Number: now, Leader: "a", Clean: true}, false},
		"departed holder is replaced":              {[]Voter{willing("a", 0, of("b"))}, memberbytes.Ballot{Number: now, Leader: "a"}, false},
		"winner missed its verdict":                {[]Voter{willing("a", 0, of("b")), willing("b", 0, none)}, memberbytes.Ballot{Number: now, Leader: "b"}, false},
		"winner missed its verdict and resigns":    {[]Voter{willing("a", 0, of("b")), unwilling(willing("b", 0, none))}, of("b"), true},
		"end of an older term proves nothing":      {[]Voter{willing("a", 0, of("b")), willing("b", 0, memberbytes.Ballot{Number: 6, Leader: "b"})}, memberbytes.Ballot{Number: now, Leader: "b"}, false},
		"term becomes vacant":                      {[]Voter{unwilling(willing("b", 0, of("b")))}, memberbytes.Ballot{Number: 7, Clean: true}, false},
		"vacant term is filled":                    {[]Voter{willing("a", 0, memberbytes.Ballot{Number: 7, Clean: true})}, memberbytes.Ballot{Number: now, Leader: "a", Clean: true}, false},
		"numbers increase despite clock skew":      {[]Voter{willing("a", 0, memberbytes.Ballot{Number: now + 50, Leader: "x"})}, memberbytes.Ballot{Number: now + 51, Leader: "a"}, false},
		"implausible number is ignored":            {[]Voter{willing("a", 0, of("b")), holding(willing("b", 0, of("b"))), unwilling(willing("h", 0, memberbytes.Ballot{Number: 1 << 62, Leader: "h"}))}, of("b"), false},
		"two possible holders":                     {[]Voter{holding(willing("a", 0, memberbytes.Ballot{Number: 6, Leader: "a"})), willing("b", 0, none), willing("c", 0, of("b"))}, of("b"), true},
		"holder stays despite a newer ballot":      {[]Voter{unwilling(willing("h", 0, memberbytes.Ballot{Number: 99, Leader: "h"})), holding(willing("b", 0, of("b")))}, of("b"), false},
	} {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 2))
			for range 20 { // the order of members does not matter
				r.Shuffle(len(c.members), func(i, j int) { c.members[i], c.members[j] = c.members[j], c.members[i] })
				got := Decide(c.members, ruleTime)
				if got.Ballot != c.want || got.Yields != c.yields {
					t.Errorf("got %+v, want %+v, yields %t, of %+v", got, c.want, c.yields, c.members)
				}
			}
		})
	}
}

func TestTheVerdictCarriesTheLeadersPayload(t *testing.T) {
	a, b := willing("a", 1, memberbytes.Ballot{}), willing("b", 2, memberbytes.Ballot{})
	a.Payload, b.Payload = []byte("at a"), []byte("at b")
	if v := Decide([]Voter{a, b}, ruleTime); v.Leader != "b" || string(v.Payload) != "at b" || v.Priority != 2 {
		t.Errorf("got %+v, want b with its payload and priority", v)
	}
	a.Last, b.Last, b.Holds, b.Payload = memberbytes.Ballot{Number: 5, Leader: "b"}, memberbytes.Ballot{Number: 5, Leader: "b"}, true, []byte("moved")
	if v := Decide([]Voter{a, b}, ruleTime); string(v.Payload) != "moved" {
		t.Errorf("got %+v, want the new payload", v)
	}
}

func FuzzCandidacyAndVerdict(f *testing.F) {
	f.Add(willing("a", 3, memberbytes.Ballot{Number: 5, Leader: "a", Clean: true}).Encode(), true)
	f.Add(memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 5, Leader: "b"}, Yields: true, Payload: []byte("x")}.Encode(), false)
	f.Add([]byte{1, 2, 3}, true)
	f.Add([]byte(`{"last":{"number":-1}}`), true)
	f.Add([]byte(`{"last":{"number":9223372036854775807,"leader":"a"},"holds":true,"candidate":true}`), true)
	f.Fuzz(func(t *testing.T, data []byte, isCandidacy bool) {
		if !isCandidacy {
			if v, err := memberbytes.ParseVerdict(data); err == nil {
				(&Candidate{ID: v.Leader, Standing: true}).Adopt(v)
			}
			return
		}
		c, err := memberbytes.ParseCandidacy(data)
		if err != nil {
			return
		}
		// Any candidacy leads to a readable verdict with a winner.
		honest := willing("a", 0, memberbytes.Ballot{})
		v := Decide([]Voter{{"h", c}, honest}, ruleTime)
		back, err := memberbytes.ParseVerdict(v.Encode())
		if err != nil || !reflect.DeepEqual(back.Ballot, v.Ballot) {
			t.Errorf("got %+v, %v; want %+v", back, err, v)
		}
		if v.Leader != "a" && v.Leader != "h" {
			t.Errorf("got %+v, want a or h to win", v)
		}
		if len(v.Payload) > memberbytes.MaxElectionPayload || v.Number < 0 {
			t.Errorf("got %+v, want its payload and number within bounds", v)
		}
	})
}

// b wins but misses the verdict. Then c has a term that a never sees, and crashes.
func TestARepeatedWinExceedsTermsThatNoMemberRemembers(t *testing.T) {
	a, b, c := Voter{"a", memberbytes.Candidacy{}}, Voter{"b", memberbytes.Candidacy{Candidate: true}}, Voter{"c", memberbytes.Candidacy{Candidate: true, Priority: 1}}
	a.Last = Decide([]Voter{a, b}, time.UnixMilli(1000)).Ballot
	between := Decide([]Voter{b, c}, time.UnixMilli(2000))
	again := Decide([]Voter{a, b}, time.UnixMilli(3000))
	if between.Leader != "c" || again.Leader != "b" || again.Number <= between.Number {
		t.Errorf("got %+v and then %+v, want c and then b with a higher number", between.Ballot, again.Ballot)
	}
}

func TestAGroupLeaderWithAResetClockKeepsTheHolderAndTheNumbers(t *testing.T) {
	term := memberbytes.Ballot{Number: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), Leader: "b"}
	a, b, reset := willing("a", 0, term), holding(willing("b", 0, term)), time.Unix(0, 0)
	if got := Decide([]Voter{a, b}, reset).Ballot; got != term {
		t.Errorf("got %+v, want the current term %+v", got, term)
	}
	if got := Decide([]Voter{a}, reset).Number; got <= term.Number {
		t.Errorf("got the number %d for the next term, want more than %d", got, term.Number)
	}
}

// Clocks differ, so a returning member knows an earlier term with a higher number. The holder's candidacy is a
// duplicate from before its term.
func TestAHigherBallotDoesNotHideATermThatMayBeActive(t *testing.T) {
	got := Decide([]Voter{
		{"holder", memberbytes.Candidacy{Candidate: true}},
		{"witness", memberbytes.Candidacy{Last: memberbytes.Ballot{Number: 9, Leader: "holder"}}},
		{"returned", memberbytes.Candidacy{Candidate: true, Priority: 1, TakesOver: true, Last: memberbytes.Ballot{Number: 12}}},
	}, ruleTime)
	if got.Leader != "holder" || !got.Yields {
		t.Errorf("got %+v, want the holder to yield first", got)
	}
}

// The winner missed its verdict, and the leader of a later term was removed without reporting its end.
func TestAWinnerWaitsForALaterTerm(t *testing.T) {
	voters := []Voter{
		{"winner", memberbytes.Candidacy{Candidate: true}},
		{"returned", memberbytes.Candidacy{Last: memberbytes.Ballot{Number: 9, Leader: "winner", Clean: true}}},
		{"witness", memberbytes.Candidacy{Last: memberbytes.Ballot{Number: 12, Leader: "removed"}}},
	}
	if got := Decide(voters, ruleTime); got.Leader != "winner" || got.Clean {
		t.Errorf("got %+v, want the winner to wait for TakeoverDelay", got)
	}
	if got := Decide(voters[:2], ruleTime); got.Leader != "winner" || !got.Clean {
		t.Errorf("without the later term: got %+v, want the winner to lead at once", got)
	}
}
