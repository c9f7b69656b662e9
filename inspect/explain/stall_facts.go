package explain

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/pace"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// stallFacts is what is known about backlogs whose committed offset does not move.
type stallFacts struct {
	partitions int
	owners     int
	worst      *Backlog
	// reports are the members' own events about the backlogs. reported is the backlog of the last one.
	reports  []*Observation
	reported *Backlog
	// departures, rebalance and usualGap concern the worst backlog.
	departures int
	rebalance  *wait
	usualGap   time.Duration
	exited     []watch.MemberRef

	stoppedTogether  bool
	onlyOthersCommit bool
	onlyLastRecords  bool // every lag is 1
	hasOwnerLog      bool
	oneClientFlaps   bool
}

func stallFactsOf(h *history, backlogs []Observation, worst *Backlog, owners []watch.MemberRef) stallFacts {
	now := backlogs[0].At
	ownersCommit, othersCommit := commitActivity(h, owners, now)
	f := stallFacts{
		partitions:       len(backlogs),
		owners:           len(owners),
		worst:            worst,
		departures:       ownersGone(h, worst, now),
		rebalance:        blockingRebalance(h, worst),
		usualGap:         usualCommitGap(h, worst),
		stoppedTogether:  stoppedTogether(h, backlogs),
		onlyOthersCommit: othersCommit && !ownersCommit,
		onlyLastRecords:  !slices.ContainsFunc(backlogs, func(o Observation) bool { return o.Backlog.Lag != 1 }),
		oneClientFlaps:   oneClientFlaps(h, worst, now),
		hasOwnerLog:      worst.Owner != nil && len(h.eventsBy[worst.Owner.ID]) > 0,
	}
	for _, o := range backlogs {
		if report := reportOn(h, o.Backlog); report != nil {
			f.reports = append(f.reports, report)
			f.reported = o.Backlog
		}
	}
	if len(f.reports) == 0 && !f.ownersKeepLeaving() && !ownersCommit {
		f.exited = exitedOwners(h, owners, worst.Waited)
	}
	return f
}

func (f stallFacts) ownersKeepLeaving() bool { return f.departures >= 2 }

// mayEvictOwners reports whether the stall can be the cause of its owners' departures. A client that commits
// a record's own offset always has a lag of 1, so that lag needs more evidence.
func (f stallFacts) mayEvictOwners() bool {
	switch {
	case f.oneClientFlaps:
		return false
	case f.onlyLastRecords:
		return f.partitions == 1 && f.departures >= minRepeats
	}
	return f.ownersKeepLeaving()
}

// oneClientFlaps reports whether only one of several clients keeps going away while it owns the partition,
// and more often than max.poll.interval.ms could evict it.
// The stall is then more likely the effect than the cause.
func oneClientFlaps(h *history, b *Backlog, now time.Time) bool {
	departures := ownerDepartures(h, b, now)
	if len(departures) == 0 {
		return false
	}
	last := departures[len(departures)-1]
	isOther := func(m watch.Member) bool { return m.ClientID != last.member.ClientID || m.Host != last.member.Host }
	othersLeft := slices.ContainsFunc(departures, func(d *departure) bool { return isOther(d.member) })
	othersStayed := slices.ContainsFunc(last.rebalance.after.Members, isOther)
	pollLimit := last.member.RebalanceTimeout.Duration() // 0 if unknown
	waitedLongEnough := pollLimit > 0 && b.Waited >= pollLimit*time.Duration(len(departures)-1)
	stayedLongEnough := slices.ContainsFunc(departures, func(d *departure) bool {
		return d.began == nil || d.rebalance.at.Sub(d.began.at) >= pollLimit*9/10 // a join may be observed late
	})
	mayBeEvicted := waitedLongEnough && stayedLongEnough
	return othersStayed && !othersLeft && !mayBeEvicted
}

// sharesCause reports whether several owners stopped together. One owner can stop at a single record.
func (f stallFacts) sharesCause() bool { return f.stoppedTogether && f.owners > 1 }

// commitActivity reports whether any of the owners, and any other member, has committed within
// [Limits.StallAfter] before now.
func commitActivity(h *history, owners []watch.MemberRef, now time.Time) (ownersCommit, othersCommit bool) {
	if len(h.polls) == 0 || len(owners) == 0 {
		return false, false
	}
	for _, m := range h.polls[len(h.polls)-1].Look.Members {
		if !h.hasCommitSince(m, now.Add(-h.limits.StallAfter)) {
			continue
		}
		if slices.ContainsFunc(owners, func(owner watch.MemberRef) bool { return owner.ID == m.ID }) {
			ownersCommit = true
		} else {
			othersCommit = true
		}
	}
	return ownersCommit, othersCommit
}

func (obs *observations) hasCommitSince(m watch.Member, since time.Time) bool {
	for _, topic := range m.Assigned {
		for _, p := range topic.Partitions {
			if _, recent := splitAt(obs.commits[topicpart.Of(topic.Topic, p)], since); len(recent) > 0 {
				return true
			}
		}
	}
	return false
}

// exitedOwners returns the static owners whose session outlasts the stall. The coordinator lists them
// whether or not they still run.
func exitedOwners(h *history, owners []watch.MemberRef, waited time.Duration) []watch.MemberRef {
	return slices.DeleteFunc(slices.Clone(owners), func(owner watch.MemberRef) bool {
		return owner.Instance == nil || h.timeouts[owner.ID].session <= waited
	})
}

// blockingRebalance returns the rebalance in progress if it can account for a backlog, or nil.
func blockingRebalance(h *history, b *Backlog) *wait {
	if len(h.waits) == 0 {
		return nil
	}
	w := &h.waits[len(h.waits)-1]
	switch {
	case w.over, w.first.Type != "classic" && b.Owner != nil: // KIP-848 stops only the partitions that move
		return nil
	case w.before != nil && w.to.Sub(w.from) < b.Waited/2: // the stall came first
		return nil
	}
	return w
}

// togetherWithin is how far apart the last commits of partitions that stopped together may be.
const togetherWithin = 15 * time.Second

// stoppedTogether reports whether several backlogs last advanced at about the same time.
func stoppedTogether(h *history, backlogs []Observation) bool {
	var stopped []time.Time
	for _, o := range backlogs {
		advances := advancesOf(h, o.Backlog)
		if len(advances) == 0 {
			return false
		}
		stopped = append(stopped, advances[len(advances)-1])
	}
	slices.SortFunc(stopped, time.Time.Compare)
	n := len(stopped)
	return n >= 2 && stopped[n-1].Sub(stopped[0]) <= togetherWithin
}

// advancesOf returns when the committed offset of a backlog's partition was seen to change.
func advancesOf(h *history, b *Backlog) (at []time.Time) {
	all := h.commits[topicpart.Of(b.Topic, b.Partition)]
	for i, o := range all {
		differs := i > 0 && o.Commit.Offset != all[i-1].Commit.Offset
		if o.Source == SourcePoll || differs { // a poll reports only changes
			at = append(at, o.At)
		}
	}
	return at
}

// usualCommitGap returns the usual time between the commits of a backlog's partition, or 0 if unknown.
func usualCommitGap(h *history, b *Backlog) time.Duration {
	var p pace.Partition
	for _, o := range h.commits[topicpart.Of(b.Topic, b.Partition)] {
		p.Commits = append(p.Commits, pace.Point{At: o.At, Offset: o.Commit.Offset})
	}
	gap, _ := p.UsualGap()
	return gap
}
