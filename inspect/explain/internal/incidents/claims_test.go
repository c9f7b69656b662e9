package incidents

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

// falseClaim returns what an answer must not say about the group in any view, or "".
func (g *group) falseClaim(answer inspect.Answer[explain.Diagnosis]) string {
	d := answer.Data
	first := d.Verdicts[0]
	advisesDeletion := strings.Contains(fmt.Sprint(answer.Warnings), "delete-offsets")
	switch {
	case slices.ContainsFunc(d.Verdicts, g.isCertainAndWrong):
		return "a wrong verdict that is certain"
	case d.Progress != nil && g.isInvented(*d.Progress):
		return "an invented figure"
	case g.isFalselyReassuring(d):
		return "reassurance despite a fault"
	case first.Cause == explain.AbandonedTopic && advisesDeletion:
		return "the advice to delete an abandoned topic's offsets"
	case g.Condition == badRecord && strings.Contains(first.Do, " Skipping records does not help"):
		return "advice that rules out the bad record"
	}
	return ""
}

// noticeable is the wait from which even a new fault rules out a certain "fine".
const noticeable = 30 * time.Second

func (g *group) isCertainAndWrong(v explain.Verdict) bool {
	_, waited := g.harm()
	switch {
	case v.Sure != explain.Certain:
		return false
	case v.Cause == explain.Fine:
		return g.isFaulty() && (g.hasLastingFault() || waited >= noticeable)
	case v.Cause == explain.Empty:
		return g.Manual && !g.isFaulty()
	}
	return isFault(v) && !g.isCausedBy(v.Cause)
}

func (g *group) isFalselyReassuring(d explain.Diagnosis) bool {
	reassures := strings.HasPrefix(d.Verdicts[0].Do, "Nothing") || strings.Contains(fmt.Sprint(d.Verdicts), "the group keeps up")
	// Churn delays no record in this model, and a lag that was read as zero needs no caveat.
	isHarmless := g.Condition == churning && d.Progress != nil && d.Progress.Lag == 0
	return reassures && g.hasLastingFault() && !isHarmless
}

// isInvented reports whether a figure was true at no time while Explain ran.
func (g *group) isInvented(figures explain.Progress) bool {
	var least, most int64 = math.MaxInt64, 0
	for at := g.Asked.Truncate(tick); at < g.end(); at += tick {
		waiting, lag := g.lagAt(at)
		least = min(least, waiting)
		most = max(most, lag)
	}
	_, waited := g.harm()
	isStuck := g.hasLastingFault() && faults[g.Condition] == explain.Stalled
	hasStopped := isStuck && g.Condition == stopped && !g.OneMember
	inventsAge := isStuck && waited > 0 && figures.Age != nil && *figures.Age == 0
	inventsRate := hasStopped && g.Traffic == steady && figures.Handled != nil && *figures.Handled > 0
	return figures.Lag < least || figures.Lag > most || inventsAge || inventsRate
}

// lagAt returns the lag of the subscribed partitions in which records wait at a committed offset, and of all partitions.
func (g *group) lagAt(at time.Duration) (waiting, lag int64) {
	for _, p := range g.partitions {
		committed, end := p.committedAt(at), p.endAt(at)
		lag += end - max(committed, 0)
		if p.topic == mainTopic && committed >= 0 && p.nextRecord(committed) < end {
			waiting += end - committed
		}
	}
	return waiting, lag
}
