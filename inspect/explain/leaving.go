package explain

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// saidToLeave reports whether the member logged that it left. A static member that closes stays
// in the group until its session ends.
func (h *history) saidToLeave(d *departure) bool {
	from, to := d.round.waitedOr(d.round.at).Add(-2*time.Minute), d.round.at.Add(2*time.Minute)
	said := h.saidOf(d.member, from, to, "left")
	if said == nil && d.member.Instance == nil {
		said = h.saidOf(d.member, from, to, "closed")
	}
	if said == nil {
		return false
	}
	d.how, d.sure = howLeft, Certain
	d.quote(said.At, SourceMember, fmt.Sprintf("%s reported that it left", named(d.member.MemberRef)))
	return true
}

// saidItIsOut reports whether a member of KIP-848 logged that it was out of the group, around
// the time when the coordinator removed it. Its client has lost all its partitions by then,
// because its heartbeats were not answered or were refused.
func (h *history) saidItIsOut(d *departure) bool {
	r := d.round
	if r.after.Type == "classic" || len(r.before.Members) == 0 {
		return false
	}
	from, to := r.at.Add(-overlapWithin), r.at.Add(2*time.Minute)
	said := h.saidOf(d.member, from, to, "fenced")
	if said == nil {
		said = h.saidOf(d.member, from, to, "lost")
	}
	if said == nil {
		return false
	}
	d.how, d.sure = howExpired, Likely
	if r.source == SourceMember {
		d.sure = Possible // it is not known whether the coordinator removed it
	}
	d.quote(said.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", named(d.member.MemberRef), said.Said.Error))
	return true
}

// saidNothing assumes that the member's session expired if the member logged what it does, but
// not that it left, or if it logged that the coordinator does not acknowledge it any more. A
// process that dies or is cut off logs no more than that. But a log may also be incomplete, so
// this is never certain.
func (h *history) saidNothing(d *departure) {
	said := h.saidBy[d.member.ID]
	tells := false
	for _, o := range said {
		tells = tells || o.Said.Kind == "joining" || o.Said.Kind == "assigned"
	}
	last := lastBefore(said, d.round.at, func(s Said) bool {
		switch s.Kind {
		case "syncing", "elected", "planned", "assigned":
			return true // the coordinator had answered the member
		}
		return false
	})
	session := h.sessionOf(d.member)
	if !tells || last == nil || session == 0 || d.round.at.Sub(last.At) < session*8/10 {
		return // its session cannot have ended yet
	}
	d.how = howExpired
	isOut := func(s Said) bool { return s.Kind == "fenced" || s.Kind == "lost" }
	if o := lastBefore(said, d.round.at.Add(2*time.Minute), isOut); o != nil && o.At.After(d.round.at.Add(-2*time.Minute)) {
		d.sure = Likely
		d.quote(o.At, SourceMember, fmt.Sprintf("%s reported that it was out of the group: %s", named(d.member.MemberRef), o.Said.Error))
	} else {
		d.sure = Possible
		d.quote(last.At, SourceMember, fmt.Sprintf("%s did not report leaving, or its log ends earlier: its last event is %q; its session timeout is %s", named(d.member.MemberRef), last.Said.Kind, about.Duration(session)))
	}
}

// lastBefore returns the last observation up to a time for which fits is true, or nil.
func lastBefore(all []Observation, by time.Time, fits func(Said) bool) *Observation {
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

// toldOf returns the causes of this kind that the leader logged for the round.
func (r *round) toldOf(kind string) []SaidCause {
	var of []SaidCause
	for _, c := range r.told {
		if c.Kind == kind {
			of = append(of, c)
		}
	}
	return of
}

// toldInWords returns the leader's reasons for the round.
func (r *round) toldInWords() string {
	var words []string
	for _, c := range r.told {
		words = append(words, c.String())
	}
	return few(words, ", ")
}

// refIn returns the member's names, by the group if it has the member.
func refIn(g watch.Group, id string) watch.MemberRef {
	for i := range g.Members {
		if g.Members[i].ID == id {
			return g.Members[i].MemberRef
		}
	}
	return watch.MemberRef{ID: id, ClientID: nameIn(id)}
}
