package playground

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/emulator"
)

// A history holds the facts about a partition of the topic that its metadata lacks.
type history struct {
	leader     int32           // the last broker that served as its leader
	replicated map[int32]int64 // the records that each replica had when it was last in the ISR
}

// An election gave a partition a new leader.
type election struct {
	predict.Change
	lost    int64 // records; counted only for the demo's topic
	version int64 // of the state before it
}

// outsideISR reports whether the new leader was not in the ISR.
func (e election) outsideISR() bool {
	return e.Reason == predict.RuleELR || e.Reason == predict.RuleLastKnownLeader || e.Reason == predict.RuleUnclean
}

// requestElection applies an administrator's action, which only a controller can serve.
func (e *Engine) requestElection(a Action) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.cluster.Controller == nil:
		return invalidAction("there is no controller; start a majority of the brokers first")
	case a.Do == AllowUnclean:
		e.allowUncleanLocked(a.On)
	default:
		e.electPreferredLocked()
	}
	return nil
}

func (e *Engine) electPreferredLocked() {
	e.emitLocked(AboutAction, "A preferred leader election returns each partition to its first replica.")
	needed := false
	for _, p := range e.cluster.Partitions {
		preferred := p.Replicas[0]
		if p.Topic != e.topic || p.Leader == preferred {
			continue
		}
		needed = true
		if !slices.Contains(p.ISR, preferred) {
			e.emitLocked(AboutPartition, fmt.Sprintf("%s-%d cannot return to broker %d, which is not in sync.", p.Topic, p.Partition, preferred))
		}
	}
	if !needed {
		e.emitLocked(AboutPartition, fmt.Sprintf("Every partition of %s already has its preferred leader.", e.topic))
	}
	e.applyLocked(predict.ElectPreferred())
	e.emulated.DisconnectClients() // clients reconnect to the new leaders
}

func (e *Engine) allowUncleanLocked(on bool) {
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
		if change.To != nil {
			e.elections[change.TopicPartition] = election{Change: change, version: e.version}
		}
	}
	for _, p := range before.Partitions {
		if p.Topic == e.topic {
			e.reportPartitionLocked(before, p, outcome.Partitions)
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

// reportPartitionLocked reports a partition's new leader, or a new reason why it has none. was is the
// partition in the cluster before.
func (e *Engine) reportPartitionLocked(before predict.Cluster, was predict.Partition, changes []predict.Change) {
	h := &e.histories[was.Partition]
	for _, id := range was.ISR {
		h.replicated[id] = e.written[was.Partition]
	}
	offline := explainOffline(e.cluster, e.partitionLocked(was.Topic, was.Partition), h.leader)
	if offline != "" && offline != explainOffline(before, was, h.leader) {
		e.emitLocked(AboutPartition, offline)
	}
	for _, change := range changes {
		if change.Topic != was.Topic || change.Partition != was.Partition || change.To == nil {
			continue
		}
		leader := *change.To
		elected := e.elections[change.TopicPartition]
		elected.lost = e.written[was.Partition] - h.replicated[leader]
		e.elections[change.TopicPartition] = elected
		e.emitLocked(AboutPartition, explainElection(elected, h.leader, e.conditions[leader]))
		h.leader = leader
	}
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
	for _, b := range e.cluster.Brokers {
		if e.conditionLocked(b.ID) == Up { // as in Kafka, a broker accepts clients only once it has registered
			e.emulated.Restart(b.ID)
		}
	}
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
		e.controllerElected = e.version
		e.emitLocked(AboutController, fmt.Sprintf("Broker %d is the new controller: it won the votes of a majority of the %d voters.", winner, len(c.Quorum.Voters)))
	}
}
