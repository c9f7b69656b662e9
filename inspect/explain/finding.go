package explain

import (
	"cmp"
	"slices"
	"time"
)

// finding is a verdict under construction. Each rebalance points to at most one
// finding, so it is never counted twice.
type finding struct {
	Verdict
	late    []delay // for the timeline
	keepsUp bool    // for Fine: the lag was sampled, and raises no doubt
}

func find(cause Cause, sure Sureness, do string) *finding {
	return &finding{Verdict: Verdict{Cause: cause, Sure: sure, Do: do}}
}

// claim attributes rebalances to f, skipping nil and already claimed ones.
func (f *finding) claim(rebalances ...*rebalance) {
	for _, r := range rebalances {
		if r != nil && r.by == nil {
			r.by = f
			f.Explains++
		}
	}
}

func (v *Verdict) quote(at time.Time, source Source, text string) {
	v.Evidence = append(v.Evidence, Evidence{At: at.UTC(), Source: source, Text: text})
}

// sortFindings sorts by confidence, and then by the number of rebalances.
func sortFindings(all []*finding) {
	slices.SortStableFunc(all, func(a, b *finding) int {
		return cmp.Or(cmp.Compare(a.Sure.rank(), b.Sure.rank()), cmp.Compare(max(b.Explains, b.Prolongs), max(a.Explains, a.Prolongs)))
	})
}

// maxAccountTimes limits Account.At.
const maxAccountTimes = 20

// countByCause counts the rebalances of each finding in order, followed by the
// ordinary and the unexplained ones.
func countByCause(h *history, ordinary *finding, all []*finding) []Account {
	accounts := []Account{}
	add := func(by *finding, of Account) {
		for _, r := range h.rebalances {
			if r.by == by {
				of.Rebalances++
				of.At = append(of.At, r.at.UTC())
				if by == ordinary && r.isForLoad() {
					of.AutoBalance++
				}
			}
		}
		if of.Rebalances == 0 {
			return
		}
		slices.SortFunc(of.At, time.Time.Compare)
		if n := len(of.At); n > maxAccountTimes {
			of.At = slices.Concat(of.At[:maxAccountTimes/2], of.At[n-maxAccountTimes/2:])
		}
		accounts = append(accounts, of)
	}
	routine, rest := Account{Cause: Fine}, Account{Cause: Unexplained}
	for i, f := range all {
		switch f.Cause {
		case Fine, Empty:
			routine.Verdict = &i
		case Unexplained:
			rest.Verdict = &i
		default:
			add(f, Account{Cause: f.Cause, Verdict: &i})
		}
	}
	add(ordinary, routine)
	add(nil, rest)
	return accounts
}
