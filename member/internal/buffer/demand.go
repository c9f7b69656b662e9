package buffer

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// fetchesPerShare fill the queue of a slow handler. Smaller fetches would waste more on the batch that a broker
	// cuts off at the limit, and larger ones would overfill the buffer.
	fetchesPerShare = 6

	// resumeTime is how long a resumed partition may wait for records, at the default kgo.FetchMaxWait.
	resumeTime = 600 * time.Millisecond

	// demandDelay is how long AwaitDemand leaves a response in kgo after its expected arrival. A record can wait for two.
	demandDelay = 45 * time.Millisecond

	// behindMemory outlasts the empty queues after a pause, which do not show that handlers keep up.
	behindMemory = 2 * time.Second

	// peakMemory is how long a partition's measurement outweighs the lower ones of others.
	peakMemory = 200 * time.Millisecond
)

// A demand combines the gauges of the partitions that have a backlog. kgo has one limit for all partitions, so the
// fastest decides.
type demand struct {
	followed   atomic.Bool
	flowing    atomic.Bool // the last poll had records of a backlog; a hung partition has a backlog, but gets none
	behindAt   atomic.Pointer[time.Time]
	spreadAt   atomic.Pointer[time.Time] // a further partition turned out to have a backlog
	partitions [supplies]atomic.Int64    // the entry for caughtUp is meaningless

	fetchBytes peak[int64]
	speed      peak[float64]
	wait       peak[time.Duration]
}

func (d *demand) backlogs() int64 { return d.partitions[low].Load() + d.partitions[stocked].Load() }

func (d *demand) isMet() bool {
	return d.partitions[low].Load() == 0 && d.partitions[stocked].Load() > 0
}

func (d *demand) note(now time.Time, g *gauge) {
	d.fetchBytes.note(now, g.fetchBytes(), peakMemory)
	d.speed.note(now, g.speed(), peakMemory)
	d.wait.note(now, g.wait, peakMemory)
}

// A peak is the highest recent value.
type peak[T cmp.Ordered] struct {
	mu    sync.Mutex
	value T
	at    time.Time
}

// note replaces a value that is lower, or older than maxAge.
func (p *peak[T]) note(now time.Time, value T, maxAge time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if value >= p.value || now.Sub(p.at) > maxAge {
		p.value, p.at = value, now
	}
}

func (p *peak[T]) get() T {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.value
}

// FollowDemand sets whether a backlog is fetched in small parts, as the handlers need them. That must be off if
// smaller fetches would make smaller calls.
func (b *Buffer) FollowDemand(on bool) { b.demand.followed.Store(on) }

func (b *Buffer) takesWholeFetches() bool { return !b.demand.followed.Load() }

// backlogShare is the share of a partition with a backlog. If these are few, they borrow half the buffer.
func (b *Buffer) backlogShare() int64 {
	return max(b.Share(), borrowLevel.of(b.size)/max(b.demand.backlogs(), 1))
}

// checkBehind is called when a response arrives. Once that is queued, even fast handlers seem to be behind.
func (b *Buffer) checkBehind() (behind bool) {
	behind = isBehind(b.queued.Load(), b.size)
	if behind {
		b.demand.behindAt.Store(new(time.Now()))
	}
	return behind
}

// wasBehind reports whether a recent response has found the handlers behind.
func (d *demand) wasBehind() bool { return isRecent(d.behindAt.Load()) }

// isSpreading reports whether recent responses have revealed a backlog in further partitions.
func (d *demand) isSpreading() bool { return isRecent(d.spreadAt.Load()) }

func isRecent(at *time.Time) bool { return at != nil && time.Since(*at) < behindMemory }

// IsBehind reports whether the handlers do not keep up with the fetches.
func (b *Buffer) IsBehind() bool { return isBehind(b.queued.Load(), b.size) || b.demand.wasBehind() }

// awaitsFetches reports whether the fetches are the bottleneck. Only then are larger ones worth their risk: they
// would overfill the buffer if a burst compressed much better than the records before it.
func (b *Buffer) awaitsFetches() bool { return b.demand.backlogs() > 0 && !b.IsBehind() }

// fetchBytes returns how much memory one fetch should bring for each partition. limited is false while the member
// keeps up.
func (b *Buffer) fetchBytes() (bytes int64, limited bool) {
	if b.demand.backlogs() == 0 {
		return 0, false
	}
	share := b.backlogShare()
	if b.demand.isSpreading() { // the partitions that have not had their turn may need their shares too
		share = b.Share()
	}
	return max(b.demand.fetchBytes.get(), share/fetchesPerShare), b.demand.wasBehind()
}

// ExpectsLongPauses reports whether a partition that a poll fills can do without the next fetch. A fast handler cannot,
// because the broker holds a fetch that has no partition with a backlog.
func (b *Buffer) ExpectsLongPauses() bool {
	d := &b.demand
	if b.takesWholeFetches() || !d.flowing.Load() {
		return false
	}
	return d.fetchBytes.get() < b.share.Load() && !b.outrunsResume(d.speed.get())
}

// ShouldAwaitDemand reports whether no backlog needs records now, and a pause could leave a handler idle.
func (b *Buffer) ShouldAwaitDemand() bool {
	d := &b.demand
	if b.takesWholeFetches() || !d.flowing.Load() || !d.isMet() {
		return false
	}
	return b.outrunsResume(d.speed.get())
}

// outrunsResume reports whether a handler with that speed could empty its queue after a pause, before records arrive.
func (b *Buffer) outrunsResume(speed float64) bool {
	return speed*resumeTime.Seconds() >= float64(b.limit()/2)
}

// AwaitDemand waits briefly until a partition with a backlog needs records.
func (b *Buffer) AwaitDemand(ctx context.Context) {
	b.waitWhile(ctx, min(b.demand.wait.get()+demandDelay, maxPollDelay), b.demand.isMet)
}
