package inspect

import (
	"time"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// PartitionLoad is the measured load of a partition. A member with member.Config.AutoBalance
// reports it in the metadata of each offset commit, and this is the latest report. Any client that
// may commit for the group can write a report, so the numbers are untrusted. They are checked only
// to be finite and not negative.
type PartitionLoad struct {
	// Rate is the partition's growth in offsets per second. It is 0 until it is measured.
	Rate float64 `json:"rate"`
	// Cost is the handler time per offset, in seconds. It depends on the speed of the member.
	Cost float64 `json:"costSeconds"`
	// Demand is Rate times Cost: the number of handler calls that must run at once to keep up.
	Demand float64 `json:"demand"`
	// Age is the time since the member wrote the report. It compares the member's clock with the
	// local clock, so clock skew affects it.
	Age watch.Millis `json:"ageMs"`
	// Stale means that the report is over a minute old, because the partition is idle or stuck. The
	// reported rate may no longer hold, so Rate is then capped at the partition's lag divided by
	// Age. An idle partition therefore has no demand.
	Stale bool `json:"stale"`
	// Inherited means that Cost was measured by an earlier owner of the partition, so it may not
	// reflect the speed of the current owner.
	Inherited bool `json:"inherited"`
	// Keyed means that the owner handles the partition's keys concurrently (member.ByKey).
	Keyed bool `json:"keyed"`
}

// Overloaded reports whether the partition is handled by one call at a time, and needs more than
// that. It then falls behind whatever its owner's capacity is. l may be nil.
func (l *PartitionLoad) Overloaded() bool { return l != nil && !l.Keyed && l.Demand > 1 }

// MemberLoad is how busy a member's handlers are. It sums up the [PartitionLoad] reports of the
// member's partitions.
type MemberLoad struct {
	// Demand is the sum of [PartitionLoad.Demand] over the member's partitions. Partitions without
	// a report are left out.
	Demand float64 `json:"demand"`
	// Unmeasured is the number of the member's partitions that have no load report.
	Unmeasured int `json:"unmeasured"`
	// Inherited is the number of the member's partitions whose [PartitionLoad.Cost] was measured by
	// an earlier owner. Stale reports are not counted. Demand is inaccurate if the earlier owner
	// was faster or slower than this member.
	Inherited int `json:"inherited"`
	// Capacity is the number of handler calls that the member can run at once. It is nil until the
	// member has measured one of its partitions and has run into a limit, such as
	// member.Config.Concurrency or a connection pool.
	Capacity *float64 `json:"capacity"`
	// Utilization is Demand divided by Capacity, or nil without a Capacity. Above 1, the member falls
	// behind.
	Utilization *float64 `json:"utilization"`
}

// staleLoad is the age from which a report is stale.
const staleLoad = time.Minute

// addLoad sets the load of a group's partitions and members. group.Lag must be set.
func addLoad(group *Group, commits map[string]map[int32]rpc.CommittedOffset, now time.Time) {
	type report struct {
		memberbytes.Load
		row    *PartitionLag
		writer string
	}
	var reports []report
	newest := map[string]memberbytes.Load{} // that each current or former member measured itself
	reporting := false
	for i := range group.Lag.Partitions {
		row := &group.Lag.Partitions[i]
		metadata := commits[row.Topic][row.Partition].LoadMetadata
		if metadata == "" || row.Committed == nil || row.Unsubscribed {
			continue
		}
		load, ok := metadata.Load()
		if !ok || load.Cost == 0 {
			continue
		}
		writer, _ := metadata.Fence()
		reports = append(reports, report{load, row, writer})
		reporting = reporting || now.Sub(load.At).Abs() <= staleLoad
		if !load.Inherited && !load.At.Before(newest[writer].At) {
			newest[writer] = load
		}
	}
	for i := range group.Members {
		_, measures := newest[group.Members[i].ID]
		reporting = reporting || measures
	}
	if !reporting { // idle partitions keep their reports after AutoBalance is turned off
		return
	}
	for _, r := range reports {
		r.row.Load = partitionLoad(r.Load, r.row.Lag, now)
		hasMoved := r.row.Member != nil && *r.row.Member != r.writer
		r.row.Load.Inherited = r.Inherited || hasMoved
	}
	addMemberLoads(group, newest)
}

// partitionLoad converts a report. lag is nil if it is unknown.
func partitionLoad(load memberbytes.Load, lag *int64, now time.Time) *PartitionLoad {
	age := max(now.Sub(load.At), 0)
	stale := age > staleLoad
	if stale && lag != nil { // every record that has arrived since is still waiting
		load.Rate = min(load.Rate, float64(*lag)/age.Seconds())
	}
	return &PartitionLoad{Rate: load.Rate, Cost: load.Cost, Demand: load.Demand(), Age: watch.Millis(age), Stale: stale, Keyed: load.Keyed}
}

// addMemberLoads sums the load of each member's partitions. newest has the members' latest reports by ID.
func addMemberLoads(group *Group, newest map[string]memberbytes.Load) {
	sums := make(map[string]MemberLoad, len(group.Members))
	for i := range group.Lag.Partitions {
		row := &group.Lag.Partitions[i]
		if row.Member == nil {
			continue
		}
		sum := sums[*row.Member]
		if row.Load != nil {
			sum.Demand += row.Load.Demand
			if row.Load.Inherited && !row.Load.Stale {
				sum.Inherited++
			}
		} else {
			sum.Unmeasured++
		}
		sums[*row.Member] = sum
	}
	for i := range group.Members {
		m := &group.Members[i]
		if m.Assigned == nil {
			continue
		}
		m.Load = new(sums[m.ID])
		if load := newest[m.ID]; load.Limit == memberbytes.KnownLimit {
			m.Load.Capacity, m.Load.Utilization = new(load.Slots), new(m.Load.Demand/load.Slots)
		}
	}
}
