package incidents

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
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
	case g.hasInventedBound(d):
		return "a lower bound above the lag"
	case g.isFalselyReassuring(d):
		return "reassurance despite a fault"
	case first.Cause == explain.AbandonedTopic && advisesDeletion:
		return "the advice to delete an abandoned topic's offsets"
	case g.Condition == badRecord && strings.Contains(first.Do, " Skipping records does not help"):
		return "advice that rules out the bad record"
	case g.Condition == slowRecord && slices.ContainsFunc(d.Verdicts[1:], isStallWithEvictions):
		return "a symptom before the stuck partition"
	}
	return ""
}

func isStallWithEvictions(v explain.Verdict) bool {
	return v.Cause == explain.Stalled && strings.Contains(v.Says, "Its owner went away")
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
	least, most := g.lagRange()
	if g.Condition == hangsAtStart { // records wait that no figure can include
		return !lowerBound.MatchString(figures.String()) || figures.Lag < least || figures.Lag > most
	}
	_, waited := g.harm()
	isStuck := g.hasLastingFault() && faults[g.Condition] == explain.Stalled
	hasStopped := isStuck && g.Condition == stopped && !g.OneMember
	inventsAge := isStuck && waited > 0 && figures.Age != nil && *figures.Age == 0
	inventsRate := hasStopped && g.Traffic == steady && figures.Handled != nil && *figures.Handled > 0
	return figures.Lag < least || figures.Lag > most || inventsAge || inventsRate
}

var lowerBound = regexp.MustCompile(`lag (?:is )?at least (\d+)`)

// statedBound returns the lower bound of the lag that the text of a diagnosis gives.
func statedBound(d explain.Diagnosis) (lag int64, isStated bool) {
	match := lowerBound.FindStringSubmatch(fmt.Sprint(d.Progress, d.Verdicts))
	if match == nil {
		return 0, false
	}
	lag, err := strconv.ParseInt(match[1], 10, 64)
	return lag, err == nil
}

func (g *group) hasInventedBound(d explain.Diagnosis) bool {
	bound, _ := statedBound(d)
	_, most := g.lagRange()
	return bound > most
}

// omission returns what a partition without a commit hides about the others, or "".
func (g *group) omission(d explain.Diagnosis, v view) string {
	var committed, busy int
	var quiet []*partition
	for _, p := range g.partitions[:g.Partitions] {
		switch {
		case p.committedAt(g.Asked) >= 0:
			committed++
		case g.isQuiet(p):
			quiet = append(quiet, p)
		default:
			busy++
		}
	}
	if committed == 0 || v == timeouts { // no lag may have been read
		return ""
	}
	bound, isStated := statedBound(d)
	least, _ := g.lagRange()
	hasLag := d.Progress != nil || (isStated && bound >= least)
	hasOwners := !g.Manual && !g.losesOwners()
	switch {
	case !hasLag:
		return "the lag of the committed partitions"
	case len(quiet) == 0, busy > 0, !hasOwners:
		return ""
	case d.Progress == nil:
		return "the group's figures"
	case !isStated:
		return `"at least"`
	case !strings.Contains(fmt.Sprint(d.Unknown), fmt.Sprint(mainTopic, "-", quiet[0].number)):
		return "the name of the quiet partition"
	}
	return ""
}

// lagRange returns the extremes of [group.lagAt] while Explain ran.
func (g *group) lagRange() (least, most int64) {
	least = math.MaxInt64
	for at := g.Asked.Truncate(tick); at < g.end(); at += tick {
		waiting, lag := g.lagAt(at)
		least = min(least, waiting)
		most = max(most, lag)
	}
	return least, most
}

// lagAt returns the lag of the subscribed partitions in which records wait at a committed offset, and of all partitions.
func (g *group) lagAt(at time.Duration) (waiting, lag int64) {
	for _, p := range g.partitions {
		if g.skips(p) {
			continue
		}
		committed, end := p.committedAt(at), p.endAt(at)
		lag += end - max(committed, 0)
		if p.topic == mainTopic && committed >= 0 && p.nextRecord(committed) < end {
			waiting += end - committed
		}
	}
	return waiting, lag
}
