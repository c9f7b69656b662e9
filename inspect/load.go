package inspect

import (
	"time"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// PartitionLoad is the load of a partition, as a member with member.Config.AutoBalance reported it in
// the metadata of the latest commit. Any client that may commit can write such a report. All numbers are
// finite and not negative.
type PartitionLoad struct {
	// Rate is the partition's growth in offsets per second. It is 0 until it is measured.
	Rate float64 `json:"rate"`
	// Cost is the handler time per offset, in seconds. It depends on the speed of the member.
	Cost float64 `json:"costSeconds"`
	// Demand is Rate times Cost: the number of handler calls that must run at once to keep up.
	Demand float64 `json:"demand"`
	// Age is the age of the report, from the member's clock and the local clock.
	Age watch.Millis `json:"ageMs"`
	// Stale means that the report is over a minute old, because the partition is idle or stuck. Rate
	// is then limited to the lag divided by Age, so an idle partition has no demand.
	Stale bool `json:"stale"`
	// Inherited means that an earlier owner measured Cost.
	Inherited bool `json:"inherited"`
}

// MemberLoad is the load of a member, from the [PartitionLoad] of its partitions.
type MemberLoad struct {
	// Demand is the total demand of the member's partitions, except for the Unmeasured ones.
	Demand float64 `json:"demand"`
	// Unmeasured is the number of its partitions without a report.
	Unmeasured int `json:"unmeasured"`
	// Capacity is the number of handler calls that the member can serve at once. Nil unless the member
	// has reached a limit, such as its Concurrency, and has measured one of its partitions itself.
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
		metadata := commits[row.Topic][row.Partition].LoadNote
		if metadata == "" || row.Committed == nil || row.Unsubscribed {
			continue
		}
		note, ok := memberbytes.ReadLoad(metadata)
		if !ok || note.Cost == 0 {
			continue
		}
		writer, _ := memberbytes.ReadFence(metadata)
		reports = append(reports, report{note, row, writer})
		reporting = reporting || now.Sub(note.At).Abs() <= staleLoad
		if !note.Inherited && !note.At.Before(newest[writer].At) {
			newest[writer] = note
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
		r.row.Load.Inherited = r.Inherited || r.row.Member != nil && *r.row.Member != r.writer
	}
	addMemberLoads(group, newest)
}

// partitionLoad converts a report. lag is nil if it is unknown.
func partitionLoad(note memberbytes.Load, lag *int64, now time.Time) *PartitionLoad {
	age := max(now.Sub(note.At), 0)
	stale := age > staleLoad
	if stale && lag != nil { // every record that has arrived since is still waiting
		note.Rate = min(note.Rate, float64(*lag)/age.Seconds())
	}
	return &PartitionLoad{Rate: note.Rate, Cost: note.Cost, Demand: note.Demand(), Age: watch.Millis(age), Stale: stale}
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
		if note := newest[m.ID]; note.Limit == memberbytes.KnownLimit {
			m.Load.Capacity, m.Load.Utilization = new(note.Slots), new(m.Load.Demand/note.Slots)
		}
	}
}
