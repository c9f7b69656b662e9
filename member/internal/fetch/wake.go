package fetch

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// kgo adds a new or resumed partition only to its next fetch, and the broker may hold the current one for kgo.FetchMaxWait.
// The member cancels such a fetch, if reconnecting is clearly faster.

const (
	// wakeDelay lets kgo start the new partitions, and a busy broker respond by itself.
	wakeDelay = 10 * time.Millisecond
	// wakeChecks are made 1, 2, 4 and 8 wakeDelays after the assignment. kgo may start a partition late, or send
	// the next fetch on the connection that it is closing, and then back off.
	wakeChecks = 4
	// wakeGain is how many times faster than waiting a reconnect has to be.
	wakeGain = 4
)

// worthCanceling reports whether the leader's fetch has failed since a partition was assigned, or may lack the
// partition and be held much longer than reconnecting takes. kgo cancels all fetches, so none in flight may be slow.
func worthCanceling(brokers map[int32]broker, node int32, assigned time.Time, maxWait time.Duration) bool {
	leader := brokers[node]
	hasPartition := leader.sent.After(assigned) && leader.sent.After(leader.validated)
	var left time.Duration
	switch {
	case !leader.backoffFrom.Before(assigned):
		left = maxWait - time.Since(leader.backoffFrom)
	case leader.isFetching() && !hasPartition:
		left = maxWait - time.Since(leader.sent)
	default:
		return false
	}
	for _, b := range brokers {
		slow := time.Since(b.sent) > maxWait || wakeGain*b.connect > left
		if b.isFetching() && slow {
			return false
		}
	}
	return wakeGain*leader.connect <= left // after a failure, it has no fetch in flight
}

// An assignment is the new partitions of a rebalance whose start is known to be in the log.
type assignment struct {
	at     time.Time
	starts map[Partition]kgo.EpochOffset
}

// wakeAssigned serves the calls of Wake.
func (f *Fetcher) wakeAssigned(halted <-chan struct{}) {
	for {
		select {
		case a := <-f.assignments:
			for check := range wakeChecks {
				if !xtime.SleepOrStop(wakeDelay<<max(check-1, 0), halted) {
					return
				}
				f.restartIfDelayed(&a)
			}
		case <-halted:
			return
		}
	}
}

func (f *Fetcher) restartIfDelayed(a *assignment) {
	ready, leader := f.delayed(a)
	if ready == nil { // so that no poll is interrupted in vain
		return
	}
	if !f.canReconnect(leader) {
		a.starts = nil
		return
	}
	f.polls.between(func() {
		if ready, _ := f.delayed(a); ready != nil {
			a.at = time.Now() // later fetches have the partitions
			kgox.RestartFetches(f.cfg.Client, ready)
		}
	})
}

// delayed returns the partitions that kgo can fetch at once, and a leader that holds a fetch without them. It
// returns nil if there is no such leader.
func (f *Fetcher) delayed(a *assignment) (ready map[kgox.TopicPartition]kgo.EpochOffset, parked broker) {
	ready = make(map[kgox.TopicPartition]kgo.EpochOffset)
	brokers := f.cfg.Hook.snapshot()
	waits := false
	for p, start := range a.starts {
		tp := p.ID()
		leader, epoch := f.leaderOf(p)
		checksTruncation := start.Epoch >= 0 && start.Epoch != epoch // kgo does, before its first fetch
		if checksTruncation || !awaitsFirstRecord(p, start.Offset) {
			continue
		}
		ready[tp] = start
		if !waits && worthCanceling(brokers, leader, a.at, f.cfg.Hook.maxWait) {
			waits = true
			parked = brokers[leader]
		}
	}
	if !waits {
		return nil, parked
	}
	return ready, parked
}

// awaitsFirstRecord reports whether kgo is still at the offset where the partition started.
func awaitsFirstRecord(p Partition, offset int64) bool {
	cursor, state := snapshot(p)
	return state.Open && state.AtStart && cursor.IsFollowing() && cursor.Next() == offset
}

// canReconnect tests a new connection to a broker. Canceling a fetch closes its connection, which may be
// irreplaceable after the credentials were rotated, or at a connection limit.
func (f *Fetcher) canReconnect(b broker) bool {
	ctx, cancel := context.WithTimeout(context.Background(), toleratedWait)
	defer cancel()
	return f.cfg.Channel.Accepts(ctx, b.metadata)
}

// wakeResumed cancels the fetches that resumed partitions wait for. It returns false if halted is closed.
func (f *Fetcher) wakeResumed(halted <-chan struct{}) bool {
	if !xtime.SleepOrStop(wakeDelay, halted) {
		return false
	}
	starved, leader := f.resumptions.starved()
	if len(starved) == 0 {
		return true
	}
	if f.cfg.Hook.rewindDelay() > 0 {
		xsync.Signal(f.resumptions.pending)
		return true
	}
	if f.canReconnect(leader) {
		f.polls.between(f.restartStarved)
	}
	return xtime.SleepOrStop(toleratedWait, halted)
}

func (f *Fetcher) restartStarved() {
	starved, _ := f.resumptions.starved()
	offsets := make(map[kgox.TopicPartition]kgo.EpochOffset)
	for _, p := range starved {
		tp := p.ID()
		_, epoch := f.leaderOf(p)
		p.WithCursor(func(c *Cursor, _ State) {
			if !c.mayAwaitCheck(epoch) {
				offsets[tp] = c.restart()
			}
		})
	}
	if len(offsets) > 0 {
		f.resumptions.clear()
		f.cfg.Hook.resetHolds()
		kgox.RestartFetches(f.cfg.Client, offsets)
	}
}
