package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// warnedWithin is how long a warning counts as recent. Members repeat some lasting warnings
	// only every five minutes.
	warnedWithin = 10 * time.Minute
	// maxWarnings bounds a latestWarnings.
	maxWarnings = 256
)

// latestWarnings has each member's latest warning of each kind. When it is full, it drops the oldest.
type latestWarnings []Observation

func (w *latestWarnings) add(warning Observation) {
	event := warning.Said
	i := slices.IndexFunc(*w, func(o Observation) bool {
		return o.Said.Kind == event.Kind && o.Said.Member == event.Member && o.Said.ClientID == event.ClientID
	})
	if i < 0 && len(*w) < maxWarnings {
		*w = append(*w, warning)
		return
	}
	if i < 0 {
		i = slices.Index(*w, slices.MinFunc(*w, byTime))
	}
	if !warning.At.Before((*w)[i].At) {
		(*w)[i] = warning
	}
}

// covers reports whether w has a warning of the same kind, from the same member or with the same error.
func (w *latestWarnings) covers(event *MemberEvent) bool {
	return slices.ContainsFunc(*w, func(o Observation) bool {
		isSameMember := o.Said.Member == event.Member && o.Said.ClientID == event.ClientID
		return o.Said.Kind == event.Kind && (isSameMember || o.Said.Error == event.Error)
	})
}

func byTime(a, b Observation) int { return a.At.Compare(b.At) }

// unquotedWarnings returns a finding with the recent warnings that no fault among the findings
// quotes. It quotes the latest of each kind, so that a frequent warning does not hide a rare one.
func unquotedWarnings(h *history, findings []*finding) []*finding {
	quotedAt := map[time.Time]bool{}
	for _, f := range findings {
		for _, e := range f.Evidence {
			if f.Cause != Fine && e.Source == SourceMember {
				quotedAt[e.At] = true
			}
		}
	}
	f := newFinding(LoggedWarnings, Possible, adviceReadWarnings)
	members := map[string]watch.MemberRef{}
	seenKinds := map[string]bool{}
	var kinds []string
	var quoted latestWarnings
	for _, o := range slices.Backward(h.all) {
		if !h.isCurrentWarning(o) || seenKinds[o.Said.Kind] {
			continue
		}
		if quotedAt[o.At.UTC()] {
			quoted.add(o)
		}
		if quoted.covers(o.Said) {
			continue
		}
		seenKinds[o.Said.Kind] = true
		if o.Said.namesMember() {
			member := refOf(*o.Said)
			members[cmp.Or(member.ID, member.ClientID)] = member
		}
		kinds = append(kinds, quoteUpTo(o.Said.Kind, shortQuote))
		f.addEvidence(o.At, o.Source, describeWarning(o.Said))
	}
	if len(kinds) == 0 {
		return nil
	}
	f.Members = sortedRefs(members)
	f.Says = fmt.Sprintf("The members' logs have warnings: %s.", abbreviateList(kinds, ", "))
	// This verdict replaces Fine, which would list the rebalances that the warnings led to.
	if reasons := requestReasons(h); len(reasons) > 0 {
		f.Says += fmt.Sprintf(" The leader's reasons for requested rebalances: %s.", abbreviateList(reasons, "; "))
	}
	return []*finding{f}
}

// requestReasons returns the distinct reasons that the leader logged for requested rebalances, latest first.
func requestReasons(h *history) []string {
	var reasons []string
	seen := map[string]bool{}
	for _, r := range slices.Backward(h.rebalances) {
		if !r.isQuiet() || !r.isRequested() {
			continue
		}
		if r.why != "" && !seen[r.why] {
			seen[r.why] = true
			reasons = append(reasons, r.why)
		}
	}
	return reasons
}

// isCurrentWarning reports whether an observation is a warning that is recent or still applies.
func (h *history) isCurrentWarning(o Observation) bool {
	if o.Said == nil || !o.Said.isWarning() || h.recovered(o) {
		return false
	}
	if h.endTime().Sub(o.At) <= warnedWithin {
		return true
	}
	// A fallback assignment is logged once, and lasts until the next rebalance.
	return o.Said.Kind == eventFallback && !slices.ContainsFunc(h.rebalances, func(r *rebalance) bool { return r.at.Sub(o.At) > followWithin })
}

func describeWarning(e *MemberEvent) string {
	text := memberName(refOf(*e)) + " logged " + quoteUpTo(e.Kind, longQuote)
	if e.Topic != "" {
		text += " for the topic " + quoteUpTo(e.Topic, longQuote)
	}
	if detail := cmp.Or(e.Error, e.Reason); detail != "" {
		text += ": " + quoteUpTo(detail, longQuote)
	}
	return text
}
