package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	old "github.com/groupkit/release/member"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member"
)

// Candidates of both versions, with and without Lead, come and go at equal priority. Terms never overlap, and a leader
// is displaced only by a candidate that brings Lead.
func TestTogetherInElections(t *testing.T) {
	takeovers := 0
	for random := range randomtest.Cases(t, 4) {
		simulate(t, Setup{Seed: random.Uint64(), Last: 200}, func(t *T, c *Cluster) {
			e := &mixedElection{t: t, c: c, random: random}
			for range 30 {
				before, terms := e.leader(), e.terms.Load()
				e.change()
				time.Sleep(30 * time.Second)
				takeovers += e.check(before, e.terms.Load()-terms)
			}
		})
	}
	randomtest.Showed(t, "a takeover", takeovers, 1)
}

// A mixedElection is the election "e".
type mixedElection struct {
	t      *T
	c      *Cluster
	random *rand.Rand

	candidates []*mixedCandidate
	started    int
	terms      atomic.Int32                   // that have begun
	counter    atomic.Pointer[mixedCandidate] // the group leader, which computed the last result
}

type mixedCandidate struct {
	versionProcess
	host              *Host
	released, hasLead bool
	endTerm           context.CancelFunc
}

func (e *mixedElection) change() {
	if len(e.candidates) < 2 || len(e.candidates) < 5 && e.random.IntN(2) == 0 {
		e.start(e.random.IntN(3) == 0, e.random.IntN(3) == 0)
		return
	}
	i := e.random.IntN(len(e.candidates))
	p := e.candidates[i]
	e.candidates = slices.Delete(e.candidates, i, i+1)
	if e.random.IntN(3) == 0 {
		p.host.Kill()
	}
	p.host.closed(p.close)
}

func (e *mixedElection) start(released, hasLead bool) {
	e.started++
	h := e.c.Host(fmt.Sprintf("%d (release: %t, Lead: %t)", e.started, released, hasLead))
	p := &mixedCandidate{host: h, released: released, hasLead: hasLead, endTerm: func() {}}
	var err error
	if released {
		cfg := old.ElectionConfig{Client: releaseOpts(h), Logger: silent}
		cfg.OnEvent = func(event old.Event) { e.observe(p, fmt.Sprint(event.Kind)) }
		if hasLead {
			cfg.Lead = func(ctx context.Context, _ old.Term) error { <-ctx.Done(); return nil }
		}
		var election *old.Election
		election, err = old.Elect("e", cfg)
		p.leading, p.close = election.Leading, election.Close
	} else {
		cfg := member.ElectionConfig{Client: h.Opts(), Logger: silent}
		cfg.OnEvent = func(event member.Event) { e.observe(p, fmt.Sprint(event.Kind)) }
		if hasLead {
			cfg.Lead = func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }
		}
		var election *member.Election
		election, err = member.Elect("e", cfg)
		p.leading, p.close = election.Leading, election.Close
	}
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { h.closed(p.close) })
	e.candidates = append(e.candidates, p)
}

// observe passes terms to the check for overlaps. It uses events, because not every candidate has Lead.
func (e *mixedElection) observe(p *mixedCandidate, kind string) {
	e.t.Logf("%s: %s", p.host.Name, kind)
	switch kind {
	case fmt.Sprint(member.EventElected):
		e.counter.Store(p)
	case fmt.Sprint(member.EventLeading):
		var term context.Context
		term, p.endTerm = p.host.whileAlive(context.Background())
		e.c.terms.begin(term, "group e", p.host.Name)
		e.terms.Add(1)
	case fmt.Sprint(member.EventResigned):
		p.endTerm()
	}
}

// leader returns the candidate that leads, or nil.
func (e *mixedElection) leader() *mixedCandidate {
	i := slices.IndexFunc(e.candidates, func(p *mixedCandidate) bool { return p.leading() })
	if i < 0 {
		return nil
	}
	return e.candidates[i]
}

// check judges one change by its former leader and its new terms, and returns the number of takeovers.
func (e *mixedElection) check(before *mixedCandidate, terms int32) (takeovers int) {
	now := e.leader()
	if now == nil {
		e.t.Errorf("got no leader, want one")
		return 0
	}
	bringsLead := func(p *mixedCandidate) bool { return !p.released && p.hasLead }
	lacksLead := func(p *mixedCandidate) bool { return !p.released && !p.hasLead }

	wantTerms := int32(1)
	switch {
	case now == before:
		wantTerms = 0
	case slices.Contains(e.candidates, before):
		takeovers++
		if !lacksLead(before) || !bringsLead(now) {
			e.t.Errorf("%s has displaced %s, want that only if it brings Lead", now.host.Name, before.host.Name)
		}
	}
	if terms != wantTerms {
		e.t.Errorf("got %d new terms after one change, want %d", terms, wantTerms)
	}
	knowsRule := !e.counter.Load().released
	if knowsRule && lacksLead(now) && slices.ContainsFunc(e.candidates, bringsLead) {
		e.t.Errorf("%s leads, want a candidate with Lead", now.host.Name)
	}
	return takeovers
}
