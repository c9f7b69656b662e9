package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// followWithin is how soon the second rebalance of a cooperative group follows the first.
const followWithin = 15 * time.Second

// unreadable finds members whose metadata does not decode. If that is not visible, it finds
// plans that have failed again and again since a member joined.
func (h *history) unreadable() []*finding {
	if v := h.undecoded(true); v != nil {
		return []*finding{v}
	}
	v := find(UnreadableMetadata, Certain, h.advise(doRepair))
	for _, w := range h.waits {
		if !w.planFails() {
			continue
		}
		turns := w.turns()
		v.Sure = Likely
		if turns < fewestTurns && w.completing() < longUnsettled || turns == 0 && !h.outlasts(w) {
			v.Sure = Possible
		}
		suspects := w.newcomers()
		v.Members = sortedRefs(suspects)
		if turns == 0 {
			v.quote(w.from, SourcePoll, fmt.Sprintf("all members had joined by then, but no assignment arrived for at least %s; a leader whose assignor ran that long would be evicted for missing heartbeats", about.Duration(w.completing())))
		} else {
			v.quote(w.from, SourcePoll, fmt.Sprintf("since then the group went from CompletingRebalance back to PreparingRebalance %s without becoming stable: members join, but the leader's assignor fails", times(w.turns())))
		}
		if w.before != nil && len(suspects) > 0 {
			v.quote(w.from, SourcePoll, fmt.Sprintf("it began when %s joined", namedAll(v.Members)))
			v.Says = fmt.Sprintf("The leader's assignor has been failing since %s joined: most likely it cannot decode the metadata of %s.", namedAll(v.Members), plural(len(v.Members), "that member", "those members"))
		} else {
			v.Says = "The leader's assignor keeps failing: most likely it cannot decode a member's metadata."
		}
		return []*finding{v}
	}
	return nil
}

// fewestTurns is how many failed plans are no accident.
const fewestTurns = 3

// longUnsettled is how long a group must be unstable for fewer failed plans to count: clients
// wait longer and longer before they try again.
const longUnsettled = 10 * time.Second

// outlasts reports whether the group waited for a plan for longer than its members' sessions,
// and therefore longer than any leader may plan.
func (h *history) outlasts(w wait) bool {
	var longest time.Duration
	for id := range w.members {
		longest = max(longest, h.timeouts[id].session)
	}
	return longest > 0 && w.completing() > longest*3/2
}

// planFails reports whether members joined and the leader's plan failed, so that they had to
// join again.
func (w wait) planFails() bool {
	turns, unsettled := w.turns(), w.to.Sub(w.from)
	if turns < fewestTurns && w.before != nil && len(w.newcomers()) == 0 {
		return false // the leader was able to read all of them before
	}
	again := turns > 0 && (turns >= fewestTurns || unsettled >= longUnsettled) && w.completing() >= w.preparing()
	return again || w.noPlan()
}

// noPlan reports whether no plan came for a long time after a member had joined. Polls may miss
// the moments in which members join again.
func (w wait) noPlan() bool { return w.completing() >= longUnsettled && len(w.newcomers()) > 0 }

// newcomers returns the members that were not there before, not even under another ID.
func (w wait) newcomers() map[string]watch.MemberRef {
	found := map[string]watch.MemberRef{}
	for id, m := range w.members {
		if w.before != nil && slices.ContainsFunc(w.before.Members, func(b watch.Member) bool { return whoIs(b.MemberRef) == whoIs(m.MemberRef) }) {
			continue // it was there before, or joined again after the plan had failed
		}
		found[id] = m.MemberRef
	}
	return found
}

// betweenTypes finds groups with members of both protocols, groups that change their type, and
// members that are refused for their protocol. A change of type that is over is an ordinary
// round.
func (h *history) betweenTypes() []*finding {
	found := h.mixedTypes()
	by := h.ordinary
	if len(found) > 0 {
		by = found[0]
	}
	for _, r := range h.rounds {
		if r.before.Type != r.after.Type {
			by.takes(r)
		}
	}
	return found
}

func (h *history) mixedTypes() []*finding {
	v := find(BetweenTypes, Certain, doFinishMigration)
	var mixed *Observation
	flips := 0
	var last string
	for i := range h.looks {
		o := &h.looks[i]
		if last != "" && last != o.Look.Type {
			flips++
			v.quote(o.At, o.Source, fmt.Sprintf("the group's type changed from %s to %s", last, o.Look.Type))
		}
		last = o.Look.Type
		classic, modern := sorts(*o.Look)
		if len(classic) > 0 && len(modern) > 0 {
			mixed = o
		} else if o.Look.Settled() {
			mixed = nil
		}
	}
	hosted := h.saidHosted()
	for _, o := range hosted {
		v.quote(o.At, SourceMember, fmt.Sprintf("%s, which uses the classic protocol, reported server-side assignment: a KIP-848 member had joined", named(saidBy(*o.Said))))
	}
	if mixed == nil && len(h.looks) == 0 && len(hosted) > 0 {
		for _, o := range hosted {
			v.Members = append(v.Members, saidBy(*o.Said))
		}
		v.Says = fmt.Sprintf("The group is partly migrated: %s still %s the classic protocol, and others use KIP-848.", namedAll(v.Members), plural(len(v.Members), "uses", "use"))
		return []*finding{v}
	}
	if mixed != nil {
		classic, modern := sorts(*mixed.Look)
		v.Members = classic
		v.quote(mixed.At, mixed.Source, fmt.Sprintf("%d of %d members use the classic protocol: %s", len(classic), len(classic)+len(modern), namedAll(classic)))
		v.Says = fmt.Sprintf("The group is partly migrated: %s still %s the classic protocol, and the others use KIP-848.", namedAll(classic), plural(len(classic), "uses", "use"))
		return []*finding{v}
	}
	var refused time.Time
	who := map[string]watch.MemberRef{}
	for _, o := range h.said {
		if isRefusedForType(o.Said.Error) {
			refused = o.At
			ref := saidBy(*o.Said)
			who[cmp.Or(ref.ID, ref.ClientID)] = ref
			v.quote(o.At, o.Source, fmt.Sprintf("%s was rejected: %s", named(saidBy(*o.Said)), o.Said.Error))
		}
	}
	if len(who) > 0 {
		v.Sure, v.Do = h.stillRefused(refused), doAllowMigration
		v.Members = sortedRefs(who)
		v.Says = fmt.Sprintf("The group does not accept KIP-848 members: %s, which %s that protocol, %s rejected.", namedAll(v.Members), plural(len(v.Members), "uses", "use"), plural(len(v.Members), "was", "were"))
		return []*finding{v}
	}
	if flips >= 2 {
		v.Sure = Likely
		v.Says = fmt.Sprintf("The group changed its type %s: members of both protocols alternate.", times(flips))
		return []*finding{v}
	}
	return nil
}

// isRefusedForType reports whether the error is what a member of KIP-848 gets if the
// coordinator does not let it into a group of another type: "no such group". A member that was
// in the group gets the same error if the group was deleted.
func isRefusedForType(text string) bool {
	return strings.Contains(text, "custom assignor") || strings.Contains(text, "GROUP_ID_NOT_FOUND") && !strings.Contains(text, "lost its membership")
}

func plural(n int, one, more string) string {
	if n == 1 {
		return one
	}
	return more
}

func sorts(g watch.Group) (classic, modern []watch.MemberRef) {
	for _, m := range g.Members {
		switch {
		case m.Classic == nil:
		case *m.Classic:
			classic = append(classic, m.MemberRef)
		default:
			modern = append(modern, m.MemberRef)
		}
	}
	return classic, modern
}

func saidBy(s Said) watch.MemberRef {
	ref := watch.MemberRef{ID: s.Member, ClientID: s.ClientID, Host: s.Host}
	if s.Instance != "" {
		ref.Instance = &s.Instance
	}
	return ref
}

// refusedWithin is how long after its last refusal a client is taken to be still refused.
// Clients try again after seconds.
const refusedWithin = 5 * time.Minute

// stillRefused returns how sure it is that a client is still refused, if its last refusal was
// at this time.
func (h *history) stillRefused(last time.Time) Sureness {
	if h.all[len(h.all)-1].At.Sub(last) > refusedWithin {
		return Possible
	}
	return Certain
}

// protocols finds clients that are refused for their protocols, and groups that alternate
// between assignors.
func (h *history) protocols() []*finding {
	var verdicts []*finding
	refused := map[string]watch.MemberRef{}
	v := find(ProtocolMismatch, Certain, "")
	fromElection, fromOthers := false, false
	var last time.Time
	for _, o := range h.said {
		if strings.Contains(o.Said.Error, "INCONSISTENT_GROUP_PROTOCOL") {
			last = o.At
			ref := saidBy(*o.Said)
			refused[ref.ID+ref.ClientID] = ref
			fromElection, fromOthers = fromElection || o.Said.inElection(), fromOthers || !o.Said.inElection()
			v.quote(o.At, o.Source, fmt.Sprintf("%s was rejected: %s", named(ref), o.Said.Error))
		}
	}
	if len(refused) > 0 {
		v.Members, v.Do = sortedRefs(refused), h.adviceOnProtocols(fromElection)
		group := ""
		for _, o := range h.looks {
			if o.Look.Assignor != nil {
				group = *o.Look.Assignor
			}
		}
		if group != "" {
			v.Evidence = append(v.Evidence, Evidence{At: h.looks[len(h.looks)-1].At.UTC(), Source: SourcePoll, Text: fmt.Sprintf("the group uses the protocol %q", group)})
		}
		is, are := "is", "are"
		if v.Sure = h.stillRefused(last); v.Sure == Possible {
			is, are = "was", "were"
		}
		v.Says = upperFirst(fmt.Sprintf("%s %s rejected: %s no protocol in common with the group.", namedAll(v.Members), plural(len(v.Members), is, are), plural(len(v.Members), "it has", "they have")))
		if fromElection && !fromOthers {
			v.Says = upperFirst(fmt.Sprintf("%s %s rejected: the group with this name is not an election.", namedAll(v.Members), plural(len(v.Members), is, are)))
		}
		verdicts = append(verdicts, v)
	}
	switches := 0
	switched := find(ProtocolMismatch, Likely, h.advise(doPreferTheSame))
	for _, r := range h.rounds {
		if r.before.Type != r.after.Type || r.before.Assignor == nil || r.after.Assignor == nil || *r.before.Assignor == *r.after.Assignor {
			continue
		}
		switches++
		switched.takes(r)
		switched.quote(r.at, r.source, fmt.Sprintf("%s: the assignor changed from %q to %q; %s", generationOf(r), *r.before.Assignor, *r.after.Assignor, changes(r)))
	}
	if switches > 0 {
		switched.Says = fmt.Sprintf("The group changed its assignor %s: its members prefer different assignors.", times(switches))
		if switches == 1 {
			switched.Sure = Possible
		}
		verdicts = append(verdicts, switched)
	}
	return verdicts
}
