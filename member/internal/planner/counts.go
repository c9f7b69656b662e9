package planner

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/request"
)

// kgo gives the leader partition counts that are up to MetadataMaxAge old, so the leader requests
// them in each rebalance. The response may be missing or stale too. A count that is lower than
// expected means either that, or that the topic was deleted or recreated, and only time tells which.
// Until then the leader assigns the expected count: a partition that does not exist costs little, and
// a partition without an owner is not consumed.
//
// kgo triggers a rebalance when a topic outgrows its cached count. It keeps that count if the topic is deleted,
// and caches none for another member's missing topic. The leader therefore watches such topics itself.
// When kgo's cache catches up, it triggers one more rebalance. The counts are unchanged, so no further one follows.

const (
	// maxCountsWait bounds how long a Metadata request delays a rebalance.
	maxCountsWait = 2 * time.Second

	// recheckInterval is the time between Metadata requests while a count is unconfirmed, and their timeout.
	recheckInterval = 3 * time.Second

	// watchInterval is the time between Metadata requests for watched topics, while all counts are confirmed.
	watchInterval = 30 * time.Second

	// A lower count is accepted after this many responses in a row, over at least this time. Metadata
	// requests go to the brokers in turn.
	shrinkResponses = 5
	shrinkDelay     = 15 * time.Second

	// claimFactor bounds a count that only members' claims support, as a multiple of the cached count
	// plus the number of claims. Claims are untrusted, and assignors allocate memory per partition.
	claimFactor = 4
)

// partitionCounts decides how many partitions of each topic a leader assigns.
type partitionCounts struct {
	mu     sync.Mutex
	topics map[string]topicCount
}

// A topicCount is what a leader knows about the size of a topic.
type topicCount struct {
	count     int32 // to assign
	confirmed bool  // by the last response
	refuted   int32 // an expected count up to this is known to be too high

	// The responses in a row that were lower than count.
	lower        int
	lowerSince   time.Time
	lowerHighest int32
}

// next returns the state after a Metadata request. expected is the count that the client's cache and
// the members' claims imply; reported is only valid if ok.
func (t topicCount) next(expected, reported int32, ok bool, now time.Time) topicCount {
	if expected > t.refuted {
		t.count = max(t.count, expected)
	}
	switch {
	case !ok:
		t.confirmed = false
		return t
	case reported >= max(t.count, expected):
		return topicCount{count: reported, confirmed: true}
	case reported >= t.count:
		return topicCount{count: reported, confirmed: true, refuted: t.refuted}
	}
	if t.lower == 0 {
		t.lowerSince = now
	}
	t.confirmed = false
	t.lower++
	t.lowerHighest = max(t.lowerHighest, reported)
	if t.lower >= shrinkResponses && now.Sub(t.lowerSince) >= shrinkDelay {
		return topicCount{count: t.lowerHighest, confirmed: true, refuted: max(t.refuted, t.count)}
	}
	return t
}

// retain forgets all topics except the given ones.
func (c *partitionCounts) retain(topics map[string]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.topics, func(topic string, _ topicCount) bool {
		_, keep := topics[topic]
		return !keep
	})
}

// update applies a response to the expected topics. It returns their counts, and the topics whose
// count is unconfirmed.
func (c *partitionCounts) update(expected, reported map[string]int32) (counts map[string]int32, unconfirmed []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.topics == nil {
		c.topics = make(map[string]topicCount, len(expected))
	}
	counts = make(map[string]int32, len(expected))
	now := time.Now()
	for topic := range expected {
		n, ok := reported[topic]
		t := c.topics[topic].next(expected[topic], n, ok, now)
		c.topics[topic] = t
		counts[topic] = t.count
		if !t.confirmed {
			unconfirmed = append(unconfirmed, topic)
		}
	}
	slices.Sort(unconfirmed)
	return counts, unconfirmed
}

// topicCounts is a Metadata response. It omits the topics with an error that may pass.
type topicCounts struct {
	counts   map[string]int32 // 0 for a topic that the broker does not know
	rejected map[string]error
}

// requestCounts returns what one broker reports within the timeout.
func requestCounts(ctx context.Context, brokers kmsg.Requestor, topics []string, timeout time.Duration) topicCounts {
	if len(topics) == 0 {
		return topicCounts{} // a request without topics returns all of them
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := kgox.MetadataRequest(topics...).RequestWith(ctx, brokers)
	if err != nil {
		return topicCounts{}
	}
	reported := topicCounts{counts: make(map[string]int32, len(resp.Topics)), rejected: make(map[string]error)}
	for _, topic := range resp.Topics {
		err := kerr.ErrorForCode(topic.ErrorCode)
		switch {
		case topic.Topic == nil:
		case err == nil || errors.Is(err, kerr.UnknownTopicOrPartition):
			reported.counts[*topic.Topic] = int32(len(topic.Partitions))
		case request.IsDenied(err) || errors.Is(err, kerr.InvalidTopicException):
			reported.rejected[*topic.Topic] = err
		}
	}
	return reported
}

// expectedCounts returns, for each topic, the cached count or the higher one that the members' claims imply.
func expectedCounts(topics map[string]struct{}, cached map[string]int32, members []assign.Member) map[string]int32 {
	expected := make(map[string]int32, len(topics))
	for topic := range topics {
		expected[topic] = cached[topic]
	}
	beyond := make(map[string][]int32)
	for i := range members {
		for _, tp := range members[i].Owned {
			count, subscribed := expected[tp.Topic]
			for _, p := range tp.Partitions {
				if subscribed && p >= count {
					beyond[tp.Topic] = append(beyond[tp.Topic], p)
				}
			}
		}
	}
	for topic, claims := range beyond {
		limit := claimFactor * (int64(cached[topic]) + int64(len(claims)))
		for _, p := range claims {
			if int64(p) < limit {
				expected[topic] = max(expected[topic], p+1)
			}
		}
	}
	return expected
}

// currentCounts returns the partition counts to assign, given those that kgo has cached.
func (r *Rebalance) currentCounts(cached map[string]int32) map[string]int32 {
	p := r.planner
	ch := r.in.Channel
	s := r.in.Settings
	if ch == nil || ch.Client() == nil {
		return cached
	}
	expected := expectedCounts(r.topics, cached, r.group.Members)
	if r.in.Previous == nil {
		p.counts.retain(nil) // another member may have led since
	}
	p.counts.retain(expected)

	// At most half of the time that PlanTimeout leaves before the coordinator evicts the leader.
	evictedAfter := min(s.Session, cmp.Or(s.Rebalance, s.Session))
	wait := min(maxCountsWait, (evictedAfter-p.timeout(s))/2)
	reported := requestCounts(ch.Client().Context(), ch, slices.Collect(maps.Keys(expected)), wait)
	var counts map[string]int32
	counts, r.unconfirmed = p.counts.update(expected, reported.counts)
	r.rejectedTopics = reported.rejected
	r.watched = make(map[string]int32)
	for topic, count := range counts {
		cachedCount, isCached := cached[topic]
		if !isCached || count < cachedCount {
			r.watched[topic] = expected[topic]
		}
	}
	return counts
}

// HasUnconfirmedCounts reports whether the leader should call RecheckCounts. A watched topic's count is never final.
func (r *Rebalance) HasUnconfirmedCounts() bool { return len(r.unconfirmed)+len(r.watched) > 0 }

// RecheckCounts requests the partition counts of unconfirmed and watched topics until none is left, ctx is
// canceled or current returns false. It reports whether a count differs from the one that was assigned.
// Meanwhile, it reports the topics that this member may not describe.
func (r *Rebalance) RecheckCounts(ctx context.Context, current func() bool) (changed bool) {
	ch := r.in.Channel
	assigned := make(map[string]int32, len(r.group.Topics))
	for _, t := range r.group.Topics {
		assigned[t.Name] = t.Partitions
	}
	report := &r.planner.denials
	report.begin(r)
	defer report.set(r, nil, r.planner.cfg.Events)
	rejected := newRejections(r.rejectedTopics)
	unconfirmed := slices.Clone(r.unconfirmed)
	for len(unconfirmed)+len(r.watched)+len(rejected.topics) > 0 {
		report.set(r, rejected.denied(), r.planner.cfg.Events)
		unconfirmed = slices.DeleteFunc(unconfirmed, rejected.has)
		interval := recheckInterval
		if len(unconfirmed) == 0 {
			interval = watchInterval
		}
		if !xtime.Sleep(ctx, interval) {
			return false
		}
		clientClosed := ch.Client().Context().Err() != nil
		if clientClosed || !current() {
			return false
		}
		expected := make(map[string]int32, len(unconfirmed)+len(r.watched))
		for _, topic := range slices.AppendSeq(unconfirmed, maps.Keys(rejected.topics)) {
			expected[topic] = assigned[topic]
		}
		maps.Copy(expected, r.watched) // as in the rebalance, so that refuted counts stay refuted
		if !rejected.takeTurn() {
			maps.DeleteFunc(expected, func(topic string, _ int32) bool { return rejected.has(topic) })
		}
		reported := requestCounts(ctx, ch, slices.Collect(maps.Keys(expected)), recheckInterval)
		rejected.observe(reported)
		var counts map[string]int32
		counts, unconfirmed = r.planner.counts.update(expected, reported.counts)
		for topic, count := range counts {
			if count != assigned[topic] {
				return true
			}
		}
	}
	return false
}
