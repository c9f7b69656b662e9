//go:build seeded

package simulate

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
)

// conversions is the only exception to exclusive ownership. When a KIP-848 member converts a classic group, Kafka
// reassigns the partitions that the last assignment revoked from a cooperative member. That member may still be
// draining them, or may not have received the assignment: ConsumerGroup.fromClassicGroup uses what members were
// assigned, not what they own. The member finds out within its session, or loses the session. Until it has
// drained them it may also start another record, as ByKey does, and so look like the new owner's successor.
type conversions struct {
	c *Cluster
	pace

	mu      sync.Mutex
	classic map[string]assignments // by host
	synced  []leaderSync           // in the order of their responses
	reads   []offsetRead           // in the order of their responses
}

// An offsetRead is one partition of a successful OffsetFetch.
type offsetRead struct {
	host, partition string
	arrived         time.Time
}

func newConversions(c *Cluster, pace pace) *conversions {
	return &conversions{c: c, pace: pace, classic: map[string]assignments{}}
}

// A leaderSync is the SyncGroup request of a leader. One that failed may still have been stored.
type leaderSync struct {
	arrived   time.Time
	succeeded bool
	assigned  map[string]bool // by partitionName; a partition that is being revoked is assigned to no member
}

// observe records the assignments of classic leaders. Between a leader's JoinGroup response and its SyncGroup, Kafka
// may clear them: see TestAConversionAfterAnInterruptedRebalanceReassignsOwnedPartitions.
func (v *conversions) observe(e exchange) {
	if e.key() != kmsg.SyncGroup && e.key() != kmsg.JoinGroup {
		return
	}
	request, response, err := e.decode()
	if err != nil {
		v.c.t.Fatalf("%s: %v", e.host, err)
	}
	if join, ok := response.(*kmsg.JoinGroupResponse); ok {
		if len(join.Members) > 0 && !join.SkipAssignment && request.(*kmsg.JoinGroupRequest).ProtocolType == "consumer" {
			v.add(leaderSync{arrived: time.Now()})
		}
		return
	}
	members := request.(*kmsg.SyncGroupRequest).GroupAssignment
	if kind := request.(*kmsg.SyncGroupRequest).ProtocolType; len(members) == 0 || kind != nil && *kind != "consumer" {
		return
	}
	s := leaderSync{e.arrived, response.(*kmsg.SyncGroupResponse).ErrorCode == 0, map[string]bool{}}
	for _, m := range members {
		var assignment kmsg.ConsumerMemberAssignment
		if err := assignment.ReadFrom(m.MemberAssignment); err != nil {
			v.c.t.Fatalf("%s: %v", e.host, err)
		}
		for _, topic := range assignment.Topics {
			for _, partition := range topic.Partitions {
				s.assigned[partitionName("g", topic.Topic, partition)] = true
			}
		}
	}
	v.add(s)
}

// observeRead records the reads with which a host starts its partitions. Its other reads move no position.
func (v *conversions) observeRead(e exchange) {
	if e.key() != kmsg.OffsetFetch {
		return
	}
	request, response, err := e.decode()
	if err != nil {
		v.c.t.Fatalf("%s: %v", e.host, err)
	}
	if !request.(*kmsg.OffsetFetchRequest).RequireStable {
		return
	}
	for _, group := range response.(*kmsg.OffsetFetchResponse).Groups {
		for _, topic := range group.Topics {
			name := topic.Topic
			if name == "" {
				name = v.c.topicName(topic.TopicID)
			}
			for _, p := range topic.Partitions {
				if group.ErrorCode == 0 && p.ErrorCode == 0 {
					v.read(offsetRead{e.host, partitionName(group.Group, name, p.Partition), e.arrived})
				}
			}
		}
	}
}

func (v *conversions) read(r offsetRead) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.reads = append(v.reads, r)
}

func (v *conversions) lastRead(host, partition string) time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, r := range slices.Backward(v.reads) {
		if r.host == host && r.partition == partition {
			return r.arrived
		}
	}
	return time.Time{}
}

func (v *conversions) add(s leaderSync) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.synced = append(v.synced, s)
}

// wasRevokingLocked reports whether a partition may have been in revocation at the conversion last. Any may, if no
// leader has assigned since the conversion before: the group then has the target assignment of the broker.
func (v *conversions) wasRevokingLocked(partition string, previous, last time.Time) bool {
	for _, s := range slices.Backward(v.synced) {
		switch {
		case s.arrived.After(last):
		case s.arrived.Before(previous) || !s.assigned[partition]:
			return true
		case s.succeeded:
			return false
		}
	}
	return true
}

// assignments holds when a classic member completed its first and its last assignment.
type assignments struct{ first, last time.Time }

// revokes reports whether the assignment next lacks a partition of previous.
func revokes(previous, next []assign.TopicPartitions) bool {
	return slices.ContainsFunc(previous, func(was assign.TopicPartitions) bool {
		i := slices.IndexFunc(next, func(is assign.TopicPartitions) bool { return is.Topic == was.Topic })
		return slices.ContainsFunc(was.Partitions, func(p int32) bool { return i < 0 || !slices.Contains(next[i].Partitions, p) })
	})
}

// settled records that a classic member has an assignment, and has revoked all other partitions.
func (v *conversions) settled(host string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	times := v.classic[host]
	if times.last = time.Now(); times.first.IsZero() {
		times.first = times.last
	}
	v.classic[host] = times
}

// ownersWindow is how long after a conversion a partition can have two owners. The classic member has one session
// to learn that it must rejoin, and its lease lasts at most another while it waits for the new assignment.
func (v *conversions) ownersWindow() time.Duration { return 2 * v.session }

// commitsWindow is how long after a conversion their commits can cross. The classic member's final commit may take
// until twice the DrainTimeout after the revocation, and DrainTimeout is a quarter of the rebalance timeout.
func (v *conversions) commitsWindow() time.Duration {
	drain := v.rebalance / 4
	return v.ownersWindow() + 2*drain
}

// mayShare reports whether a conversion in the window before now may have given who's partition to successor.
func (v *conversions) mayShare(now time.Time, window time.Duration, partition, who, successor string) bool {
	v.c.mu.Lock()
	times := append(make([]time.Time, 1), v.c.converted...) // so that each has a predecessor
	v.c.mu.Unlock()
	v.mu.Lock()
	defer v.mu.Unlock()
	// A later conversion does not end the overlap that an earlier one has caused.
	for i := len(times) - 1; i > 0 && now.Sub(times[i]) < window; i-- {
		if times[i].After(now) {
			continue
		}
		before := func(at time.Time) bool { return !at.IsZero() && at.Before(times[i]) }
		wasClassic := before(v.classic[who].first) || before(v.classic[successor].last)
		if wasClassic && v.wasRevokingLocked(partition, times[i-1], times[i]) {
			return true
		}
	}
	return false
}

// overlap returns how long a member may still handle a partition after its successor started.
func (v *conversions) overlap(partition, who, successor string) time.Duration {
	if v.mayShare(time.Now(), v.ownersWindow(), partition, who, successor) {
		return v.session + longestWork
	}
	return 0
}

// bothOwn reports whether two members may own a partition at once, so that their tokens have no order.
func (v *conversions) bothOwn(partition, who, other string) bool {
	return v.overlap(partition, who, other) > 0 || v.overlap(partition, other, who) > 0
}

// rewind reports whether a member may commit below the offset of another: either may commit last.
func (v *conversions) rewind(partition, who, other string, otherAt time.Time) bool {
	window := v.commitsWindow()
	now := time.Now()
	if v.mayShare(now, window, partition, who, other) || v.mayShare(now, window, partition, other, who) {
		return true
	}
	// An outage can delay the successor's commit beyond the window.
	inWindow := func(at time.Time) bool { return v.mayShare(at, window, partition, other, who) }
	readAt := v.lastRead(who, partition)
	return readAt.Before(otherAt) && inWindow(readAt) && inWindow(otherAt)
}

func TestConversionExcusesALateRewindOnlyAfterAnEarlierRead(t *testing.T) {
	converted := time.Now().Add(-time.Hour)
	second := func(n time.Duration) time.Time { return converted.Add(n * time.Second) }
	for name, tc := range map[string]struct {
		read, overwritten time.Time
		want              bool
	}{
		"read before the commit":     {second(1), second(2), true},
		"read after the commit":      {second(3), second(2), false},
		"read before the conversion": {second(-1), second(2), false},
		"never read":                 {time.Time{}, second(2), false},
		"commit after the window":    {second(1), second(36), false},
	} {
		v := newConversions(&Cluster{converted: []time.Time{converted}}, pace{session: 10 * time.Second, rebalance: 30 * time.Second})
		v.classic["owner"] = assignments{first: second(-9), last: second(-9)}
		v.read(offsetRead{"successor", "p", tc.read})
		if got := v.rewind("p", "successor", "owner", tc.overwritten); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
