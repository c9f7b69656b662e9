package explain

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// state is the group's membership from a given time. A member whose partitions
// are hidden during a rebalance keeps its previous ones.
type state struct {
	at      time.Time
	members []watch.Member
	// isNew means that the group was empty before, so all members have just
	// joined.
	isNew bool
}

// states returns the group's states in time order. Log records take precedence
// over polls, which are late and use another clock. Polls still cover a classic
// rebalance in progress, which has no record yet.
func (b timelineBuilder) states() []state {
	var all []state
	if !b.isLogged {
		for _, r := range b.rebalances {
			if r.source != SourceMember {
				continue
			}
			if !r.beforeAt.IsZero() && (len(all) == 0 || all[len(all)-1].at.Before(r.beforeAt)) {
				all = append(all, state{at: r.beforeAt, members: r.before.Members})
			}
			all = append(all, state{at: r.at, members: r.after.Members})
		}
	}
	var open time.Time // start of the wait in progress
	if n := len(b.waits); n > 0 && !b.waits[n-1].over {
		open = b.waits[n-1].from
	}
	for _, o := range b.all {
		isInOpenRebalance := o.Look != nil && o.Look.Type == "classic" && !open.IsZero() && !o.At.Before(open)
		switch {
		case o.Record != nil:
			all = append(all, state{at: o.At, members: o.Record.Members, isNew: o.Record.Generation == 1})
		case o.Look != nil && (!b.isLogged || isInOpenRebalance):
			all = append(all, state{at: o.At, members: o.Look.Members})
		case o.Absent && !b.isLogged:
			all = append(all, state{at: o.At})
		}
	}
	slices.SortStableFunc(all, func(a, b state) int { return a.at.Compare(b.at) })
	had := map[string][]watch.TopicPartitions{}
	for i := range all {
		s := &all[i]
		followsEmpty := i > 0 && len(all[i-1].members) == 0
		s.isNew = s.isNew || followsEmpty
		s.members = slices.Clone(s.members)
		has := make(map[string][]watch.TopicPartitions, len(s.members))
		for j := range s.members {
			m := &s.members[j]
			switch {
			case m.Owned != nil:
				m.Assigned = m.Owned
			case m.Assigned == nil:
				m.Assigned = had[m.ID]
			}
			has[m.ID] = m.Assigned
		}
		had = has
	}
	return all
}

// membership is the lifetime of one member ID.
type membership struct {
	Span
	member watch.Member
	// joined and isGone report whether its start and its end were observed.
	joined, isGone bool
	had            []Had
	// departure is how it ended, or nil if unknown.
	departure *departure
	// lastAlive is when the member was last known to be alive.
	lastAlive time.Time
}

// memberships returns all memberships by start time. A new member's starts when
// it is first observed, before it has partitions.
func (b timelineBuilder) memberships(states []state, end time.Time) []*membership {
	var all []*membership
	open := map[string]*membership{}
	waits := b.waitingMembers()
	for i, s := range states {
		are := make(map[string]bool, len(s.members))
		for _, m := range s.members {
			are[m.ID] = true
			l := open[m.ID]
			if l == nil {
				l = &membership{Span: Span{From: s.at}, member: m, joined: i > 0 || s.isNew}
				open[m.ID] = l
				all = append(all, l)
				if w := waits[m.ID]; w != nil && l.joined && w.From.Before(s.at) {
					l.From = w.From
					l.had = []Had{{Span: Span{From: w.From}, Member: m.ID, Partitions: []watch.TopicPartitions{}}}
				}
				delete(waits, m.ID)
			}
			if n := len(l.had); n == 0 || !reflect.DeepEqual(l.had[n-1].Partitions, m.Assigned) {
				if n > 0 {
					l.had[n-1].To = s.at
				}
				l.had = append(l.had, Had{Span: Span{From: s.at}, Member: m.ID, Partitions: m.Assigned})
			}
		}
		for id, l := range open {
			if !are[id] {
				l.end(s.at)
				l.isGone = true
				delete(open, id)
			}
		}
	}
	for _, l := range open {
		l.end(end)
	}
	for _, id := range slices.Sorted(maps.Keys(waits)) {
		all = append(all, waits[id]) // it left before getting an assignment
	}
	slices.SortStableFunc(all, func(a, b *membership) int { return a.From.Compare(b.From) })
	departed := map[string][]*departure{}
	for _, d := range b.allDepartures {
		departed[d.member.ID] = append(departed[d.member.ID], d)
	}
	for _, l := range all {
		l.lastAlive = l.To
		for _, d := range departed[l.member.ID] {
			if l.isGone && d.rebalance.at.After(l.From) && l.departure == nil {
				l.departure, l.lastAlive = d, b.lastAlive(d, *l)
			}
		}
	}
	return all
}

// waitingMembers returns a membership without partitions for each member that
// polls show during a classic rebalance.
func (b timelineBuilder) waitingMembers() map[string]*membership {
	all := map[string]*membership{}
	for _, w := range b.waits {
		for _, o := range b.polls {
			if o.At.Before(w.from) || o.At.After(w.to) || o.Look.Type != "classic" {
				continue
			}
			for _, m := range o.Look.Members {
				if all[m.ID] == nil {
					l := &membership{Span: Span{From: o.At}, member: m, joined: true, isGone: true}
					l.had = []Had{{Span: l.Span, Member: m.ID, Partitions: []watch.TopicPartitions{}}}
					all[m.ID] = l
				}
				all[m.ID].end(o.At)
			}
		}
	}
	return all
}

func (l *membership) end(at time.Time) { l.To, l.had[len(l.had)-1].To = at, at }

// defaultSession is the default of group.consumer.session.timeout.ms, which
// records do not contain.
const defaultSession = 45 * time.Second

// lastAlive estimates when a departed member was last alive.
func (b timelineBuilder) lastAlive(d *departure, l membership) time.Time {
	r := d.rebalance
	at := r.waitedOr(l.To)
	switch {
	case d.kind == departureLeft && d.evidence[0].Source == SourceMember:
		at = d.evidence[0].At // from its own log
	case d.kind == departureExpired:
		if r.waited >= b.limits.Slow {
			at = r.at // the group waited until the session expired
		}
		at = at.Add(-cmp.Or(b.sessionOf(d.member), defaultSession))
		if last := b.lastCommit(l); last.After(at) {
			at = last
		}
	}
	if at.Before(l.From) {
		return l.From
	}
	if at.After(l.To) {
		return l.To
	}
	return at
}

// lastCommit returns the last commit in a partition that the member owned, or
// zero.
func (b timelineBuilder) lastCommit(l membership) time.Time {
	var last time.Time
	for _, had := range slices.Backward(l.had) {
		for _, topic := range had.Partitions {
			for _, p := range topic.Partitions {
				commits := b.commits[topicpart.Of(topic.Topic, p)]
				if i := firstFrom(commits, had.To); i > 0 && commits[i-1].At.After(had.From) && commits[i-1].At.After(last) {
					last = commits[i-1].At
				}
			}
		}
		if !last.IsZero() {
			break
		}
	}
	return last
}
