package explain

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// departureKind is the way in which a member left the group.
type departureKind int

const (
	// departureUnknown: it either left or its session expired.
	departureUnknown departureKind = iota
	departureLeft
	departureExpired
	// departureEvicted: it did not rejoin within the rebalance timeout.
	departureEvicted
	// departureReplaced: a static member rejoined with a new ID, in the same rebalance or without one.
	departureReplaced
)

// departure is a member that was removed in a rebalance, or replaced in place.
type departure struct {
	rebalance *rebalance
	member    watch.Member
	// began is the rebalance in which it joined, or nil if that was not observed.
	began *rebalance
	// returned is the rebalance in which the client rejoined with a new ID, or
	// nil.
	returned *rebalance
	// successor is an earlier rebalance in which the client had already joined
	// with a new ID, or nil.
	successor    *rebalance
	next         string // the member ID from returned or successor, if any
	kind         departureKind
	loggedExpiry bool // the member logged that its session expired
	confidence   Sureness
	evidence     []Evidence
}

// departureClassifier determines how each member left.
type departureClassifier struct{ *history }

// departures finds and classifies all departures.
func (c departureClassifier) departures() []*departure {
	var all []*departure
	claimed := map[string]bool{} // member IDs already matched to a departure
	arrivals := map[identity][]arrival{}
	for i, r := range c.changes {
		for _, m := range r.joined {
			name := identityOf(m.MemberRef)
			arrivals[name] = append(arrivals[name], arrival{i, m.ID})
		}
	}
	began := map[string]*rebalance{} // latest join, by member ID
	for i, r := range c.changes {
		for _, m := range r.left {
			d := &departure{rebalance: r, member: m, began: began[m.ID]}
			sameName := arrivals[identityOf(m.MemberRef)]
			if next, isReplaced := r.replaced()[m.ID]; isReplaced {
				claimed[next.ID] = true
				d.returned, d.next = r, next.ID
			} else {
				c.findSuccessor(i, d, sameName, claimed)
			}
			if d.next == "" {
				c.findReturn(i, d, sameName, claimed)
			}
			c.classify(d)
			all = append(all, d)
		}
		for _, m := range r.joined {
			began[m.ID] = r
		}
	}
	return all
}

// arrival is a member that joined at the given index of history.changes.
type arrival struct {
	rebalance int
	id        string
}

// overlapWithin is how long a dead member can coexist with its successor if the
// session timeout is unknown: the default maximum for KIP-848, plus time for
// the rebalances before and after.
const overlapWithin = 75 * time.Second

// findSuccessor looks for a member of the same name that joined shortly before,
// while the name was unique. A longer gap suggests scaling up and then down.
func (c departureClassifier) findSuccessor(i int, d *departure, sameName []arrival, claimed map[string]bool) {
	m, within := d.member, overlapWithin
	if session := c.sessionOf(m); session > 0 {
		within = session + 15*time.Second
	}
	for _, a := range sameName {
		if a.rebalance >= i {
			return
		}
		if r := c.changes[a.rebalance]; !claimed[a.id] && c.changes[i].apart(r) <= within && r.memberBefore(m.ID) != nil && r.sameName(m) == 1 {
			claimed[a.id] = true
			d.successor, d.next = r, a.id
			return
		}
	}
}

// sessionOf returns a member's session timeout, or 0 if unknown.
func (obs *observations) sessionOf(m watch.Member) time.Duration {
	return max(obs.timeouts[m.ID].session, m.SessionTimeout.Duration())
}

func (c departureClassifier) findReturn(i int, d *departure, sameName []arrival, claimed map[string]bool) {
	for _, a := range sameName {
		if a.rebalance >= i && !claimed[a.id] {
			claimed[a.id] = true
			d.returned, d.next = c.changes[a.rebalance], a.id
			return
		}
	}
}

// classify sets how a member departed. It tries the strongest evidence first,
// starting with the member's own log.
func (c departureClassifier) classify(d *departure) {
	d.confidence = Possible
	r := d.rebalance
	if _, back := r.replaced()[d.member.ID]; back {
		d.kind = departureReplaced
		if r.unseen == 0 {
			d.confidence = Certain
		}
		return
	}
	if c.loggedLeave(d) {
		return
	}
	if c.loggedExpiry(d) || c.wasDropped(d) {
		return
	}
	if report := c.firstEvent(d.member, r.waitedOr(r.at).Add(-10*time.Second), r.at.Add(2*time.Minute), eventLost); report != nil && strings.Contains(report.Said.Error, "UNKNOWN_MEMBER_ID") {
		d.kind, d.confidence = departureExpired, Certain
		d.addEvidence(report.At, SourceMember, fmt.Sprintf("%s reported that it had lost its membership: %s", memberName(d.member.MemberRef), report.Said.Error))
		return
	}
	if c.loggedEviction(d) || c.wasAssigning(d) || c.classifyByCommits(d) {
		return
	}
	if d.successor != nil && !c.outlived(d) && c.mayHaveExpired(d) {
		d.kind = departureExpired
		session := cmp.Or(c.sessionOf(d.member), defaultSession)
		if r.apart(d.successor) >= session/2 { // a shorter overlap also fits an idle member that a deployment replaces
			d.confidence = Likely
		}
		d.addEvidence(r.at, r.source, fmt.Sprintf("%s went away after a member of the same name had joined: it did not leave, so its session expired", memberName(d.member.MemberRef)))
		return
	}
	if c.handedOver(d) || c.leftEarly(d) {
		return
	}
	if d.member.Instance != nil {
		d.kind, d.confidence = departureExpired, Likely
		d.addEvidence(r.at, r.source, fmt.Sprintf("%s is a static member, so after stopping it stays in the group until its session expires", memberName(d.member.MemberRef)))
		return
	}
	c.assumeExpired(d)
}

// maxHandover is how long before leaving a member may hand over its partitions.
const maxHandover = time.Minute

// handedOver reports whether the member's partitions moved to others shortly
// before it departed. A member whose session expires keeps them until the end.
func (c departureClassifier) handedOver(d *departure) bool {
	if len(d.member.Assigned) > 0 { // it may have regained partitions, as after a live reset
		return false
	}
	var last *rebalance
	for _, r := range c.rebalances {
		if r == d.rebalance {
			break
		}
		if d.rebalance.at.Sub(r.at) > maxHandover { // skips most of a long history cheaply
			continue
		}
		previous := r.memberBefore(d.member.ID)
		current := r.memberAfter(d.member.ID)
		keepsPartitions := current != nil && len(current.Assigned) > 0
		if previous == nil || len(previous.Assigned) == 0 || keepsPartitions {
			continue
		}
		last = r
	}
	if last == nil {
		return false
	}
	last.handedOver = &d.member
	d.kind, d.confidence = departureLeft, Likely
	d.addEvidence(d.rebalance.at, d.rebalance.source, fmt.Sprintf("%s handed its partitions over before it went away, so it left gracefully", memberName(d.member.MemberRef)))
	return true
}

// leftEarly reports whether a static member departed before its session could
// have expired. In a classic group, every generation restarts all sessions.
func (c departureClassifier) leftEarly(d *departure) bool {
	r := d.rebalance
	session := c.sessionOf(d.member)
	if d.member.Instance == nil || r.before.Type != "classic" || r.previous == nil {
		return false
	}
	// A dead member in the new generation sends no SyncGroup, so the rebalance
	// timeout can remove it sooner.
	stayed := r.at.Sub(r.previous.at)
	kept := min(session, c.longestBefore(r))
	if stayed+r.previous.assignTime >= kept*8/10 {
		return false
	}
	d.kind, d.confidence = departureLeft, Likely
	d.addEvidence(r.at, r.source, fmt.Sprintf("%s went away %s after a rebalance, sooner than its session timeout of %s: it left, or was removed", memberName(d.member.MemberRef), about.Duration(max(stayed, 0)), about.Duration(session)))
	return true
}

// outlived reports whether the member was still alive after its successor
// joined. In a classic group it must have been, since it rejoined for that
// rebalance.
func (c departureClassifier) outlived(d *departure) bool {
	if isKIP848 := d.member.Classic != nil || d.successor.after.Type != "classic"; !isKIP848 {
		return true
	}
	times := c.commitTimes(d.member, d.rebalance)
	return len(times) > 0 && times[len(times)-1].After(d.successor.at.Add(2*time.Second))
}

// overlapsBriefly reports whether a member departed just after its successor had joined. A crashed process
// restarts early in its session, so that suggests a graceful replacement.
func (d *departure) overlapsBriefly() bool { return d.rebalance.apart(d.successor) <= defaultHeartbeat }

// mayHaveExpired reports whether a member with a successor can have been silent for a whole session.
func (c departureClassifier) mayHaveExpired(d *departure) bool {
	var alive time.Time
	if d.began != nil {
		alive = d.began.at
	}
	if commits := c.commitTimes(d.member, d.successor); len(commits) > 0 {
		alive = commits[len(commits)-1]
	}
	session := cmp.Or(c.sessionOf(d.member), defaultSession)
	wasSilent := d.rebalance.at.Sub(alive) >= session*8/10
	return wasSilent && !d.overlapsBriefly()
}

func (d *departure) addEvidence(at time.Time, source Source, text string) {
	d.evidence = append(d.evidence, Evidence{At: at.UTC(), Source: source, Text: text})
}

// waitedOr returns when the coordinator began waiting, or other if that was not
// observed.
func (r *rebalance) waitedOr(other time.Time) time.Time {
	if r.waitedSince.IsZero() {
		return other
	}
	return r.waitedSince
}

// loggedExpiry reports whether the group waited for about the member's session
// timeout, and the member logged its removal. The wait must be shorter than the
// rebalance timeout, to rule out a slow rejoin.
func (c departureClassifier) loggedExpiry(d *departure) bool {
	r := d.rebalance
	longest := c.longestBefore(r)
	session := c.sessionOf(d.member)
	precedesTimeout := session < longest && r.waited < longest-time.Second
	early := longest == 0 || precedesTimeout
	if r.waited < c.limits.Slow || session == 0 || r.waited > session+3*time.Second || !early {
		return false
	}
	from := r.waitedOr(r.at).Add(-10 * time.Second)
	to := r.at.Add(2 * time.Minute)
	report := c.firstEvent(d.member, from, to, eventFenced)
	if report == nil {
		report = c.firstEvent(d.member, from, to, eventLost)
		if report == nil || !strings.Contains(report.Said.Error, "UNKNOWN_MEMBER_ID") {
			return false
		}
	}
	d.kind = departureExpired
	d.confidence = Certain
	d.loggedExpiry = true
	d.addEvidence(report.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", memberName(d.member.MemberRef), report.Said.Error))
	d.addEvidence(r.waitedSince, r.waitSource, fmt.Sprintf("the group waited for at least %s and continued without it; its session timeout is %s", about.Duration(r.waited), about.Duration(session)))
	return true
}

// wasDropped reports whether the group waited for the member and then continued
// without it.
func (c departureClassifier) wasDropped(d *departure) bool {
	r := d.rebalance
	waited := c.awaited(d)
	if waited < c.limits.Slow {
		return false
	}
	longest := c.longestBefore(r)
	session := c.sessionOf(d.member)
	if session > 0 && waited+c.limits.Slow < longest {
		// Too early for the rebalance timeout: the member left, or its session
		// expired.
		if waited < session*8/10 {
			return false
		}
		d.kind, d.confidence = departureExpired, Likely
		d.addEvidence(r.waitedSince, r.waitSource, fmt.Sprintf("the group waited for %s for at least %s and continued without it, before the rebalance timeout of %s expired; its session timeout is %s", memberName(d.member.MemberRef), about.Duration(waited), about.Duration(longest), about.Duration(session)))
		return true
	}
	d.kind, d.confidence = departureEvicted, Likely
	d.addEvidence(r.waitedSince, r.waitSource, fmt.Sprintf("the group waited for %s for at least %s and continued without it", memberName(d.member.MemberRef), about.Duration(waited)))
	if longest > 0 {
		d.addEvidence(r.at, r.source, fmt.Sprintf("the members' rebalance timeout is %s", about.Duration(longest)))
		if waited > longest*3/4 {
			d.confidence = Certain
		}
	}
	return true
}

func (obs *observations) waitOf(r *rebalance) *wait {
	for i := range obs.waits {
		if obs.waits[i].from.Equal(r.waitedSince) {
			return &obs.waits[i]
		}
	}
	return nil
}

// longestRebalance returns the group's effective rebalance timeout, the longest
// among its members, or 0 if unknown.
func (obs *observations) longestRebalance(g watch.Group) time.Duration {
	var longest time.Duration
	for _, m := range g.Members {
		longest = max(longest, obs.timeouts[m.ID].rebalance, m.RebalanceTimeout.Duration())
	}
	return longest
}

// longestBefore caches longestRebalance for the group before r.
func (obs *observations) longestBefore(r *rebalance) time.Duration {
	if r.longest == nil {
		r.longest = new(obs.longestRebalance(r.before))
	}
	return *r.longest
}

// classifyByCommits infers an expired session if commits stopped long before
// the departure, and a leave if they continued until then. Most clients commit
// only after processing records, so silence counts only if records were
// waiting.
func (c departureClassifier) classifyByCommits(d *departure) bool {
	r := d.rebalance
	ownCommits := c.commitTimes(d.member, r)
	if countBursts(ownCommits) < 4 {
		return false
	}
	every, longest := gaps(ownCommits)
	until := r.waitedOr(r.at)
	last := ownCommits[len(ownCommits)-1]
	sinceLast := until.Sub(last)
	others := c.othersCommitted(d.member.ID, r)
	if !others.IsZero() && others.Before(until) {
		until = others
	}
	silent := until.Sub(last)
	session := c.sessionOf(d.member)
	enough := max(3*every, longest*3/2, 3*time.Second)
	if session > 0 {
		enough = max(3*every, longest*3/2, session*8/10)
	}
	switch {
	case silent >= enough:
		reason := c.whyNotIdle(d.member, r, last, silent)
		if reason == "" {
			return false // it may have been idle
		}
		d.kind, d.confidence = departureExpired, Likely
		text := fmt.Sprintf("%s committed every %s, but nothing in the last %s before it went away, although %s", memberName(d.member.MemberRef), about.Duration(every), about.Duration(silent), reason)
		if session > 0 {
			text += fmt.Sprintf("; its session timeout is %s", about.Duration(session))
		}
		d.addEvidence(last, c.commitSource(), text)
		return true
	case session > 0 && sinceLast < session/2 && silent <= 2*every:
		d.kind, d.confidence = departureLeft, Likely
		d.addEvidence(last, c.commitSource(), fmt.Sprintf("%s last committed %s before it went away, within its session timeout of %s, so it left the group", memberName(d.member.MemberRef), about.Duration(max(sinceLast, 0)), about.Duration(session)))
		return true
	}
	return false
}

func (obs *observations) commitSource() Source {
	for _, all := range obs.commits {
		return all[0].Source
	}
	return SourcePoll
}

func sameAssignment(r *rebalance, m watch.Member) bool {
	previous := r.memberBefore(m.ID)
	return previous != nil && reflect.DeepEqual(previous.Assigned, m.Assigned)
}

// commitTimes returns the sorted commit times of a member's partitions, from
// their assignment until r.
func (h *history) commitTimes(m watch.Member, r *rebalance) []time.Time {
	since := h.assignedSince(m, r)
	var times []time.Time
	for _, topic := range m.Assigned {
		for _, p := range topic.Partitions {
			for _, o := range h.commits[topicpart.Of(topic.Topic, p)] {
				if o.At.After(since) && o.At.Before(r.at) {
					times = append(times, o.At)
				}
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// othersCommitted returns the last commit before r by any other member, or
// zero.
func (c departureClassifier) othersCommitted(id string, r *rebalance) time.Time {
	if !r.hasCommits {
		r.hasCommits = true
		for _, m := range r.before.Members {
			times := c.commitTimes(m, r)
			if len(times) == 0 {
				continue
			}
			switch last := times[len(times)-1]; {
			case last.After(r.lastCommit):
				r.secondCommit = r.lastCommit
				r.lastCommitter, r.lastCommit = m.ID, last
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

// gaps returns the median and the longest interval between commits, ignoring
// intervals within one burst.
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

// firstEvent returns the member's first event of a kind in [from, to], or nil.
func (obs *observations) firstEvent(m watch.Member, from, to time.Time, kind string) *Observation {
	first := firstOf(obs.eventsBy[m.ID], from, to, kind)
	if m.Instance != nil {
		other := firstOf(obs.eventsByInstance[*m.Instance], from, to, kind)
		if other != nil && (first == nil || other.At.Before(first.At)) {
			first = other
		}
	}
	return first
}

func firstOf(events []Observation, from, to time.Time, kind string) *Observation {
	for i := firstFrom(events, from); i < len(events) && !events[i].At.After(to); i++ {
		if events[i].Said.Kind == kind {
			return &events[i]
		}
	}
	return nil
}

// firstFrom returns the index of the first observation at or after from.
func firstFrom(inOrder []Observation, from time.Time) int {
	i, _ := slices.BinarySearchFunc(inOrder, from, func(o Observation, at time.Time) int { return o.At.Compare(at) })
	return i
}
