package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/median"
)

// Churn pages, so its thresholds leave room for deployments, autoscalers and scheduled jobs.
const (
	// shortLife is the longest membership that counts as churn.
	shortLife = time.Minute
	// churnPause ends a series of joins. Schedulers start a job at most once a minute.
	churnPause = 30 * time.Second
	// minChurned and minChurnSpan are the least number of members in a series, and its least duration.
	minChurned   = 8
	minChurnSpan = time.Minute
	// minTurnovers is how many lifetimes a series must last. An autoscaler's peak lasts about two.
	minTurnovers = 5
)

// detectChurn finds a continuing series of short-lived members, whatever their names.
func detectChurn(h *history, departures []*departure) []*finding {
	series := lastShortLivedSeries(departures)
	if len(series) < minChurned {
		return nil
	}
	var lifetimes []time.Duration
	for _, d := range series {
		lifetimes = append(lifetimes, d.lifetime())
	}
	lifetime := median.Upper(lifetimes, 0)
	first, last := series[0], series[len(series)-1]
	span := last.rebalance.at.Sub(first.began.at)
	isLasting := span >= max(minChurnSpan, minTurnovers*lifetime)
	isOver := h.endTime().Sub(last.rebalance.at) > churnPause+lifetime
	if !isLasting || isOver {
		return nil
	}
	verdict := newFinding(LeavesRepeatedly, Likely, adviceFindChurn)
	members := map[string]watch.MemberRef{}
	for _, d := range series {
		members[d.member.ID] = d.member.MemberRef
		verdict.claim(d.began, d.rebalance)
		verdict.addEvidence(d.rebalance.at, d.rebalance.source, describeAbsence(d))
	}
	verdict.Members = sortedRefs(members)
	verdict.Says = fmt.Sprintf("Short-lived members keep joining and leaving: %d in %s, each for about %s. The latest was %s.",
		len(series), about.Duration(span), about.Duration(lifetime), describeClient(last.member.MemberRef))
	return []*finding{verdict}
}

// lifetime requires that the member was seen to join.
func (d *departure) lifetime() time.Duration { return d.rebalance.at.Sub(d.began.at) }

// lastShortLivedSeries returns the unexplained departures of the short-lived members that joined since
// the last pause, in the order of joining. A job that has the group to itself disturbs nobody.
func lastShortLivedSeries(departures []*departure) []*departure {
	var all []*departure
	for _, d := range departures {
		isShortLived := d.began != nil && d.lifetime() <= shortLife
		disturbsOthers := len(d.rebalance.after.Members) > 0
		if isShortLived && disturbsOthers && d.rebalance.claimedBy == nil {
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b *departure) int { return a.began.at.Compare(b.began.at) })
	for i := len(all) - 1; i > 0; i-- {
		if all[i].began.at.Sub(all[i-1].began.at) >= churnPause {
			return all[i:]
		}
	}
	return all
}
