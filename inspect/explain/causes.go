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

// followWithin is the longest time between the two rebalances of a cooperative
// change.
const followWithin = 15 * time.Second

// detectUnreadable finds members whose metadata cannot be decoded. Without direct
// evidence, it looks for an assignor that has kept failing since a member
// joined.
func detectUnreadable(h *history) []*finding {
	if verdict := detectUndecoded(h, true); verdict != nil {
		return []*finding{verdict}
	}
	verdict := newFinding(UnreadableMetadata, Certain, h.advise(adviceRepair))
	for _, w := range h.waits {
		if !w.assignorFails() {
			continue
		}
		failedSyncs := w.failedSyncs()
		verdict.Sure = Likely
		isBrief := failedSyncs < minFailedSyncs && w.completing() < longUnsettled
		mayBeSlowLeader := failedSyncs == 0 && !outlasts(h, w)
		if isBrief || mayBeSlowLeader {
			verdict.Sure = Possible
		}
		suspects := w.newcomers()
		verdict.Members = sortedRefs(suspects)
		if failedSyncs == 0 {
			verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("all members had joined by then, but no assignment arrived for at least %s; a leader whose assignor ran that long would be evicted for missing heartbeats", about.Duration(w.completing())))
		} else {
			verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("since then the group went from CompletingRebalance back to PreparingRebalance %s without becoming stable: members join, but the leader's assignor fails", times(w.failedSyncs())))
		}
		if w.before != nil && len(suspects) > 0 {
			verdict.addEvidence(w.from, SourcePoll, fmt.Sprintf("it began when %s joined", memberNames(verdict.Members)))
			verdict.Says = fmt.Sprintf("The leader's assignor has been failing since %s joined: most likely it cannot decode the metadata of %s.", memberNames(verdict.Members), plural(len(verdict.Members), "that member", "those members"))
		} else {
			verdict.Says = "The leader's assignor keeps failing: most likely it cannot decode a member's metadata."
		}
		return []*finding{verdict}
	}
	return nil
}

// minFailedSyncs is how many failed assignments rule out a coincidence.
const minFailedSyncs = 3

// longUnsettled is how long a group must be unstable for fewer than
// minFailedSyncs failures to count. Clients back off between attempts.
const longUnsettled = 10 * time.Second

// outlasts reports whether the group waited for an assignment well beyond the
// session timeout, which would have evicted a leader that was merely slow.
func outlasts(h *history, w wait) bool {
	var longest time.Duration
	for id := range w.members {
		longest = max(longest, h.timeouts[id].session)
	}
	return longest > 0 && w.completing() > longest*3/2
}

// assignorFails reports whether the leader's assignor failed and forced the
// members to rejoin.
func (w wait) assignorFails() bool {
	failedSyncs := w.failedSyncs()
	unsettled := w.to.Sub(w.from)
	if failedSyncs < minFailedSyncs && w.before != nil && len(w.newcomers()) == 0 {
		return false // the leader decoded the same members before
	}
	again := failedSyncs > 0 && (failedSyncs >= minFailedSyncs || unsettled >= longUnsettled) && w.completing() >= w.preparing()
	return again || w.noAssignment()
}

// noAssignment reports whether no assignment arrived for a long time after a
// new member joined. Polls can miss the brief rejoin phases.
func (w wait) noAssignment() bool { return w.completing() >= longUnsettled && len(w.newcomers()) > 0 }

// newcomers returns the members that were not in the group before, under any
// ID.
func (w wait) newcomers() map[string]watch.MemberRef {
	found := map[string]watch.MemberRef{}
	for id, m := range w.members {
		if w.before != nil && slices.ContainsFunc(w.before.Members, func(b watch.Member) bool { return identityOf(b.MemberRef) == identityOf(m.MemberRef) }) {
			continue // an existing client, possibly with a new member ID
		}
		found[id] = m.MemberRef
	}
	return found
}

// detectBetweenTypes finds groups that mix protocols, change type, or reject members
// for their protocol. A completed migration is an ordinary rebalance.
func detectBetweenTypes(h *history, ordinary *finding) []*finding {
	found := mixedTypes(h)
	claimant := ordinary
	if len(found) > 0 {
		claimant = found[0]
	}
	for _, r := range h.rebalances {
		if r.before.Type != r.after.Type {
			claimant.claim(r)
		}
	}
	return found
}

func mixedTypes(h *history) []*finding {
	verdict := newFinding(BetweenTypes, Certain, adviceFinishMigration)
	var mixed *Observation
	flips := 0
	var last string
	for i := range h.polls {
		o := &h.polls[i]
		if last != "" && last != o.Look.Type {
			flips++
			verdict.addEvidence(o.At, o.Source, fmt.Sprintf("the group's type changed from %s to %s", last, o.Look.Type))
		}
		last = o.Look.Type
		classic, kip848 := splitByProtocol(*o.Look)
		if len(classic) > 0 && len(kip848) > 0 {
			mixed = o
		} else if o.Look.Settled() {
			mixed = nil
		}
	}
	serverSide := h.serverSideEvents()
	for _, o := range serverSide {
		verdict.addEvidence(o.At, SourceMember, fmt.Sprintf("%s, which uses the classic protocol, reported server-side assignment: a KIP-848 member had joined", memberName(refOf(*o.Said))))
	}
	if mixed == nil && len(h.polls) == 0 && len(serverSide) > 0 {
		for _, o := range serverSide {
			verdict.Members = append(verdict.Members, refOf(*o.Said))
		}
		verdict.Says = fmt.Sprintf("The group is partly migrated: %s still %s the classic protocol, and others use KIP-848.", memberNames(verdict.Members), plural(len(verdict.Members), "uses", "use"))
		return []*finding{verdict}
	}
	if mixed != nil {
		classic, kip848 := splitByProtocol(*mixed.Look)
		verdict.Members = classic
		verdict.addEvidence(mixed.At, mixed.Source, fmt.Sprintf("%d of %d members use the classic protocol: %s", len(classic), len(classic)+len(kip848), memberNames(classic)))
		verdict.Says = fmt.Sprintf("The group is partly migrated: %s still %s the classic protocol, and the others use KIP-848.", memberNames(classic), plural(len(classic), "uses", "use"))
		return []*finding{verdict}
	}
	var rejected time.Time
	involved := map[string]watch.MemberRef{}
	for _, o := range h.events {
		if isRejectedForType(o.Said.Error) {
			rejected = o.At
			ref := refOf(*o.Said)
			involved[cmp.Or(ref.ID, ref.ClientID)] = ref
			verdict.addEvidence(o.At, o.Source, fmt.Sprintf("%s was rejected: %s", memberName(refOf(*o.Said)), o.Said.Error))
		}
	}
	if len(involved) > 0 {
		verdict.Sure = stillRejected(h, rejected)
		verdict.Do = adviceAllowMigration
		verdict.Members = sortedRefs(involved)
		verdict.Says = fmt.Sprintf("The group does not accept KIP-848 members: %s, which %s that protocol, %s rejected.", memberNames(verdict.Members), plural(len(verdict.Members), "uses", "use"), plural(len(verdict.Members), "was", "were"))
		return []*finding{verdict}
	}
	if flips >= 2 {
		verdict.Sure = Likely
		verdict.Says = fmt.Sprintf("The group changed its type %s: members of both protocols alternate.", times(flips))
		return []*finding{verdict}
	}
	return nil
}

// isRejectedForType reports whether an error means that a group of another type
// rejected a KIP-848 member. The code is GROUP_ID_NOT_FOUND, which existing
// members also get when their group is deleted.
func isRejectedForType(text string) bool {
	isJoinRejected := strings.Contains(text, "GROUP_ID_NOT_FOUND") && !strings.Contains(text, "lost its membership")
	return strings.Contains(text, "custom assignor") || isJoinRejected
}

func plural(n int, singular, more string) string {
	if n == 1 {
		return singular
	}
	return more
}

func splitByProtocol(g watch.Group) (classic, kip848 []watch.MemberRef) {
	for _, m := range g.Members {
		switch {
		case m.Classic == nil:
		case *m.Classic:
			classic = append(classic, m.MemberRef)
		default:
			kip848 = append(kip848, m.MemberRef)
		}
	}
	return classic, kip848
}

func refOf(s MemberEvent) watch.MemberRef {
	ref := watch.MemberRef{ID: s.Member, ClientID: s.ClientID, Host: s.Host}
	if s.Instance != "" {
		ref.Instance = &s.Instance
	}
	return ref
}

// rejectedWithin is how long after its last rejection a client still counts as
// rejected. Clients retry within seconds.
const rejectedWithin = 5 * time.Minute

// stillRejected returns the confidence that a client last rejected at last is
// still being rejected.
func stillRejected(h *history, last time.Time) Sureness {
	if h.all[len(h.all)-1].At.Sub(last) > rejectedWithin {
		return Possible
	}
	return Certain
}

// detectProtocols finds clients rejected for their protocols, and groups that
// alternate between assignors.
func detectProtocols(h *history) []*finding {
	var verdicts []*finding
	rejected := map[string]watch.MemberRef{}
	verdict := newFinding(ProtocolMismatch, Certain, "")
	fromElection, fromOthers := false, false
	var last time.Time
	for _, o := range h.events {
		if strings.Contains(o.Said.Error, "INCONSISTENT_GROUP_PROTOCOL") {
			last = o.At
			ref := refOf(*o.Said)
			rejected[ref.ID+ref.ClientID] = ref
			fromElection = fromElection || o.Said.inElection()
			fromOthers = fromOthers || !o.Said.inElection()
			verdict.addEvidence(o.At, o.Source, fmt.Sprintf("%s was rejected: %s", memberName(ref), o.Said.Error))
		}
	}
	if len(rejected) > 0 {
		verdict.Members = sortedRefs(rejected)
		verdict.Do = adviceOnProtocols(h, fromElection)
		group := ""
		for _, o := range h.polls {
			if o.Look.Assignor != nil {
				group = *o.Look.Assignor
			}
		}
		if group != "" {
			verdict.Evidence = append(verdict.Evidence, Evidence{At: h.polls[len(h.polls)-1].At.UTC(), Source: SourcePoll, Text: fmt.Sprintf("the group uses the protocol %q", group)})
		}
		is, are := "is", "are"
		verdict.Sure = stillRejected(h, last)
		if verdict.Sure == Possible {
			is, are = "was", "were"
		}
		verdict.Says = upperFirst(fmt.Sprintf("%s %s rejected: %s no protocol in common with the group.", memberNames(verdict.Members), plural(len(verdict.Members), is, are), plural(len(verdict.Members), "it has", "they have")))
		if fromElection && !fromOthers {
			verdict.Says = upperFirst(fmt.Sprintf("%s %s rejected: the group with this name is not an election.", memberNames(verdict.Members), plural(len(verdict.Members), is, are)))
		}
		verdicts = append(verdicts, verdict)
	}
	switches := 0
	switched := newFinding(ProtocolMismatch, Likely, h.advise(advicePreferTheSame))
	for _, r := range h.rebalances {
		if r.before.Type != r.after.Type || r.before.Assignor == nil || r.after.Assignor == nil || *r.before.Assignor == *r.after.Assignor {
			continue
		}
		switches++
		switched.claim(r)
		switched.addEvidence(r.at, r.source, fmt.Sprintf("%s: the assignor changed from %q to %q; %s", generationOf(r), *r.before.Assignor, *r.after.Assignor, describeChanges(r)))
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
