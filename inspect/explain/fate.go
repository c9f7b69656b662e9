package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// fates records what became of the members that went away in some rounds.
type fates struct {
	rounds []*round
	gone   map[*round][]fate
	end    time.Time // of the observations
	joined int       // members that had not gone away before
	asked  int       // rounds that a member asked for
}

// fate is what became of one member.
type fate struct {
	*departure
	// back is when the client was back, or zero if it never was. shared means that others had
	// the same name, so that one of those may have joined instead.
	back   time.Time
	shared bool
}

// away returns how long the client was away.
func (f fate) away() time.Duration { return f.back.Sub(f.round.at) }

func (h *history) fatesOf(rounds []*round, departures []*departure) fates {
	all := fates{rounds: rounds, gone: map[*round][]fate{}}
	if n := len(h.all); n > 0 {
		all.end = h.all[n-1].At
	}
	returns := map[*round]int{}
	for _, d := range departures {
		one := fate{departure: d, back: h.founded(d), shared: d.round.alike(d.member) > 1}
		if d.returned != nil {
			one.back = d.returned.at
			returns[d.returned]++
		}
		all.gone[d.round] = append(all.gone[d.round], one)
	}
	for _, r := range rounds {
		all.joined += max(0, len(r.joined)-returns[r])
		if r.isQuiet() && r.isAskedFor() {
			all.asked++
		}
	}
	return all
}

// founded returns when a client that had gone away was among the first members of the group
// after the group had been deleted, or zero.
func (h *history) founded(d *departure) time.Time {
	for _, at := range h.founders[whoIs(d.member.MemberRef)] {
		if at.After(d.round.at) {
			return at
		}
	}
	return time.Time{}
}

// changes describes a round, and what became of the members that went away in it.
func (f fates) changes(r *round) string {
	parts := []string{changes(r)}
	var gone []watch.MemberRef
	for _, one := range f.gone[r] {
		name := named(one.member.MemberRef)
		switch {
		case one.how == howReplaced:
		case one.successor != nil:
			parts = append(parts, fmt.Sprintf("another member with the same name as %s had already joined", name))
		case one.back.IsZero():
			gone = append(gone, one.member.MemberRef)
		case one.shared:
			parts = append(parts, fmt.Sprintf("a member with the same name as %s joined %s later", name, about.Duration(one.away())))
		case one.away() > 0:
			parts = append(parts, fmt.Sprintf("%s was back %s later", name, about.Duration(one.away())))
		}
	}
	if left := f.end.Sub(r.at); len(gone) > 0 && left >= time.Second {
		parts = append(parts, fmt.Sprintf("%s not back at the end of the observed period, %s later", plural(len(gone), "it is", "they are"), about.Duration(left)))
	} else if len(gone) > 0 {
		parts = append(parts, "the observed period ends there")
	}
	return few(parts, "; ")
}

// tally counts what became of members.
type tally struct {
	back, gone, replaced, restarted int
	longest                         time.Duration // that a member was away before it was back
	left                            time.Duration // from the last departure without a return until the record ends
	// soon counts members that were back within [restartWithin]. Of these, unseen counts those
	// of which it is not known how they left, and candidates and static count those of that
	// kind.
	soon, unseen, candidates, static int
}

func (f fates) count() tally {
	var n tally
	for _, r := range f.rounds {
		for _, one := range f.gone[r] {
			switch {
			case one.how == howReplaced:
				n.restarted++
			case one.successor != nil:
				n.replaced++
			case one.back.IsZero():
				if left := f.end.Sub(r.at); n.gone == 0 || left < n.left {
					n.left = left
				}
				n.gone++
			default:
				n.back++
				n.longest = max(n.longest, one.away())
				if one.away() > restartWithin {
					continue
				}
				if n.soon++; one.how == howUnknown {
					n.unseen++
				}
				switch {
				case r.software == candidates:
					n.candidates++
				case one.member.Instance != nil:
					n.static++
				}
			}
		}
	}
	return n
}

// in describes the tally, one clause for each kind.
func (n tally) in() []string {
	var parts []string
	switch {
	case n.back == 1:
		parts = append(parts, fmt.Sprintf("1 member went away and was back %s later", about.Duration(n.longest)))
	case n.back > 1:
		parts = append(parts, fmt.Sprintf("members went away %s, and were back within %s each time", times(n.back), about.Duration(n.longest)))
	}
	if n.restarted > 0 {
		parts = append(parts, many(n.restarted, "static member")+" restarted")
	}
	if n.replaced > 0 {
		parts = append(parts, many(n.replaced, "member")+" went away after another of the same name had joined")
	}
	switch {
	case n.gone == 0:
	case n.left < time.Second:
		parts = append(parts, fmt.Sprintf("%s went away, the last one at the end of the observed period", many(n.gone, "member")))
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

// summarize makes the verdict on ordinary rounds: what happened, and what to do about members
// that went away and were soon back.
func (h *history) summarize(f fates, v *finding) {
	n := f.count()
	var parts []string
	if f.joined > 0 {
		parts = append(parts, many(f.joined, "member")+" joined")
	}
	parts = append(parts, n.in()...)
	switch {
	case f.asked == 0:
	case v.Explains == 1 && (h.software == consumers || h.software == candidates):
		parts = append(parts, "a member requested it")
	default:
		parts = append(parts, h.askedFor(f.asked))
	}
	if followed := v.Explains - len(f.rounds); followed > 0 && len(parts) > 0 {
		what := many(followed, "rebalance") + " followed from an earlier one"
		if f.rounds[0].after.Type == "classic" {
			what += ", because cooperative groups rebalance twice"
		}
		parts = append(parts, what)
	}
	switch {
	case v.Explains == 0:
		v.Says = "Nothing else is wrong with the group."
	case len(parts) == 0:
		v.Says = fmt.Sprintf("The group rebalanced %s without a change of members.", times(v.Explains))
	default:
		v.Says = fmt.Sprintf("The group rebalanced %s: %s.", times(v.Explains), strings.Join(parts, "; "))
	}
	if h.waitsNotSeen() > 0 || n.gone > 0 && n.left < restartWithin {
		v.Sure = Likely
	}
	switch {
	case n.soon == 0:
	case n.soon == n.candidates+n.static && n.static > 0:
		v.Do = doNothingIfMeant + " " + doStayStatic
	default:
		v.Do = h.advise(doNothingForRestart)
	}
	if n.unseen > 0 {
		v.Sure = Possible
		v.Do += " " + doSeeWhyItWent
	}
	if f.areMany() {
		v.Sure = Possible
		switch {
		case f.asked > 0:
			v.Do = strings.TrimPrefix(v.Do+" "+h.advise(doSeeWhoAsks), doNothing+" ")
		case v.Do == doNothing:
			v.Do = doSlowAutoscaler
		}
	}
}

// askedFor describes n rounds that members asked for.
func (h *history) askedFor(n int) string {
	rebalances := many(n, "rebalance")
	switch h.software {
	case connect:
		return rebalances + " happened without a change of workers, as when connectors or their tasks change"
	case streams:
		return rebalances + " happened without a change of instances, as when they restore state"
	}
	return fmt.Sprintf("%s %s requested by a member", rebalances, plural(n, "was", "were"))
}

// areMany reports whether ordinary rounds come so often that something should change.
func (f fates) areMany() bool {
	n := len(f.rounds)
	return n > mostOrdinary && f.rounds[n-1].at.Sub(f.rounds[0].at) < time.Duration(n-1)*restartWithin
}
