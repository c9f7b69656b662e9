package poll

import (
	"time"

	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/watch"
)

// watchedGroup is the polling state of one group.
type watchedGroup struct {
	// named is set if the caller named the group, which is then polled even if no broker lists it.
	named bool
	// lister is the broker that last listed the group, valid if listed is set. It stands in for the
	// coordinator if __consumer_offsets is hidden.
	lister int32
	listed bool
	// groupType is empty while unknown. probe then searches for it.
	groupType string
	probe     typeProbe
	// rejections counts coordinator errors from the leader of the group's partition, and found is
	// the coordinator that a lookup returned. Kafka-compatible servers may place groups
	// differently.
	rejections int
	found      *int32
	// appeared is set if the group was missing from an earlier listing of its coordinator.
	appeared bool
	// hidden is set if DESCRIBE on the group is denied, which is not transient.
	hidden bool
	// topics are the members' subscribed and assigned topics at the last poll.
	topics []string
	// assigned has the members' partitions at assignedAt, when the group was last stable. It is
	// replaced, never modified.
	assigned   rpc.PartitionSet
	assignedAt time.Time
}

// A typeProbe searches for a group's type. Each type has its own describe request, which reports a group of
// another type as missing, so the types are tried in turn:
//
//	probing ─ a request finds the group ─► known ─ the group is deleted or converted ─► probing
//	probing ─ all types are ruled out ─► absent ─ a request finds the group ─► known
type typeProbe struct {
	next int // the index in rpc.GroupTypes of the type to try
	// absent is set once all types were ruled out. The probe continues, because the group may be created.
	absent bool
}

// ruleOut advances to the next type, and reports whether that completes a pass over all types.
func (p *typeProbe) ruleOut() (completed bool) {
	p.next++
	if p.next < len(rpc.GroupTypes()) {
		return false
	}
	*p = typeProbe{absent: true}
	return true
}

// setType records the group's type. The empty type starts a probe.
func (g *watchedGroup) setType(groupType string) {
	g.groupType = groupType
	g.probe = typeProbe{}
}

// typeToDescribe returns the group's type, or else the next one to try.
func (g *watchedGroup) typeToDescribe() string {
	if g.groupType != "" {
		return g.groupType
	}
	return rpc.GroupTypes()[g.probe.next]
}

// isProbing reports whether further requests can tell the group's type, or that it is absent.
func (g *watchedGroup) isProbing() bool { return g.groupType == "" && !g.probe.absent && !g.hidden }

// setAssigned records a generation. A group without members keeps its last assignment for a while,
// because the members of a crash loop are rarely there when the lag is polled.
func (g *watchedGroup) setAssigned(members []watch.Member) {
	if len(members) > 0 || time.Since(g.assignedAt) > progress.Abandoned {
		g.assigned, g.assignedAt = Assigned(members), time.Now()
	}
}
