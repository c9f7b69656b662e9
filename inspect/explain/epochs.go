package explain

import (
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// epochTracker derives rebalances from the logs of KIP-848 members, which share
// no generation. Each logs its join, its leave, and its own epoch when its
// partitions change. That epoch can lag behind the group's while others revoke
// partitions, so each join or leave counts as one rebalance and one epoch. Any
// further epochs are rebalances too, possibly caused by members without logs.
type epochTracker struct {
	name       string // of the group
	members    map[string]watch.Member
	joining    map[string]bool // members that have logged no epoch since they joined
	rebalances []*rebalance
	epoch      int32     // the highest known group epoch
	at         time.Time // time of the latest rebalance
}

// rebalancesFromEpochs derives rebalances from the logs of KIP-848 members,
// outside the polled period [from, to].
func (b rebalanceBuilder) rebalancesFromEpochs(from, to time.Time) {
	t := &epochTracker{name: b.group, members: map[string]watch.Member{}, joining: map[string]bool{}}
	kip848 := map[string]bool{}
	for _, o := range b.events {
		if s := o.Said; s.Member != "" && s.Kind == eventAssigned && s.State == eventLeaderless && s.Protocol == "" {
			kip848[s.Member] = true
		}
	}
	b.isReported = b.isReported || len(kip848) > 0
	for _, o := range b.events {
		s := o.Said
		if !kip848[s.Member] {
			continue
		}
		_, in := t.members[s.Member]
		switch s.Kind {
		case eventSyncing, eventAssigned:
			if s.Generation > 0 && in {
				t.observeEpoch(o)
			} else if s.Generation > 0 {
				t.joined(o)
			}
		case eventClosed, eventLeft, eventLost:
			// A stopped static member remains until its session expires.
			if in && (s.Kind != eventClosed || s.Instance == "") {
				t.change(o.At, 0, func() { delete(t.members, s.Member) })
				t.epoch++
			}
		}
	}
	for _, r := range t.rebalances {
		if from.IsZero() || r.at.Before(from) || r.at.After(to) {
			b.rebalances = append(b.rebalances, r)
		}
	}
	slices.SortStableFunc(b.rebalances, func(a, b *rebalance) int { return a.at.Compare(b.at) })
}

func (t *epochTracker) group() watch.Group {
	g := watch.Group{Group: t.name, Type: "consumer", State: "Stable"}
	for _, id := range slices.Sorted(maps.Keys(t.members)) {
		g.Members = append(g.Members, t.members[id])
	}
	return g
}

// change applies a membership change and records it as a rebalance. epoch is 0
// if unknown.
func (t *epochTracker) change(at time.Time, epoch int32, apply func()) *rebalance {
	r := &rebalance{at: at, source: SourceMember, before: t.group(), beforeAt: t.at}
	apply()
	r.after = t.group()
	if epoch > 0 {
		r.after.Generation = &epoch
	}
	t.rebalances = append(t.rebalances, r)
	t.at = at
	return r
}

func (t *epochTracker) joined(o Observation) {
	s := o.Said
	enter := func() {
		if s.Instance != "" {
			maps.DeleteFunc(t.members, func(_ string, m watch.Member) bool { return m.Instance != nil && *m.Instance == s.Instance })
		}
		t.members[s.Member] = watch.Member{MemberRef: refOf(*s)}
		t.joining[s.Member] = true
	}
	if t.at.IsZero() { // the first event: earlier members are unknown
		enter()
		t.epoch, t.at = s.Generation, o.At
		return
	}
	for _, m := range t.members {
		if m.Instance != nil && *m.Instance == s.Instance {
			enter() // a static member's restart causes no rebalance
			return
		}
	}
	t.change(o.At, 0, enter)
	t.epoch = max(t.epoch+1, s.Generation)
}

// observeEpoch handles an epoch logged by an existing member.
func (t *epochTracker) observeEpoch(o Observation) {
	epoch := o.Said.Generation
	others := int(epoch - t.epoch)
	if joined := t.joining[o.Said.Member]; joined && o.Said.Kind == eventAssigned && others > 0 {
		others = 0 // the epoch of its own join
		t.epoch = epoch
	}
	if o.Said.Kind == eventAssigned && o.Said.State == "" {
		delete(t.joining, o.Said.Member)
	}
	if others <= 0 {
		return
	}
	r := t.change(o.At, epoch, func() {})
	r.unseen, r.partial = others-1, true
	t.epoch = epoch
}
