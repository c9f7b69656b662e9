package member

import "github.com/groupkit/groupkit/member/internal/autobalance"

// A Scale is the group leader's estimate of how many members the group needs. Export Needed to an
// autoscaler as the desired number of replicas.
type Scale struct {
	// Needed is the number of members that would be about 75% busy. It is at least 1. It is the current
	// number of members while they are at most 85% busy, and one member fewer would be at least 70% busy.
	Needed int

	// Work is the number of typical members that the load would keep fully busy. It includes the work to
	// clear the backlog in 10 minutes, except on partitions that are stuck or failing. A partition counts
	// for no more than one member can give it.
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
	// share a saturated dependency such as a database.
	ScaleLimitDownstream = ScaleLimit(autobalance.LimitedDownstream)
	// ScaleLimitPartitions means that a partition needs more than one member can give it.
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
func (m *Member) Scale() (Scale, bool) {
	if !m.Leading() {
		return Scale{}, false
	}
	s, ok := m.group.Scale()
	return Scale{Needed: s.Needed, Work: s.Work, Limit: ScaleLimit(s.Limit)}, ok
}
