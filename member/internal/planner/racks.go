package planner

import (
	"log/slog"
	"maps"
	"slices"

	"github.com/groupkit/groupkit/internal/assignors"
)

// checkRacks warns once if rack locality was requested, and no member is in the rack of any replica.
func (r *Rebalance) checkRacks() {
	if r.planner.warnedAboutRacks || !r.wantsLocality() {
		return
	}
	replicas := r.replicaRacks()
	if len(replicas) == 0 {
		return // the topics do not exist yet, or their metadata is unknown
	}
	delete(replicas, "")
	members := make(map[string]bool)
	for _, m := range r.group.Members {
		if replicas[m.Rack] {
			return
		}
		members[m.Rack] = true
	}
	delete(members, "")
	r.planner.warnedAboutRacks = true
	r.planner.cfg.Events.Warn("rack locality has no effect, because no member is in the rack of any replica; set kgo.Rack to the broker.rack of the member's zone",
		slog.String("group", r.info.Group),
		slog.Any("member_racks", slices.Sorted(maps.Keys(members))),
		slog.Any("replica_racks", slices.Sorted(maps.Keys(replicas))))
}

func (r *Rebalance) wantsLocality() bool {
	balanced, _ := assignors.AsBalanced(r.in.Protocol.Assignor)
	return balanced.RacksFirst || r.in.Settings.BalanceRacks
}

// replicaRacks returns the racks of the live replicas of the group's topics, with "" for a broker without a rack.
func (r *Rebalance) replicaRacks() map[string]bool {
	if r.info.Topics == nil || r.info.Brokers == nil {
		return nil
	}
	described := r.info.Topics()
	hasReplica := make(map[int32]bool)
	for topic := range r.topics {
		for _, p := range described[topic].Partitions {
			for _, id := range p.Replicas {
				hasReplica[id] = true
			}
		}
	}
	racks := make(map[string]bool)
	for id, broker := range r.info.Brokers() {
		switch {
		case !hasReplica[id]:
		case broker.Rack == nil:
			racks[""] = true
		default:
			racks[*broker.Rack] = true
		}
	}
	return racks
}
