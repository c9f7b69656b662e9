package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// outcomes records what happened to the members that departed in some
// rebalances.
type outcomes struct {
	rebalances []*rebalance
	gone       map[*rebalance][]outcome
	end        time.Time // time of the last observation
	joined     int       // new members, excluding returns
	requested  int       // rebalances that a member requested, other than for load
	forLoad    int       // rebalances that AutoBalance or a move limit triggered
}

// outcome is a departure and the client's return, if any.
type outcome struct {
	*departure
	// back is when the client returned, or zero. shared means that its name was
	// not unique, so another client may have joined instead.
	back   time.Time
	shared bool
}

func (f outcome) away() time.Duration { return f.back.Sub(f.rebalance.at) }

func outcomesOf(h *history, rebalances []*rebalance, departures []*departure) outcomes {
	all := outcomes{rebalances: rebalances, gone: map[*rebalance][]outcome{}}
	if n := len(h.all); n > 0 {
		all.end = h.all[n-1].At
	}
	returns := map[*rebalance]int{}
	for _, d := range departures {
		result := outcome{departure: d, back: refounded(h, d), shared: d.rebalance.sameName(d.member) > 1}
		if d.returned != nil {
			result.back = d.returned.at
			returns[d.returned]++
		}
		all.gone[d.rebalance] = append(all.gone[d.rebalance], result)
	}
	for _, r := range rebalances {
		all.joined += max(0, len(r.joined)-returns[r])
		if r.isForLoad() {
			all.forLoad++
		} else if r.isQuiet() && r.isRequested() {
			all.requested++
		}
	}
	return all
}

// refounded returns when a departed client joined the group after it was
// deleted and recreated, or zero.
func refounded(h *history, d *departure) time.Time {
	for _, at := range h.founders[identityOf(d.member.MemberRef)] {
		if at.After(d.rebalance.at) {
			return at
		}
	}
	return time.Time{}
}

// changes describes a rebalance and the outcomes of its departures.
func (f outcomes) changes(r *rebalance) string {
	parts := []string{describeChanges(r)}
	var gone []watch.MemberRef
	for _, result := range f.gone[r] {
		name := memberName(result.member.MemberRef)
		switch {
		case result.kind == departureReplaced:
		case result.successor != nil:
			parts = append(parts, fmt.Sprintf("another member with the same name as %s had already joined", name))
		case result.back.IsZero():
			gone = append(gone, result.member.MemberRef)
		case result.shared:
			parts = append(parts, fmt.Sprintf("a member with the same name as %s joined %s later", name, about.Duration(result.away())))
		case result.away() > 0:
			parts = append(parts, fmt.Sprintf("%s was back %s later", name, about.Duration(result.away())))
		}
	}
	if left := f.end.Sub(r.at); len(gone) > 0 && left >= time.Second {
		parts = append(parts, fmt.Sprintf("%s not back at the end of the observed period, %s later", plural(len(gone), "it is", "they are"), about.Duration(left)))
	} else if len(gone) > 0 {
		parts = append(parts, "the observed period ends there")
	}
	return abbreviateList(parts, "; ")
}

// tally counts departures by outcome.
type tally struct {
	back, gone, replaced, restarted int
	longest                         time.Duration // longest absence before a return
	left                            time.Duration // from the last final departure to the end of the observations
	// soon counts returns within [restartWithin]. unseen, candidates and static
	// count those among them with an unknown departure kind, in an election, and
	// of static members.
	soon, unseen, candidates, static int
}

func (f outcomes) count() tally {
	var n tally
	for _, r := range f.rebalances {
		for _, result := range f.gone[r] {
			switch {
			case result.kind == departureReplaced:
				n.restarted++
			case result.successor != nil:
				n.replaced++
			case result.back.IsZero():
				if left := f.end.Sub(r.at); n.gone == 0 || left < n.left {
					n.left = left
				}
				n.gone++
			default:
				n.back++
				n.longest = max(n.longest, result.away())
				if result.away() > restartWithin {
					continue
				}
				n.soon++
				if result.kind == departureUnknown {
					n.unseen++
				}
				switch {
				case r.software == candidates:
					n.candidates++
				case result.member.Instance != nil:
					n.static++
				}
			}
		}
	}
	return n
}

// clauses describes the tally with one clause per outcome.
func (n tally) clauses() []string {
	var parts []string
	switch {
	case n.back == 1:
		parts = append(parts, fmt.Sprintf("1 member went away and was back %s later", about.Duration(n.longest)))
	case n.back > 1:
		parts = append(parts, fmt.Sprintf("members went away %s, and were back within %s each time", times(n.back), about.Duration(n.longest)))
	}
	if n.restarted > 0 {
		parts = append(parts, countNoun(n.restarted, "static member")+" restarted")
	}
	if n.replaced > 0 {
		parts = append(parts, countNoun(n.replaced, "member")+" went away after another of the same name had joined")
	}
	switch {
	case n.gone == 0:
	case n.left < time.Second:
		parts = append(parts, fmt.Sprintf("%s went away, the last one at the end of the observed period", countNoun(n.gone, "member")))
		if n.gone == 1 {
			parts[len(parts)-1] = "1 member went away at the end of the observed period"
		}
	case n.gone == 1:
		parts = append(parts, fmt.Sprintf("1 member went away and was not back by the end of the observed period, %s later", about.Duration(n.left)))
	default:
		parts = append(parts, fmt.Sprintf("%d members went away and were not back by the end of the observed period, %s after the last one", n.gone, about.Duration(n.left)))
	}
	return parts
}

// summarize writes the verdict on ordinary rebalances, with advice if members
// restarted.
func summarize(h *history, f outcomes, verdict *finding) {
	n := f.count()
	var parts []string
	if f.joined > 0 {
		parts = append(parts, countNoun(f.joined, "member")+" joined")
	}
	parts = append(parts, n.clauses()...)
	if f.forLoad == 1 {
		parts = append(parts, "AutoBalance moved partitions off a busy member, or the leader made postponed moves")
	} else if f.forLoad > 1 {
		parts = append(parts, "AutoBalance moved partitions off a busy member "+times(f.forLoad)+", or the leader made postponed moves")
	}
	switch {
	case f.requested == 0:
	case verdict.Explains == 1 && (h.software == consumers || h.software == candidates):
		parts = append(parts, "a member requested it")
	default:
		parts = append(parts, describeRequested(h, f.requested))
	}
	if followed := verdict.Explains - len(f.rebalances); followed > 0 && len(parts) > 0 {
		description := countNoun(followed, "rebalance") + " followed from an earlier one"
		if slices.ContainsFunc(h.rebalances, (*rebalance).continuesWarmUp) {
			description += ", because a warm handover takes three"
		} else if f.rebalances[0].after.Type == "classic" {
			description += ", because cooperative groups rebalance twice"
		}
		parts = append(parts, description)
	}
	switch {
	case verdict.Explains == 0:
		verdict.Says = "Nothing else is wrong with the group."
	case len(parts) == 0:
		verdict.Says = fmt.Sprintf("The group rebalanced %s without a change of members.", times(verdict.Explains))
	default:
		verdict.Says = fmt.Sprintf("The group rebalanced %s: %s.", times(verdict.Explains), strings.Join(parts, "; "))
	}
	mayStillReturn := n.gone > 0 && n.left < restartWithin
	if h.unobservedWaits() > 0 || mayStillReturn {
		verdict.Sure = Likely
	}
	switch {
	case n.soon == 0:
	case n.soon == n.candidates+n.static && n.static > 0:
		verdict.Do = adviceNothingIfPlanned + " " + adviceStayStatic
	default:
		verdict.Do = h.advise(adviceNothingForRestart)
	}
	if n.unseen > 0 {
		verdict.Sure = Possible
		verdict.Do += " " + adviceCheckDeparture
	}
	if f.areFrequent() {
		verdict.Sure = Possible
		switch {
		case f.requested > 0:
			verdict.Do = strings.TrimPrefix(verdict.Do+" "+h.advise(adviceFindTrigger), doNothing+" ")
		case verdict.Do == doNothing:
			verdict.Do = adviceSlowAutoscaler
		}
	}
}

// describeRequested describes n rebalances that members requested.
func describeRequested(h *history, n int) string {
	rebalances := countNoun(n, "rebalance")
	switch h.software {
	case connect:
		return rebalances + " happened without a change of workers, as when connectors or their tasks change"
	case streams:
		return rebalances + " happened without a change of instances, as when they restore state"
	}
	return fmt.Sprintf("%s %s requested by a member", rebalances, plural(n, "was", "were"))
}

// areFrequent reports whether ordinary rebalances are frequent enough to need
// attention. AutoBalance limits its own frequency, and the coordinator's epochs interrupt no member.
func (f outcomes) areFrequent() bool {
	others := slices.DeleteFunc(slices.Clone(f.rebalances), func(r *rebalance) bool { return r.isForLoad() || r.isByCoordinator() })
	n := len(others)
	return n > maxOrdinary && others[n-1].at.Sub(others[0].at) < time.Duration(n-1)*restartWithin
}
