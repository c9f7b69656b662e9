package predict

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ErrUnknownNode is wrapped by the error of [Run] if a step names a node that is not a broker,
// voter or observer.
var ErrUnknownNode = errors.New("no such node")

// ErrUnknownRack is wrapped by the error of [Run] if a step names a rack without brokers.
var ErrUnknownRack = errors.New("no such rack")

// maxNamed limits the nodes or racks listed in an error.
const maxNamed = 20

// Run applies the steps in order and returns the outcome. It does not modify its input.
//
// If a step names an unknown node or rack, the error wraps [ErrUnknownNode] or [ErrUnknownRack].
// The running time is proportional to partitions times steps: a few hundred milliseconds for
// 100,000 partitions.
func Run(c Cluster, steps ...Step) (Outcome, error) {
	s := newSimulation(c)
	judge := newJudge(s)
	for i, step := range steps {
		step, err := s.resolve(step)
		if err != nil && len(steps) > 1 {
			err = fmt.Errorf("step %d: %w", i+1, err)
		}
		if err != nil {
			return Outcome{}, err
		}
		s.noteIdle(i+1, step)
		s.apply(step)
		judge.add(step)
	}
	return s.outcome(judge.verdict()), nil
}

// resolve expands racks to their brokers, removes duplicates, and rejects
// unknown nodes and racks.
func (s *simulation) resolve(step Step) (Step, error) {
	if step.kind == crash && len(step.racks) > 0 {
		step.omitsVoters = s.omitsVoters(step.nodes)
		step.rackless = slices.DeleteFunc(s.before.InRack(""), func(id int32) bool { return s.brokers[id].Down || slices.Contains(step.nodes, id) })
	}
	named := step.nodes
	for _, rack := range step.racks {
		brokers := s.before.InRack(rack)
		if racks := s.before.racks(); len(brokers) == 0 && len(racks) == 0 {
			return step, fmt.Errorf("%w as %q; no broker has a rack (broker.rack)", ErrUnknownRack, rack)
		} else if len(brokers) == 0 {
			return step, fmt.Errorf("%w as %q; choose from %s", ErrUnknownRack, rack, list(racks, "%q", maxNamed))
		}
		named = append(slices.Clone(named), brokers...)
	}
	step.nodes = nil
	for _, node := range named {
		if !s.knows(node) {
			return step, fmt.Errorf("%w as %d; choose from %s", ErrUnknownNode, node, list(s.ids(), "%d", maxNamed))
		}
		if !slices.Contains(step.nodes, node) {
			step.nodes = append(step.nodes, node)
		}
	}
	return step, nil
}

// omitsVoters reports whether the quorum has dedicated controllers, and the user has taken no voter
// down: neither with the named nodes, nor in an earlier step.
func (s *simulation) omitsVoters(named []int32) bool {
	hasDedicated := false
	for _, was := range s.before.Voters {
		isDedicated := s.brokers[was.ID] == nil
		wentDown := isDedicated && s.voters[was.ID].Down && !was.Down
		if wentDown || slices.Contains(named, was.ID) {
			return false
		}
		hasDedicated = hasDedicated || isDedicated
	}
	return hasDedicated
}

// list formats the first items and counts the rest.
func list[T any](all []T, verb string, limit int) string {
	var texts []string
	for _, one := range all[:min(len(all), limit)] {
		texts = append(texts, fmt.Sprintf(verb, one))
	}
	text := strings.Join(texts, ", ")
	switch more := len(all) - len(texts); {
	case len(all) == 0:
		return "none"
	case more > 0:
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// noteIdle records the nodes that are already in the step's target state.
func (s *simulation) noteIdle(number int, step Step) {
	down := step.takesDown()
	if !down && step.kind != comeBack {
		return
	}
	for _, node := range step.nodes {
		b, v := s.brokers[node], s.voters[node]
		if (b == nil || b.Down == down) && (v == nil || v.Down == down) && (b != nil || v != nil) {
			s.idle = append(s.idle, Idle{Step: number, Node: node, Down: down})
		}
	}
}

// simulation is the mutable cluster state during a Run.
type simulation struct {
	before     Cluster
	initial    map[int32]*Broker // the brokers of before
	brokers    map[int32]*Broker
	voters     map[int32]*Voter
	elr        bool
	partitions []simulated
	elections  []Election
	idle       []Idle
	// controllerFailed is whether the active controller went down or lost its
	// majority.
	controllerFailed bool
	// isQuorumUnknown is whether unknown voters may have gone down.
	isQuorumUnknown bool
}

// simulated holds all possible states of a partition. The first results from
// handling nodes in the order in which the steps name them.
type simulated struct {
	fixed *Partition
	// minISR is the leader's minimum, capped at the replica count since Kafka 3.7
	// (kafka.cluster.Partition.effectiveMinIsr). controllerMinISR decides ELR
	// membership, and is capped at the replica count of the topic's partition 0
	// (ReplicationControlManager.getTopicEffectiveMinIsr).
	minISR, controllerMinISR int
	states                   []state
}

// maxStates bounds the states of one partition. Only many steps with many
// simultaneous nodes reach it.
const maxStates = 64

func newSimulation(c Cluster) *simulation {
	// Negative IDs mean "none" in Kafka.
	c.Brokers = slices.DeleteFunc(slices.Clone(c.Brokers), func(b Broker) bool { return b.ID < 0 })
	s := &simulation{before: c, initial: map[int32]*Broker{}, brokers: map[int32]*Broker{}, voters: map[int32]*Voter{}, elr: c.ELR}
	for i, b := range c.Brokers {
		s.initial[b.ID] = &c.Brokers[i]
		s.brokers[b.ID] = &b
	}
	for _, v := range c.Voters {
		s.voters[v.ID] = &v
	}
	replicasOfFirst := map[string]int{}
	for i := range c.Partitions {
		if p := &c.Partitions[i]; p.Partition == 0 {
			replicasOfFirst[p.Topic] = len(p.Replicas)
		}
	}
	s.partitions = make([]simulated, len(c.Partitions))
	for i := range c.Partitions {
		p := &c.Partitions[i]
		ofFirst, known := replicasOfFirst[p.Topic]
		if !known {
			ofFirst = len(p.Replicas)
		}
		minISR := p.MinISR
		if !c.StrictMinISR {
			minISR = min(minISR, len(p.Replicas))
		}
		s.partitions[i] = simulated{
			fixed:            p,
			minISR:           max(1, minISR),
			controllerMinISR: max(1, min(p.MinISR, ofFirst)),
			states:           []state{{leader: max(p.Leader, NoLeader), isr: p.ISR, elr: p.ELR, last: p.LastKnownELR}},
		}
	}
	return s
}

func (s *simulation) knows(node int32) bool {
	return s.brokers[node] != nil || s.voters[node] != nil || slices.Contains(s.before.Observers, node)
}

func (s *simulation) ids() []int32 {
	ids := slices.Concat(slices.Collect(maps.Keys(s.brokers)), slices.Collect(maps.Keys(s.voters)), s.before.Observers)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// hasQuorum reports whether a majority of voters is up, and assumes so if the
// voters are unknown.
func (s *simulation) hasQuorum() bool {
	up := 0
	for _, v := range s.voters {
		if !v.Down {
			up++
		}
	}
	return len(s.voters) == 0 || up > len(s.voters)/2
}

func (s *simulation) apply(step Step) {
	switch step.kind {
	case crash:
		s.takeDown(step.nodes, false)
		s.isQuorumUnknown = s.isQuorumUnknown || step.omitsVoters
	case stop:
		// Brokers shut down before the voters do, so the current quorum applies.
		s.takeDown(step.nodes, s.hasQuorum())
	case comeBack:
		s.bringBack(step.nodes)
	case electPreferred, electUnclean:
		s.elect(step)
	}
}

// takeDown stops nodes, with a controlled shutdown if handOver is true.
func (s *simulation) takeDown(nodes []int32, handOver bool) {
	var ended []int32
	for _, node := range nodes {
		if b := s.brokers[node]; b != nil && !b.Down {
			b.Down = true
			b.Stale = false
			b.Clean = handOver
			if !b.Fenced {
				ended = append(ended, node)
			}
		}
	}
	if handOver {
		s.fence(ended)
	}
	for _, node := range nodes {
		if v := s.voters[node]; v != nil {
			v.Down = true
		}
		if c := s.before.Controller; c != nil && *c == node {
			s.controllerFailed = true
		}
	}
	if s.hasQuorum() {
		s.fence(s.unnoticed(nodes))
	} else {
		s.controllerFailed = true
	}
}

// unnoticed returns the brokers that are down or stale but not yet fenced,
// starting with those in first.
func (s *simulation) unnoticed(first []int32) []int32 {
	var ids []int32
	for _, id := range append(slices.Clone(first), s.ids()...) {
		if b := s.brokers[id]; b != nil && (b.Down || b.Stale) && !b.Fenced && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// bringBack starts nodes. Without a majority, their brokers cannot register
// yet.
func (s *simulation) bringBack(nodes []int32) {
	for _, node := range nodes {
		if v := s.voters[node]; v != nil && !v.Replaced {
			v.Down = false
		}
		if b := s.brokers[node]; b != nil && b.Down {
			b.Down, b.Stale = false, !b.Fenced
		}
	}
	if !s.hasQuorum() {
		return
	}
	s.fence(s.unnoticed(nil))
	var waiting []int32
	for _, id := range append(slices.Clone(nodes), s.ids()...) {
		if b := s.brokers[id]; b != nil && b.Fenced && !b.Down && !slices.Contains(waiting, id) {
			waiting = append(waiting, id)
		}
	}
	s.register(waiting)
}

// fence models ReplicationControlManager.handleBrokerFenced and
// handleBrokerInControlledShutdown, which affect partitions alike.
func (s *simulation) fence(nodes []int32) {
	s.inAnyOrder(nodes, func(p *simulated, t electionContext, one state, node int32) state {
		if slices.Contains(one.isr, node) {
			one, _ = t.alter(one, without(one.isr, node), p.allowed(), NoLeader)
		}
		return one
	}, false)
	for _, node := range nodes {
		s.brokers[node].Fenced, s.brokers[node].Stale = true, false
	}
}

// register models ClusterControlManager.registerBroker, followed by
// ReplicationControlManager.handleBrokerShutdown and handleBrokerUnfenced.
func (s *simulation) register(nodes []int32) {
	s.inAnyOrder(nodes, func(p *simulated, t electionContext, one state, node int32) state {
		before := t
		before.alive = func(replica int32) bool { return replica != node && t.alive(replica) }
		switch inISR, inELR := slices.Contains(one.isr, node), slices.Contains(one.elr, node); {
		case s.elr && !s.brokers[node].Clean && (inISR || inELR):
			one, _ = before.alter(one, without(one.isr, node), p.allowed(), node)
		case inISR:
			one, _ = before.alter(one, without(one.isr, node), p.allowed(), NoLeader)
		}
		if one.leader == NoLeader {
			one, _ = t.alter(one, one.isr, p.allowed(), NoLeader)
		}
		return one
	}, true)
	for _, node := range nodes {
		s.brokers[node].Fenced = false
	}
}

// allowed returns the type of the controller's automatic elections.
func (p *simulated) allowed() election {
	if p.fixed.Unclean {
		return unclean
	}
	return online
}

func (s *simulation) elect(step Step) {
	named := make(map[TopicPartition]bool, len(step.partitions))
	for _, tp := range step.partitions {
		named[tp] = true
	}
	found := make(map[TopicPartition]bool, len(step.partitions))
	for i := range s.partitions {
		p := &s.partitions[i]
		tp := p.name()
		whole := TopicPartition{tp.Topic, AllPartitions}
		found[tp], found[whole] = true, true
		if !step.all && !named[tp] && !named[whole] {
			continue
		}
		before := p.states[0]
		var result ElectionResult
		for j := range slices.Backward(p.states) {
			p.states[j], result = s.electOne(p, p.states[j], step.kind)
		}
		after := p.states[0]
		if named[tp] || result != ElectionNotNeeded {
			s.elections = append(s.elections, Election{TopicPartition: tp, From: broker(before.leader), To: broker(after.leader), Result: result, Reason: reasonOf(before, after)})
		}
	}
	for _, tp := range step.partitions {
		if !found[tp] {
			found[tp] = true // report it once
			s.elections = append(s.elections, Election{TopicPartition: tp, Result: ElectionUnknownPartition})
		}
	}
}

func reasonOf(before, after state) Rule {
	if before.leader == after.leader {
		return ""
	}
	return after.rule
}

// electOne models ReplicationControlManager.electLeader.
func (s *simulation) electOne(p *simulated, one state, kind stepKind) (state, ElectionResult) {
	how, failure := preferred, ElectionPreferredUnavailable
	if kind == electUnclean {
		how, failure = unclean, ElectionNobodyEligible
	}
	switch {
	case !s.hasQuorum():
		return one, ElectionNoController
	case kind == electPreferred && len(p.fixed.Replicas) > 0 && one.leader == p.fixed.Replicas[0],
		kind == electUnclean && one.leader != NoLeader:
		return one, ElectionNotNeeded
	}
	t := s.electionContext(p, s.isActive)
	next, changed := t.alter(one, one.isr, how, NoLeader)
	if !changed {
		return one, failure
	}
	return p.catchUp(t, one, next, nil), ElectionDone
}

func (s *simulation) electionContext(p *simulated, active func(int32) bool) electionContext {
	return electionContext{
		replicas: p.fixed.Replicas, minISR: p.controllerMinISR, elr: s.elr,
		alive: func(replica int32) bool {
			return active(replica) && !slices.Contains(p.fixed.FailedReplicas, replica)
		},
	}
}

// isActive models ClusterControlManager.isActive.
func (s *simulation) isActive(id int32) bool {
	b := s.brokers[id]
	return b != nil && !b.Fenced
}

// catchUp models the AlterPartition request with which the leader adds followers to the ISR after a
// step (ReplicationControlManager.alterPartition). A follower that was lagging behind a leader may
// keep lagging, so it is added only if its broker has returned, or the partition had no leader.
func (p *simulated) catchUp(t electionContext, before, now state, returned []int32) state {
	if now.leader == NoLeader || !t.alive(now.leader) {
		return now
	}
	followers := returned
	if before.leader == NoLeader {
		followers = p.fixed.Replicas
	}
	if len(followers) == 0 {
		return now
	}
	isr := now.isr
	for _, replica := range p.fixed.Replicas {
		if slices.Contains(followers, replica) && t.alive(replica) {
			isr = union(isr, []int32{replica})
		}
	}
	now, _ = t.alter(now, isr, p.allowed(), NoLeader)
	return now
}
