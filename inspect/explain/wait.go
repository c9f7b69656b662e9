package explain

import (
	"reflect"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// wait is a period in which polls showed an unstable group.
type wait struct {
	from, to      time.Time // the first and the last poll
	states        []stateAt
	members       map[string]watch.Member // seen in any poll
	lastSeen      map[string]time.Time    // each member's last poll in PreparingRebalance
	first         *watch.Group            // the first poll
	before        *watch.Group            // the previous stable state, or nil
	lastPreparing time.Time               // the last poll in PreparingRebalance
	over          bool
	after         *watch.Group // the stable state that ended the wait
	// grew is the start of the join phase, or the latest arrival in it.
	// longestQuiet is the longest time without an arrival.
	grew         time.Time
	longestQuiet time.Duration
	peak         map[identity]int // peak member count by identity
}

type stateAt struct {
	at    time.Time
	state string
}

// pollInterval is the time between polls. Of a run of identical polls, only the
// first and the last become observations.
const pollInterval = 500 * time.Millisecond

// findWaits sets obs.waits.
func (obs *observations) findWaits() {
	var open *wait
	var settled, last *watch.Group
	var generation time.Time // time of a record that ended a wait, until the next poll
	end := func(stable *watch.Group) {
		if open != nil {
			open.over, open.after = true, stable
			obs.waits = append(obs.waits, *open)
			open = nil
		}
		settled = stable
	}
	for _, o := range obs.all {
		if o.Record != nil && !o.Record.Tombstone {
			// A classic group can become stable and rebalance again between two
			// polls, so a record ends the wait. With KIP-848, a record starts a
			// reconciliation instead.
			if open != nil && last.Type == "classic" {
				open.add(o.At, open.states[len(open.states)-1].state)
				now := groupOf(obs.group, o.Record)
				end(&now)
				generation = o.At
			}
			continue
		}
		poll := o.Look
		if poll == nil {
			continue
		}
		if poll.Settled() {
			end(poll)
			generation = time.Time{}
			last = poll
			continue
		}
		if open == nil {
			open = &wait{from: o.At, before: settled, first: poll, lastSeen: map[string]time.Time{}, members: map[string]watch.Member{}, peak: map[identity]int{}}
			again := generation.Add(pollInterval)
			if !generation.IsZero() && again.Before(o.At) && reflect.DeepEqual(*last, *poll) {
				open.from = again // the polls in between were identical
				open.grow(again, poll)
				open.add(again, poll.State)
			}
		}
		generation = time.Time{}
		last = poll
		open.grow(o.At, poll)
		open.add(o.At, poll.State)
		for _, m := range poll.Members {
			open.members[m.ID] = m
			if poll.State == "PreparingRebalance" {
				open.lastSeen[m.ID] = o.At
			}
		}
		if poll.State == "PreparingRebalance" {
			open.lastPreparing = o.At
		}
	}
	if open != nil {
		obs.waits = append(obs.waits, *open)
	}
}

func (w *wait) add(at time.Time, state string) {
	w.to = at
	w.states = append(w.states, stateAt{at, state})
}

// grow records the arrivals in one poll.
func (w *wait) grow(at time.Time, poll *watch.Group) {
	grew := len(w.states) == 0 || w.states[len(w.states)-1].state != "PreparingRebalance"
	counts := map[identity]int{}
	for _, m := range poll.Members {
		name := identityOf(m.MemberRef)
		counts[name]++
		if counts[name] > w.peak[name] {
			w.peak[name], grew = counts[name], true
		}
	}
	if grew {
		w.grew = at
	}
	if poll.State == "PreparingRebalance" {
		w.longestQuiet = max(w.longestQuiet, at.Sub(w.grew))
	}
}

// preparing returns a lower bound on the wait for members.
func (w wait) preparing() time.Duration { return w.in("PreparingRebalance") }

// preparingUntil returns the part of preparing that is not after t.
func (w wait) preparingUntil(t time.Time) time.Duration {
	if i := slices.IndexFunc(w.states, func(s stateAt) bool { return s.at.After(t) }); i >= 0 {
		w.states = w.states[:i]
	}
	return w.preparing()
}

// completing returns a lower bound on the wait for the leader's assignment.
func (w wait) completing() time.Duration { return w.in("CompletingRebalance") }

func (w wait) in(state string) time.Duration {
	var sum time.Duration
	for i := 1; i < len(w.states); i++ {
		if w.states[i].state == state && w.states[i-1].state == state {
			sum += w.states[i].at.Sub(w.states[i-1].at)
		}
	}
	return sum
}

// failedSyncs counts the returns from CompletingRebalance to
// PreparingRebalance.
func (w wait) failedSyncs() int {
	n := 0
	for i := 1; i < len(w.states); i++ {
		if w.states[i].state == "PreparingRebalance" && w.states[i-1].state == "CompletingRebalance" {
			n++
		}
	}
	return n
}

// awaited returns how long the group waited for a member before it continued without it. It
// returns 0 if the member went away while the group was still waiting for others.
func (obs *observations) awaited(d *departure) time.Duration {
	r := d.rebalance
	if r.waitSource == SourceMember {
		if r.waitedForAbsent { // the wait continued after all others had joined
			return r.waited
		}
		return 0
	}
	w := obs.waitOf(r)
	if w == nil {
		return 0
	}
	seen, present := w.lastSeen[d.member.ID]
	switch {
	case !present, w.before != nil && len(w.before.Members) == 0:
		return 0
	case seen.Equal(w.lastPreparing):
		return r.waited
	case r.source == SourcePoll:
		// Another rebalance often follows an eviction at once, and polls see both as one.
		if waited := w.preparingUntil(seen); r.waited-waited < obs.limits.Slow {
			return waited
		}
	}
	return 0
}

// addRebalanceInProgress adds the rebalance that was in progress at the first poll and is complete at
// end, if the group waited long and then lost a member. Nothing else can be said about such a rebalance.
func (b rebalanceBuilder) addRebalanceInProgress(end Observation) {
	if len(b.waits) == 0 {
		return
	}
	w := b.waits[0]
	if _, left := compare(*w.first, *end.Look); w.after != end.Look || len(left) == 0 || w.longestQuiet < b.limits.Slow {
		return
	}
	b.rebalances = append(b.rebalances, &rebalance{
		at: end.At, source: SourcePoll, before: *w.first, after: *end.Look, waited: w.preparing(), waitedSince: w.from, waitSource: SourcePoll,
	})
}
