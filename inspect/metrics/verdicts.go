package metrics

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

const (
	// verdictWindow is the period that a verdict covers.
	verdictWindow = 15 * time.Minute
	// A group is diagnosed once it has been stable for settledAfter, so that a
	// deployment is judged as a whole, or every explainedAgain if it keeps
	// rebalancing.
	settledAfter   = 20 * time.Second
	explainedAgain = time.Minute
	// logReadTimeout bounds one lookup in __consumer_offsets.
	logReadTimeout = 90 * time.Second
	// noVerdict is the label for a group with too little data.
	noVerdict = "unknown"
)

// explainNext diagnoses one group, and returns false if none is due.
func (e *Exporter) explainNext(ctx context.Context) bool {
	name, rebalances := e.toExplain(time.Now())
	if rebalances == 0 {
		return false
	}
	within, cancel := context.WithTimeout(ctx, logReadTimeout)
	defer cancel()
	began := time.Now()
	answer, err := e.in.Explain(within, name, inspect.Explaining{For: time.Nanosecond, Since: verdictWindow, NoLag: true, Timeline: true})
	if ctx.Err() == nil {
		e.applyDiagnosis(name, rebalances, began, answer.Data, err)
	}
	return true
}

// toExplain returns the due group with the most undiagnosed rebalances, and its
// total number of rebalances, which is 0 if no group is due.
func (e *Exporter) toExplain(now time.Time) (name string, rebalances int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isLogHidden() {
		return "", 0
	}
	most := 0
	for _, g := range e.groups {
		fresh := g.rebalances - g.explained
		settled := now.Sub(g.rebalancedAt) >= settledAfter
		overdue := now.Sub(g.unexplainedSince) >= explainedAgain && now.Sub(g.explainedAt) >= explainedAgain
		if fresh > most && !g.excluded && (settled || overdue) {
			name = g.name
			rebalances = g.rebalances
			most = fresh
		}
	}
	return name, rebalances
}

// isLogHidden reports whether __consumer_offsets is inaccessible. The caller
// holds e.mu.
func (e *Exporter) isLogHidden() bool {
	code := e.outages[outageKey{"log", -1}]
	return code == inspect.CodeNotAuthorized || code == inspect.CodeOffsetsTopicConcealed
}

// applyDiagnosis stores the main cause and counts new session timeouts.
func (e *Exporter) applyDiagnosis(name string, rebalances int, began time.Time, found explain.Diagnosis, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	g := e.groups[name]
	if g == nil {
		return
	}
	g.explained = rebalances
	g.explainedAt = began
	g.verdict = noVerdict
	if g.rebalances > rebalances {
		g.unexplainedSince = began
	}
	if err != nil || len(found.Verdicts) == 0 || !slices.Contains(found.Sources, explain.SourceLog) {
		return
	}
	g.verdict = string(mainCause(found))
	maps.DeleteFunc(g.expired, func(_ expiry, at time.Time) bool { return began.Sub(at) > 2*verdictWindow })
	for _, key := range expiries(found.Timeline) {
		if _, counted := g.expired[key]; !counted {
			g.timedOut++
		}
		g.expired[key] = began
	}
}

// expiry identifies one session timeout across diagnoses.
type expiry struct {
	clientID, host string
	removed        time.Time
}

// expiries returns the session timeouts in a timeline.
func expiries(t *explain.Timeline) []expiry {
	var all []expiry
	if t == nil {
		return nil
	}
	for _, client := range t.Clients {
		for _, event := range client.Events {
			if event.Kind == explain.ClientSilent {
				all = append(all, expiry{client.ClientID, client.Host, event.To.UTC()})
			}
		}
	}
	return all
}

// mainCause returns the cause of the most rebalances, so that one crash does
// not hide a deployment. If those are ordinary, it prefers a cause that
// prolonged more than half as many.
func mainCause(d explain.Diagnosis) explain.Cause {
	if len(d.Accounts) == 0 {
		return d.Verdicts[0].Cause
	}
	most := slices.MaxFunc(d.Accounts, func(a, b explain.Account) int { return cmp.Compare(a.Rebalances, b.Rebalances) })
	if most.Cause == explain.Fine {
		for _, v := range d.Verdicts {
			if 2*v.Prolongs > most.Rebalances {
				return v.Cause
			}
		}
	}
	return most.Cause
}

// verdictOf returns the verdict label, usually an explain.Cause. The caller
// holds e.mu.
func (e *Exporter) verdictOf(g *group, now time.Time) string {
	switch {
	case g.described.Members != nil && len(g.described.Members) == 0:
		return string(explain.Empty)
	case e.isLogHidden():
		return noVerdict
	case now.Sub(g.rebalancedAt) <= verdictWindow:
		if g.verdict == "" {
			return noVerdict
		}
		return g.verdict
	case now.Sub(g.since) <= verdictWindow:
		return noVerdict // it may have rebalanced before monitoring began
	}
	return string(explain.Fine)
}
