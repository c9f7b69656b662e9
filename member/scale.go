package member

import "github.com/groupkit/groupkit/member/internal/autobalance"

// A Scale is the group leader's estimate of how many members the group needs. Export Needed to an
// autoscaler as the desired number of replicas.
type Scale struct {
	// Needed is the group size at which the members would be about 75% busy. It is at least 1, and at
	// most the number of partitions. It rises if a group of that size would be over 85% busy, could
	// not clear the backlog in 10 minutes, or could not divide the partitions without overloading a
	// member. It falls once a group with one member fewer would have been under 70% busy for 2
	// minutes, and no partition has moved in that time.
	//
	// After the group shrinks, each record can take longer, for example under a CPU limit. If that
	// overloads the members, Needed returns to the previous size at once. It does not fall below that
	// size until the record rate has dropped by a fifth.
	//
	// If records arrive faster, Needed follows within about 15 s, so a large burst raises it for some
	// minutes. If records take longer to handle, it rises in steps of half the group, or of 2 members
	// if that is more, and the leader checks that each step has helped; see [ScaleLimitDownstream].
	// Because caches may be cold, the leader ignores longer handler times for 6 minutes after
	// partitions have moved, or for up to 15 minutes if they keep moving.
	//
	// If [Config.Concurrency] is set but no member reaches that limit, Needed does not rise. It can
	// fall, but only to a size at which members need no more concurrent calls than they have already
	// sustained.
	//
	// Needed stops growing once every partition can have a handler call running: with 32 partitions
	// and a Concurrency of 8, at 4 members. This limit does not apply with [ByKey], which runs several
	// calls per partition, or if members have detected a tighter bottleneck, such as a connection pool.
	Needed int

	// Work is the number of average members that the load would keep fully busy. It includes the work
	// to clear the backlog in 10 minutes, except on partitions that are blocked, paused or failing.
	// Each partition adds at most the work that a single member can do for it. Until a member reaches
	// its capacity, Work is only a rough estimate, which takes the highest sustained concurrency as
	// the capacity.
	Work float64

	// Limit says why more members than Needed would not help, although the group is falling behind.
	Limit ScaleLimit
}

// A ScaleLimit is a bottleneck that more members cannot remove.
type ScaleLimit int

const (
	// ScaleLimitNone means that no such bottleneck is known.
	ScaleLimitNone = ScaleLimit(autobalance.NotLimited)
	// ScaleLimitDownstream means that the handlers slowed down when members were added, because they
	// share a saturated dependency such as a database. The added members did less than half of their
	// share, so Needed has returned to the useful size. This ceiling lasts 15 minutes, or until the
	// number of records that the group can handle changes by a quarter.
	ScaleLimitDownstream = ScaleLimit(autobalance.LimitedDownstream)
	// ScaleLimitPartitions means that a partition exceeds the capacity of one member, or that the
	// group needs more members than its partitions with traffic can keep busy. A member serves
	// [Config.Concurrency] partitions at once, unless it uses [ByKey] or has measured a lower limit.
	ScaleLimitPartitions = ScaleLimit(autobalance.LimitedByPartitions)
)

// String returns "none", "downstream" or "partitions".
func (l ScaleLimit) String() string {
	switch l {
	case ScaleLimitDownstream:
		return "downstream"
	case ScaleLimitPartitions:
		return "partitions"
	}
	return "none"
}

// Scale returns how many members the group needs. It returns false on followers, without
// [Config.AutoBalance], and until the leader has an estimate. It sends no requests.
//
// The first estimate takes at least 2 minutes of measurements. It also requires a known capacity:
// [Config.Concurrency] is set, the handler is a [Sink], or a member has detected a bottleneck in
// its handler. If a handler calls [Defer] itself, the deferred work is not measured. There is then
// an estimate only if the measured work alone needs all current members.
//
// The leader updates the estimate every 5 s, or less often above 10,000 partitions. The last estimate
// stays while partitions are moving, and while the load is unknown ([EventLoadUnknown]). A new leader
// has an estimate after its first update. It continues from its predecessor's Needed and
// [ScaleLimitDownstream], which it finds in the metadata of the group's commits. It measures again
// if its predecessor committed nothing for 15 minutes, or had a clock that is that far behind.
//
// With the manifests of docs/library/autoscaling.md, pods are removed about 9 minutes after the load
// falls. That is the sum of the estimate's 2 minutes, the query's 2 minutes and the HPA's 5 minutes.
func (m *Member) Scale() (Scale, bool) {
	if !m.Leading() {
		return Scale{}, false
	}
	s, ok := m.scaler.Scale()
	return Scale{Needed: s.Needed, Work: s.Work, Limit: ScaleLimit(s.Limit)}, ok
}
