package member

import "github.com/groupkit/groupkit/member/internal/autobalance"

// A Scale is the group leader's estimate of how many members the group needs. Export Needed to an
// autoscaler as the desired number of replicas.
type Scale struct {
	// Needed is the group size at which the members would be about 75% busy, and could
	// clear the backlog in 10 minutes. It is at least 1, and at most the number of
	// partitions.
	//
	// It follows a higher record rate within about 15 s. If records take longer to
	// handle, it rises in steps, and the leader checks that each has helped; see
	// [ScaleLimitDownstream]. It falls after 2 minutes of lower load. If no member
	// reaches [Config.Concurrency], it does not rise.
	Needed int

	// Work is the number of average members that the load would keep fully busy,
	// including the backlog of partitions that are not blocked, paused or failing. It
	// is rough until a member has reached its capacity.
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

// Scale returns how many members the group needs. It returns false on followers,
// without [Config.AutoBalance], and until the leader has an estimate. It sends no
// requests. See docs/library/autoscaling.md.
//
// The first estimate takes at least 2 minutes of measurements. It also requires a
// known capacity: [Config.Concurrency] is set, the handler is a [Sink], or a member
// has detected a bottleneck in its handler. Work that a handler defers with [Defer]
// is not measured.
//
// The leader updates the estimate about every 5 s, and keeps the last one while
// partitions move or the load is unknown. A new leader continues from its
// predecessor's estimate.
func (m *Member) Scale() (Scale, bool) {
	if !m.Leading() {
		return Scale{}, false
	}
	s, ok := m.scaler.Scale()
	return Scale{Needed: s.Needed, Work: s.Work, Limit: ScaleLimit(s.Limit)}, ok
}
