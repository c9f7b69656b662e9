package explain

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// loggedLeave reports whether the member logged that it left. Closing does not
// count for a static member, which stays until its session expires.
func (c departureClassifier) loggedLeave(d *departure) bool {
	from := d.rebalance.waitedOr(d.rebalance.at).Add(-2 * time.Minute)
	to := d.rebalance.at.Add(2 * time.Minute)
	report := c.firstEvent(d.member, from, to, eventLeft)
	if report == nil && d.member.Instance == nil {
		report = c.firstEvent(d.member, from, to, eventClosed)
	}
	if report == nil {
		return false
	}
	d.kind, d.confidence = departureLeft, Certain
	d.addEvidence(report.At, SourceMember, fmt.Sprintf("%s reported that it left", memberName(d.member.MemberRef)))
	return true
}

// loggedEviction reports whether a KIP-848 member logged that it was fenced or
// lost its partitions around the time of its removal. That means that its
// heartbeats timed out or were rejected.
func (c departureClassifier) loggedEviction(d *departure) bool {
	r := d.rebalance
	if r.after.Type == "classic" || len(r.before.Members) == 0 {
		return false
	}
	from, to := r.at.Add(-overlapWithin), r.at.Add(2*time.Minute)
	report := c.firstEvent(d.member, from, to, eventFenced)
	if report == nil {
		report = c.firstEvent(d.member, from, to, eventLost)
	}
	if report == nil {
		return false
	}
	d.kind, d.confidence = departureExpired, Likely
	if r.source == SourceMember {
		d.confidence = Possible // the removal itself was not observed
	}
	d.addEvidence(report.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", memberName(d.member.MemberRef), report.Said.Error))
	return true
}

// assumeExpired infers an expired session if the member has a log that shows no
// leave, as for a crashed or disconnected process. The log may be incomplete,
// so the result is never certain.
func (c departureClassifier) assumeExpired(d *departure) {
	events := c.eventsBy[d.member.ID]
	hasLog := false
	for _, o := range events {
		hasLog = hasLog || o.Said.Kind == eventJoining || o.Said.Kind == eventAssigned
	}
	last := lastBefore(events, d.rebalance.at, func(s MemberEvent) bool {
		switch s.Kind {
		case eventSyncing, eventElected, eventPlanned, eventAssigned:
			return true // these events follow a coordinator response
		}
		return false
	})
	session := c.sessionOf(d.member)
	if !hasLog || last == nil || session == 0 || d.rebalance.at.Sub(last.At) < session*8/10 {
		return // no usable log, or too early for a session timeout
	}
	d.kind = departureExpired
	isOut := func(s MemberEvent) bool { return s.Kind == eventFenced || s.Kind == eventLost }
	if o := lastBefore(events, d.rebalance.at.Add(2*time.Minute), isOut); o != nil && o.At.After(d.rebalance.at.Add(-2*time.Minute)) {
		d.confidence = Likely
		d.addEvidence(o.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", memberName(d.member.MemberRef), o.Said.Error))
	} else {
		d.confidence = Possible
		d.addEvidence(last.At, SourceMember, fmt.Sprintf("%s did not report leaving, or its log ends earlier: its last event is %q; its session timeout is %s", memberName(d.member.MemberRef), last.Said.Kind, about.Duration(session)))
	}
}

// lastBefore returns the last matching observation at or before the deadline, or nil.
func lastBefore(all []Observation, deadline time.Time, fits func(MemberEvent) bool) *Observation {
	var last *Observation
	for i := range all {
		if all[i].At.After(deadline) {
			break
		}
		if fits(*all[i].Said) {
			last = &all[i]
		}
	}
	return last
}

// refIn returns the group's reference to a member, or one derived from its ID.
func refIn(g watch.Group, id string) watch.MemberRef {
	for i := range g.Members {
		if g.Members[i].ID == id {
			return g.Members[i].MemberRef
		}
	}
	return watch.MemberRef{ID: id, ClientID: nameIn(id)}
}
