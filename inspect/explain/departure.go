package explain

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// how is the way in which a member left the group.
type how int

const (
	// howUnknown: it left, or its session expired.
	howUnknown how = iota
	howLeft
	howExpired
	// howDropped: it did not join again while the group waited for it.
	howDropped
	// howReplaced: it is a static member and came back under another ID, in the same round.
	howReplaced
)

// departure is a member that went away.
type departure struct {
	round  *round
	member watch.Member
	// began is the round in which it joined, nil if it was there from the beginning.
	began *round
	// returned is the round in which the same client came back under another ID, or nil.
	returned *round
	// successor is the round in which the same client had joined under another ID before this
	// member was gone, or nil.
	successor *round
	next      string // the client's next member ID, by returned or successor; empty if there is none
	how       how
	saysOut   bool // the member itself logged that its session was over
	sure      Sureness
	why       []Evidence
}

// departures finds out which members went away, when and how.
func (h *history) departures() []*departure {
	var all []*departure
	claimed := map[string]bool{} // IDs of members that are the return of another one
	arrivals := map[who][]arrival{}
	for i, r := range h.rounds {
		for _, m := range r.joined {
			name := whoIs(m.MemberRef)
			arrivals[name] = append(arrivals[name], arrival{i, m.ID})
		}
	}
	began := map[string]*round{} // the last one in which a member joined, by ID
	for i, r := range h.rounds {
		for _, m := range r.left {
			d := &departure{round: r, member: m, began: began[m.ID]}
			alike := arrivals[whoIs(m.MemberRef)]
			if h.findSuccessor(i, d, alike, claimed); d.successor == nil {
				h.findReturn(i, d, alike, claimed)
			}
			h.findHow(d)
			all = append(all, d)
		}
		for _, m := range r.joined {
			began[m.ID] = r
		}
	}
	return all
}

// arrival is a member that joined in a round, by its place.
type arrival struct {
	round int
	id    string
}

// overlapWithin is how long the coordinator keeps a member that died before its successor
// joined, if its session timeout is not known: the longest one that brokers allow for KIP-848
// by default, plus the rounds before and after.
const overlapWithin = 75 * time.Second

// findSuccessor looks for the same client in a round shortly before, while no other member had
// that name. If more time passed, the group was scaled up and then down.
func (h *history) findSuccessor(i int, d *departure, alike []arrival, claimed map[string]bool) {
	m, within := d.member, overlapWithin
	if session := h.sessionOf(m); session > 0 {
		within = session + 15*time.Second
	}
	for _, a := range alike {
		if a.round >= i {
			return
		}
		if r := h.rounds[a.round]; !claimed[a.id] && h.rounds[i].at.Sub(r.at) <= within && r.was(m.ID) != nil && r.alike(m) == 1 {
			claimed[a.id] = true
			d.successor, d.next = r, a.id
			return
		}
	}
}

// sessionOf returns the session timeout of a member, or 0 if it is not known.
func (h *history) sessionOf(m watch.Member) time.Duration {
	return max(h.timeouts[m.ID].session, m.SessionTimeout.Duration())
}

func (h *history) findReturn(i int, d *departure, alike []arrival, claimed map[string]bool) {
	for _, a := range alike {
		if a.round >= i && !claimed[a.id] {
			claimed[a.id] = true
			d.returned, d.next = h.rounds[a.round], a.id
			return
		}
	}
}

// findHow finds out how a member went away, first by its own log.
func (h *history) findHow(d *departure) {
	d.sure = Possible
	r := d.round
	if _, back := r.replaced()[d.member.ID]; back {
		d.how = howReplaced
		if r.unseen == 0 {
			d.sure = Certain
		}
		return
	}
	if h.saidToLeave(d) {
		return
	}
	if h.saidOut(d) || h.wasDropped(d) {
		return
	}
	if said := h.saidOf(d.member, r.waitedOr(r.at).Add(-10*time.Second), r.at.Add(2*time.Minute), "lost"); said != nil && strings.Contains(said.Said.Error, "UNKNOWN_MEMBER_ID") {
		d.how, d.sure = howExpired, Certain
		d.quote(said.At, SourceMember, fmt.Sprintf("%s reported that it had lost its membership: %s", named(d.member.MemberRef), said.Said.Error))
		return
	}
	if h.saidItIsOut(d) || h.wasPlanning(d) || h.fellSilent(d) {
		return
	}
	if d.successor != nil && !h.outlived(d) {
		d.how, d.sure = howExpired, Likely
		d.quote(r.at, r.source, fmt.Sprintf("%s went away after a member of the same name had joined: it did not leave, so its session expired", named(d.member.MemberRef)))
		return
	}
	if h.handedOver(d) || h.wentEarly(d) {
		return
	}
	if d.member.Instance != nil {
		d.how, d.sure = howExpired, Likely
		d.quote(r.at, r.source, fmt.Sprintf("%s is a static member, so after stopping it stays in the group until its session expires", named(d.member.MemberRef)))
		return
	}
	h.saidNothing(d)
}

// handOverTakes is how long a member that stops gives the others to take over what it has, at most.
const handOverTakes = time.Minute

// handedOver reports whether the member's partitions had gone to others just before it went away. A
// session that ends takes the partitions with it.
func (h *history) handedOver(d *departure) bool {
	if len(d.member.Assigned) > 0 { // it got partitions again, as after a live reset
		return false
	}
	var last *round
	for _, r := range h.rounds {
		if r == d.round {
			break
		}
		if d.round.at.Sub(r.at) > handOverTakes { // most rounds of a long record
			continue
		}
		was, is := r.was(d.member.ID), r.is(d.member.ID)
		if was == nil || len(was.Assigned) == 0 || is != nil && len(is.Assigned) > 0 {
			continue
		}
		last = r
	}
	if last == nil {
		return false
	}
	last.handedOver = &d.member
	d.how, d.sure = howLeft, Likely
	d.quote(d.round.at, d.round.source, fmt.Sprintf("%s handed its partitions over before it went away, so it left gracefully", named(d.member.MemberRef)))
	return true
}

// wentEarly reports whether a static member was gone before its session could have ended. In a classic
// group all sessions begin anew with each generation.
func (h *history) wentEarly(d *departure) bool {
	r, session := d.round, h.sessionOf(d.member)
	if d.member.Instance == nil || r.before.Type != "classic" || r.previous == nil {
		return false
	}
	// A dead one that the generation still has is dropped after the rebalance timeout, for want of its SyncGroup.
	stayed, kept := r.at.Sub(r.previous.at), min(session, h.longestBefore(r))
	if stayed+r.previous.planned >= kept*8/10 {
		return false
	}
	d.how, d.sure = howLeft, Likely
	d.quote(r.at, r.source, fmt.Sprintf("%s went away %s after a rebalance, sooner than its session timeout of %s: it left, or was removed", named(d.member.MemberRef), about.Duration(max(stayed, 0)), about.Duration(session)))
	return true
}

// outlived reports whether the member was alive when its successor had joined. In a classic
// group it was, because it had to join again for that round.
func (h *history) outlived(d *departure) bool {
	if modern := d.member.Classic != nil || d.successor.after.Type != "classic"; !modern {
		return true
	}
	times := h.commitTimes(d.member, d.round)
	return len(times) > 0 && times[len(times)-1].After(d.successor.at.Add(2*time.Second))
}

func (d *departure) quote(at time.Time, source Source, text string) {
	d.why = append(d.why, Evidence{At: at.UTC(), Source: source, Text: text})
}

// waitedOr returns when the coordinator began to wait, or other if that was not seen.
func (r *round) waitedOr(other time.Time) time.Time {
	if r.waitedSince.IsZero() {
		return other
	}
	return r.waitedSince
}

// saidOut reports whether the group waited until the member's session ended, and the member
// logged that it was out at that time. Nobody is dropped that early.
func (h *history) saidOut(d *departure) bool {
	r := d.round
	longest, session := h.longestBefore(r), h.sessionOf(d.member)
	early := longest == 0 || session < longest && r.waited < longest-time.Second
	if r.waited < h.limits.Slow || session == 0 || r.waited > session+3*time.Second || !early {
		return false
	}
	from, to := r.waitedOr(r.at).Add(-10*time.Second), r.at.Add(2*time.Minute)
	said := h.saidOf(d.member, from, to, "fenced")
	if said == nil {
		said = h.saidOf(d.member, from, to, "lost")
		if said == nil || !strings.Contains(said.Said.Error, "UNKNOWN_MEMBER_ID") {
			return false
		}
	}
	d.how, d.sure, d.saysOut = howExpired, Certain, true
	d.quote(said.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", named(d.member.MemberRef), said.Said.Error))
	d.quote(r.waitedSince, r.waitSource, fmt.Sprintf("the group waited for at least %s and continued without it; its session timeout is %s", about.Duration(r.waited), about.Duration(session)))
	return true
}

// wasDropped reports whether the group waited for the member in vain.
func (h *history) wasDropped(d *departure) bool {
	r := d.round
	if r.waited < h.limits.Slow {
		return false
	}
	if !h.wasAwaited(d) {
		return false
	}
	longest, session := h.longestBefore(r), h.sessionOf(d.member)
	if session > 0 && r.waited+h.limits.Slow < longest {
		// Nobody is dropped that early: the member left, or its session ended.
		if r.waited < session*8/10 {
			return false
		}
		d.how, d.sure = howExpired, Likely
		d.quote(r.waitedSince, r.waitSource, fmt.Sprintf("the group waited for %s for at least %s and continued without it, before the rebalance timeout of %s expired; its session timeout is %s", named(d.member.MemberRef), about.Duration(r.waited), about.Duration(longest), about.Duration(session)))
		return true
	}
	d.how, d.sure = howDropped, Likely
	d.quote(r.waitedSince, r.waitSource, fmt.Sprintf("the group waited for %s for at least %s and continued without it", named(d.member.MemberRef), about.Duration(r.waited)))
	if longest > 0 {
		d.quote(r.at, r.source, fmt.Sprintf("the members' rebalance timeout is %s", about.Duration(longest)))
		if r.waited > longest*3/4 {
			d.sure = Certain
		}
	}
	return true
}

// wasAwaited reports whether the group waited for the member until its wait ended.
func (h *history) wasAwaited(d *departure) bool {
	if d.round.waitSource == SourceMember {
		// The wait continued after all others had joined.
		return d.round.expectedInVain
	}
	w := h.waitOf(d.round)
	// If the wait had begun before the first look, only the log shows who was there before.
	if w == nil || w.before == nil && d.round.source != SourceLog || w.before != nil && len(w.before.Members) == 0 {
		return false
	}
	_, there := w.last[d.member.ID]
	return there
}

func (h *history) waitOf(r *round) *wait {
	for i := range h.waits {
		if h.waits[i].from.Equal(r.waitedSince) {
			return &h.waits[i]
		}
	}
	return nil
}

// longestRebalance returns the longest rebalance timeout of a group's members, which is how
// long the group waits for any of them. It returns 0 if that is not known.
func (h *history) longestRebalance(g watch.Group) time.Duration {
	var longest time.Duration
	for _, m := range g.Members {
		longest = max(longest, h.timeouts[m.ID].rebalance, m.RebalanceTimeout.Duration())
	}
	return longest
}

// longestBefore is longestRebalance of the group before a round.
func (h *history) longestBefore(r *round) time.Duration {
	if r.longest == nil {
		r.longest = new(h.longestRebalance(r.before))
	}
	return *r.longest
}

// fellSilent reports whether commits show how the member went away. It stopped committing long
// before that, or it committed until then. Most clients commit only what they have handled, so
// silence counts only if there was something to handle.
func (h *history) fellSilent(d *departure) bool {
	r := d.round
	mine := h.commitTimes(d.member, r)
	if distinct(mine) < 4 {
		return false
	}
	every, longest := gaps(mine)
	until := r.waitedOr(r.at)
	last := mine[len(mine)-1]
	sinceLast := until.Sub(last)
	others := h.othersCommitted(d.member.ID, r)
	if !others.IsZero() && others.Before(until) {
		until = others
	}
	silent := until.Sub(last)
	session := h.sessionOf(d.member)
	enough := max(3*every, longest*3/2, 3*time.Second)
	if session > 0 {
		enough = max(3*every, longest*3/2, session*8/10)
	}
	switch {
	case silent >= enough:
		why := h.whyNotIdle(d.member, r, last, silent)
		if why == "" {
			return false // it may have had nothing to commit
		}
		d.how, d.sure = howExpired, Likely
		text := fmt.Sprintf("%s committed every %s, but nothing in the last %s before it went away, although %s", named(d.member.MemberRef), about.Duration(every), about.Duration(silent), why)
		if session > 0 {
			text += fmt.Sprintf("; its session timeout is %s", about.Duration(session))
		}
		d.quote(last, h.commitSource(), text)
		return true
	case session > 0 && sinceLast < session/2 && silent <= 2*every:
		d.how, d.sure = howLeft, Likely
		d.quote(last, h.commitSource(), fmt.Sprintf("%s last committed %s before it went away, within its session timeout of %s, so it left the group", named(d.member.MemberRef), about.Duration(max(sinceLast, 0)), about.Duration(session)))
		return true
	}
	return false
}

func (h *history) commitSource() Source {
	for _, all := range h.commits {
		return all[0].Source
	}
	return SourcePoll
}

// commitsWithin is how far back commits before a round count.
const commitsWithin = 2 * time.Minute

func sameAssignment(r *round, m watch.Member) bool {
	was := r.was(m.ID)
	return was != nil && reflect.DeepEqual(was.Assigned, m.Assigned)
}

// commitTimes returns when the partitions that a member had before a round were committed,
// since the member got them.
func (h *history) commitTimes(m watch.Member, r *round) []time.Time {
	since := h.assignedSince(m, r)
	var times []time.Time
	for _, topic := range m.Assigned {
		for _, p := range topic.Partitions {
			for _, o := range h.commits[partition{topic.Topic, p}] {
				if o.At.After(since) && o.At.Before(r.at) {
					times = append(times, o.At)
				}
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// othersCommitted returns when a member other than this one last committed before a round, or zero.
func (h *history) othersCommitted(id string, r *round) time.Time {
	if !r.hasCommits {
		r.hasCommits = true
		for _, m := range r.before.Members {
			times := h.commitTimes(m, r)
			if len(times) == 0 {
				continue
			}
			switch last := times[len(times)-1]; {
			case last.After(r.lastCommit):
				r.lastCommitter, r.lastCommit, r.secondCommit = m.ID, last, r.lastCommit
			case last.After(r.secondCommit):
				r.secondCommit = last
			}
		}
	}
	if r.lastCommitter == id {
		return r.secondCommit
	}
	return r.lastCommit
}

// gaps returns the usual and the longest time between commits that are not together.
func gaps(times []time.Time) (usual, longest time.Duration) {
	var all []time.Duration
	for i := 1; i < len(times); i++ {
		if gap := times[i].Sub(times[i-1]); gap > 50*time.Millisecond {
			all = append(all, gap)
		}
	}
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	return all[len(all)/2], all[len(all)-1]
}

// saidOf returns an event of this kind that the member logged within this time, or nil.
func (h *history) saidOf(m watch.Member, from, to time.Time, kind string) *Observation {
	first := firstOf(h.saidBy[m.ID], from, to, kind)
	if m.Instance != nil {
		if other := firstOf(h.saidByInstance[*m.Instance], from, to, kind); first == nil || other != nil && other.At.Before(first.At) {
			first = other
		}
	}
	return first
}

func firstOf(said []Observation, from, to time.Time, kind string) *Observation {
	for i := firstFrom(said, from); i < len(said) && !said[i].At.After(to); i++ {
		if said[i].Said.Kind == kind {
			return &said[i]
		}
	}
	return nil
}

// firstFrom returns the index of the first observation that is not before from.
func firstFrom(inOrder []Observation, from time.Time) int {
	i, _ := slices.BinarySearchFunc(inOrder, from, func(o Observation, at time.Time) int { return o.At.Compare(at) })
	return i
}
