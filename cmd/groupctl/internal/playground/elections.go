package playground

import (
	"fmt"
	"math/rand/v2"

	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/emulator"
)

func (e *Engine) allowUnclean(on bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unclean = on
	for i := range e.cluster.Partitions {
		if p := &e.cluster.Partitions[i]; p.Topic == e.topic {
			p.Unclean = on
		}
	}
	if !on {
		e.emitLocked(AboutAction, "Unclean leader election is disabled: only an in-sync replica can become the leader.")
		return
	}
	e.emitLocked(AboutAction, "Unclean leader election is enabled: an out-of-sync replica can become the leader as a last resort.")
	e.applyLocked(predict.ElectUnclean(predict.TopicPartition{Topic: e.topic, Partition: predict.AllPartitions}))
}

// applyLocked applies a step to the cluster, and reports the elections that follow.
func (e *Engine) applyLocked(step predict.Step) {
	e.cluster.Groups = nil
	for _, g := range e.groups {
		e.cluster.Groups = append(e.cluster.Groups, predict.Group{Name: g.name, Partition: e.offsetsPartitionLocked(g.name).Partition})
	}
	before := e.cluster
	outcome, err := predict.Run(before, step)
	if err != nil {
		return // only for an unknown broker, which Do rejects
	}
	e.cluster = outcome.After
	e.electControllerLocked(before.Controller, outcome.Controller)
	for _, change := range outcome.Partitions {
		e.leaderEpochs[change.TopicPartition]++
		if change.Topic == e.topic {
			e.emitLocked(AboutPartition, e.explainLocked(change))
		}
	}
	for _, change := range outcome.Coordinators {
		switch {
		case change.To == nil:
			e.emitLocked(AboutCoordinator, fmt.Sprintf("%s has no coordinator, because partition %d of %s has no leader.", change.Group, change.Partition, predict.OffsetsTopic))
		default:
			e.emitLocked(AboutCoordinator, fmt.Sprintf("Broker %d is the new coordinator of %s, because it became the leader of partition %d of %s.", *change.To, change.Group, change.Partition, predict.OffsetsTopic))
		}
	}
	e.publishLocked()
	e.notifyLocked()
}

// publishLocked makes the emulated brokers report the results of the elections.
func (e *Engine) publishLocked() {
	metadata := emulator.Metadata{Controller: emulator.NoLeader, ControllerEpoch: e.controllerEpoch}
	if e.cluster.Controller != nil {
		metadata.Controller = *e.cluster.Controller
	}
	for _, b := range e.cluster.Brokers {
		if b.Fenced {
			metadata.Fenced = append(metadata.Fenced, b.ID)
		}
	}
	for _, p := range e.cluster.Partitions {
		metadata.Partitions = append(metadata.Partitions, emulator.Partition{
			Topic: p.Topic, Number: p.Partition, Leader: p.Leader, LeaderEpoch: e.leaderEpochs[predict.TopicPartition{Topic: p.Topic, Partition: p.Partition}],
			Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR, LastKnownELR: p.LastKnownELR,
		})
	}
	e.emulated.SetMetadata(metadata)
}

// electControllerLocked picks a random winner among the candidates, as the outcome in Kafka is
// random.
func (e *Engine) electControllerLocked(before *int32, c predict.Controller) {
	if len(c.Candidates) == 0 {
		e.cluster.Controller = nil
		if before != nil {
			e.emitLocked(AboutController, fmt.Sprintf("There is no controller: %d of %d voters are up and %d are needed, so no partition leader can be elected.", len(c.Quorum.Up), len(c.Quorum.Voters), *c.Quorum.Majority))
		}
		return
	}
	winner := c.Candidates[rand.IntN(len(c.Candidates))]
	e.cluster.Controller = &winner
	if before == nil || *before != winner {
		e.controllerEpoch++
		e.emitLocked(AboutController, fmt.Sprintf("Broker %d is the new controller: it won the votes of a majority of the %d voters.", winner, len(c.Quorum.Voters)))
	}
}

func (e *Engine) explainLocked(c predict.Change) string {
	name := fmt.Sprintf("%s-%d", c.Topic, c.Partition)
	if c.To == nil {
		if c.Reason == predict.RuleNoQuorum {
			return name + " has no leader, because there is no controller to elect one."
		}
		return name + " has no leader, because no in-sync replica is running."
	}
	why := map[predict.Rule]string{
		predict.RulePreferred:       "because it is the preferred replica",
		predict.RuleInSync:          "because it is the first running replica in the ISR",
		predict.RuleELR:             "because it is an eligible leader replica (ELR)",
		predict.RuleLastKnownLeader: "because it is the last known leader",
		predict.RuleUnclean:         fmt.Sprintf("because unclean election is enabled; %d records that it never replicated are lost", e.written[c.Partition]-e.replicated[*c.To][c.Partition]),
	}[c.Reason]
	return fmt.Sprintf("Broker %d is the new leader of %s, %s.", *c.To, name, why)
}
