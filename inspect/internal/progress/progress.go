// Package progress defines what it means for a group to make progress in a partition. Lag, Watch,
// Explain and the exporter all use it, so that they agree. It does no I/O.
//
//   - A partition has a backlog if a record is waiting for the group. Transaction markers, aborted
//     records and deleted records are not waiting, and a retry record waits only once it is due.
//     Without a committed offset, only the records that arrived after the partition was assigned
//     count, because auto.offset.reset may skip the others.
//   - The group makes progress when its committed offset changes. Rebalances and new owners are not
//     progress.
//   - A partition is stalled if it has had a backlog and an owner for a given time, in total,
//     without progress. Members in a crash loop own it only briefly, so after three departures the
//     time without an owner counts too, for as long as the restarts continue.
package progress

import "time"

// Unread is the value of [Position].Record if the log could not be read.
const Unread = -1

// Position is where a group stands in the log of one partition.
type Position struct {
	// From is the committed offset or, if Uncommitted is set, the log end offset at the time the
	// partition was assigned.
	From        int64
	Uncommitted bool
	// Start, Stable and End are the log start offset, the last stable offset and the high
	// watermark. Start and Stable are negative if unknown.
	Start, Stable, End int64
	// Record is the offset of the first record at or after Next, End if there is none, or [Unread].
	Record int64
}

// Next returns the offset at which the group resumes.
func (p Position) Next() int64 { return max(p.From, p.Start) }

// HasBacklog reports whether a record is waiting.
func (p Position) HasBacklog() bool {
	if p.Record != Unread {
		return p.Record < p.End
	}
	// An open transaction begins with a record.
	atOpenTransaction := p.Next() < p.End && p.Next() == p.Stable
	return atOpenTransaction || HasRecords(p.Next(), p.End)
}

// Blocked reports whether an open transaction hides the whole backlog from read_committed
// consumers. A group that has committed past the last stable offset does not use that isolation
// level.
func (p Position) Blocked() bool {
	switch {
	case p.Stable < 0, p.Stable >= p.End, !p.HasBacklog(), p.From > p.Stable && !p.Uncommitted:
		return false
	case p.Record == Unread:
		return !HasRecords(p.Next(), p.Stable)
	}
	return p.Record >= p.Stable
}

// HasRecords guesses whether the offsets in [from, to), which cannot be read, hold a record. A
// single offset is taken for a transaction marker, which many clients never commit past.
func HasRecords(from, to int64) bool { return to-from > 1 }

// CommitsWithin is how far before a member's removal its commits show whether it left, or its session expired.
const CommitsWithin = 2 * time.Minute

// Abandoned is how long a partition must have no owner for its stall to end. It exceeds the five
// minutes for which Kubernetes delays the restart of a crashing process.
const Abandoned = 10 * time.Minute

// Clock measures how long a backlog has waited without progress. The zero value has not started.
// Replace it with the zero value when the group makes progress or has no backlog.
type Clock struct {
	since, at, ownedAt time.Time
	owned              time.Duration
	departures         departures
}

// Observe records that the backlog is still waiting at the given time, and whether the partition
// has had an owner since the previous call. The clock starts with the first owner, and is cleared
// once the partition is [Abandoned].
func (c *Clock) Observe(at time.Time, owned bool) {
	switch {
	case owned && c.since.IsZero():
		c.since, c.ownedAt = at, at
	case owned:
		c.owned, c.ownedAt = c.owned+at.Sub(c.at), at
	case at.Sub(c.ownedAt) > Abandoned:
		*c = Clock{}
	case c.departures.haveCeased(at):
		c.departures = departures{}
	}
	c.at = at
}

// Depart records that the backlog's owner went away. It starts the clock if no observation saw that owner.
func (c *Clock) Depart(at time.Time) {
	if c.since.IsZero() {
		c.since, c.at = at, at
	}
	c.ownedAt = c.at
	c.departures.add(at)
}

// Since returns when the clock started, or zero if it has not.
func (c *Clock) Since() time.Time { return c.since }

// Waited returns how long the backlog had waited at the last observation. due is when its first
// record became due, or zero.
func (c *Clock) Waited(due time.Time) time.Duration {
	if c.since.IsZero() {
		return 0
	}
	if due.After(c.since) {
		return max(c.at.Sub(due), 0)
	}
	return c.at.Sub(c.since)
}

// Stalled reports whether the backlog has waited for at least after, under an owner or in a crash loop.
func (c *Clock) Stalled(due time.Time, after time.Duration) bool {
	isAttended := c.owned >= after || c.departures.isLoop(due)
	return isAttended && c.Waited(due) >= after
}
