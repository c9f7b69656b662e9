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
	said := c.firstEvent(d.member, from, to, "left")
	if said == nil && d.member.Instance == nil {
		said = c.firstEvent(d.member, from, to, "closed")
	}
	if said == nil {
		return false
	}
	d.how, d.sure = howLeft, Certain
	d.quote(said.At, SourceMember, fmt.Sprintf("%s reported that it left", named(d.member.MemberRef)))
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
	said := c.firstEvent(d.member, from, to, "fenced")
	if said == nil {
		said = c.firstEvent(d.member, from, to, "lost")
	}
	if said == nil {
		return false
	}
	d.how, d.sure = howExpired, Likely
	if r.source == SourceMember {
		d.sure = Possible // the removal itself was not observed
	}
	d.quote(said.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", named(d.member.MemberRef), said.Said.Error))
	return true
}

// assumeExpired infers an expired session if the member has a log that shows no
// leave, as for a crashed or disconnected process. The log may be incomplete,
// so the result is never certain.
func (c departureClassifier) assumeExpired(d *departure) {
	said := c.eventsBy[d.member.ID]
	hasLog := false
	for _, o := range said {
		hasLog = hasLog || o.Said.Kind == "joining" || o.Said.Kind == "assigned"
	}
	last := lastBefore(said, d.rebalance.at, func(s MemberEvent) bool {
		switch s.Kind {
		case "syncing", "elected", "planned", "assigned":
			return true // these events follow a coordinator response
		}
		return false
	})
	session := c.sessionOf(d.member)
	if !hasLog || last == nil || session == 0 || d.rebalance.at.Sub(last.At) < session*8/10 {
		return // no usable log, or too early for a session timeout
	}
	d.how = howExpired
	isOut := func(s MemberEvent) bool { return s.Kind == "fenced" || s.Kind == "lost" }
	if o := lastBefore(said, d.rebalance.at.Add(2*time.Minute), isOut); o != nil && o.At.After(d.rebalance.at.Add(-2*time.Minute)) {
		d.sure = Likely
		d.quote(o.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", named(d.member.MemberRef), o.Said.Error))
	} else {
		d.sure = Possible
		d.quote(last.At, SourceMember, fmt.Sprintf("%s did not report leaving, or its log ends earlier: its last event is %q; its session timeout is %s", named(d.member.MemberRef), last.Said.Kind, about.Duration(session)))
	}
}

// lastBefore returns the last matching observation at or before by, or nil.
func lastBefore(all []Observation, by time.Time, fits func(MemberEvent) bool) *Observation {
	var last *Observation
	for i := range all {
		if all[i].At.After(by) {
			break
		}
		if fits(*all[i].Said) {
			last = &all[i]
		}
	}
	return last
}

// causesOf returns the causes of one kind that the leader logged.
func (r *rebalance) causesOf(kind string) []MemberEventCause {
	var of []MemberEventCause
	for _, c := range r.causes {
		if c.Kind == kind {
			of = append(of, c)
		}
	}
	return of
}

// describeCauses formats the causes that the leader logged.
func (r *rebalance) describeCauses() string {
	var words []string
	for _, c := range r.causes {
		words = append(words, c.String())
	}
	return few(words, ", ")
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
