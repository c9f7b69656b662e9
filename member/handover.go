package member

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
)

// handOverShare is the share of StopTimeout that the others have to take over partitions.
const handOverShare = 0.4

// handingOver is what is known while a member hands over what it has, see Config.HandOver.
type handingOver struct {
	asked atomic.Bool
	over  chan struct{} // capacity 1: all of it was given up, or nobody takes it
}

// handOver asks the leader to give what the member has to the others. Handlers go on until these are
// ready to take it. It returns when the member has nothing left, or its time is over.
func (m *Member) handOver(ctx context.Context) {
	m.mu.Lock()
	m.askedToStop = time.Now()
	has := len(m.partitions)
	m.mu.Unlock()
	if m.hooks.isEager() {
		return // an eager group gives up everything at once, as it does when the member leaves
	}
	m.handing.asked.Store(true)
	if has == 0 {
		// The group may be about to give it something. A static member can leave only once it knows its
		// id, which the answer to its first JoinGroup brings, unless there is no broker to give one.
		if id, _ := m.client.GroupMetadata(); m.settings.instance == "" || id != "" || m.refusedConnection.Load() != nil {
			return
		}
	} else if err := m.drainAll(); err != nil {
		m.cfg.Logger.Warn("cannot request a partition handover from the leader", "group", m.cfg.Group, "err", err)
		return
	}
	limit := time.NewTimer(part(m.stopTimeout, handOverShare))
	defer limit.Stop()
	select {
	case <-m.handing.over:
	case <-limit.C:
	case <-ctx.Done():
	}
}

// drainAll sets Draining in the traits that the user gave the member.
func (m *Member) drainAll() error {
	m.traitsMu.Lock()
	m.traits.Draining = true
	m.traitsMu.Unlock()
	return m.sendRefused(true)
}

// planned is called with each plan: what the member is to have, and the traits that the leader knew.
func (m *Member) planned(traits []byte, owned []assign.TopicPartitions) {
	if !m.handing.asked.Load() {
		return
	}
	left := 0
	for _, tp := range owned {
		left += len(tp.Partitions)
	}
	m.mu.Lock()
	has := len(m.partitions)
	m.mu.Unlock()
	// With no partitions it was joining, or was evicted meanwhile. If it keeps them all although it is
	// draining, nobody else is there, or the leader's assignor does not support draining.
	if has == 0 || left >= has && ParseTraits(traits).Draining {
		m.handedOver()
	}
}

// handedOver ends the wait of handOver.
func (m *Member) handedOver() {
	if m.handing.asked.Load() {
		signal(m.handing.over)
	}
}

// isEager reports whether the last round went by a protocol in which members give up everything before
// each round.
func (h *Hooks) isEager() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.lastRound.eager
}

// After a cooperative round a second one follows as soon as members have given up what moves, and until
// it is over nobody handles that. Members would only hear of it with their next heartbeat, after up to
// three seconds. So they ask soon after each round, and join at once if another is on.

// firstAsked is how long after a round a member asks whether another is on. The time doubles with each
// heartbeat, up to the usual interval.
const firstAsked = 25 * time.Millisecond

// untilAsked returns how long to wait for the next heartbeat because of the last round; more than any
// interval if another is not to be expected.
func (s *session) untilAsked(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.settled.IsZero() {
		return s.settings.session
	}
	return max(firstAsked, now.Sub(s.settled))
}

// joinRound has the client join the round that is on since that generation, of which it would hear
// with its own next heartbeat.
func (h *Hooks) joinRound(client *kgo.Client, generation int32) {
	h.mu.Lock()
	// The phase changes too late: kgo has discarded pending signals before EventJoining, and would
	// join once more after this rebalance.
	joins := !h.lastRound.heard
	h.mu.Unlock()
	if _, now := client.GroupMetadata(); !joins && now == generation {
		client.ForceRebalance()
	}
}
