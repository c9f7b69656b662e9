package predict

import "slices"

// Outcome is the predicted result of the steps. Its slices are never nil unless stated otherwise.
type Outcome struct {
	// Verdict says whether the steps are safe.
	Verdict Verdict `json:"verdict"`
	// Partitions lists the partitions whose leader changes, in the order of the input.
	Partitions []Change `json:"partitions"`
	// Coordinators lists the groups whose coordinator changes.
	Coordinators []CoordinatorChange `json:"coordinators"`
	// Controller is the effect on the active controller.
	Controller Controller `json:"controller"`
	// Offline lists all partitions that have no leader afterwards.
	Offline []OfflinePartition `json:"offline"`
	// UnderMinISR lists all partitions with fewer in-sync replicas than min.insync.replicas
	// afterwards, including offline ones. They reject writes with acks=all. An Inspector omits the
	// topics whose configs it did not read, and leaves the field nil if it read none.
	UnderMinISR []UnderMinISR `json:"underMinIsr"`
	// Elections are the results of [ElectPreferred] and [ElectUnclean] steps. Each partition that a
	// step names has an entry. If a step names none, only partitions that needed an election have
	// one.
	Elections []Election `json:"-"`
	// Idle lists the nodes on which a step had no effect: already down for [Crash] or [Stop], or
	// already up for [Return].
	Idle []Idle `json:"-"`
	// After is the resulting cluster, which can be passed to another Run.
	After Cluster `json:"-"`
}

// Idle reports a step that had no effect on a node, because the node was already down or already
// up.
type Idle struct {
	// Step is the number of the step, starting at 1.
	Step int
	Node int32
	// Down is true if the node was already down, and false if it was already up.
	Down bool
}

// Change is a partition whose leader changes or is lost.
type Change struct {
	TopicPartition
	// From is the leader before, nil if there was none.
	From *int32 `json:"from"`
	// To is the leader afterwards, nil if the partition is offline.
	To     *int32 `json:"to"`
	Reason Rule   `json:"reason"`
	// Alternatives lists other brokers that could become the leader instead of To; -1 stands for no
	// leader. It is set if several nodes go down or return at once, and the result depends on the
	// order in which the controller notices them. An Inspector also adds the leaders that depend on
	// uncertain topic configs.
	Alternatives []int32 `json:"alternatives"`
}

// CoordinatorChange is a group whose coordinator changes.
type CoordinatorChange struct {
	Group string `json:"group"`
	// Partition is the partition of __consumer_offsets whose leader coordinates the group.
	Partition int32  `json:"partition"`
	From      *int32 `json:"from"`
	// To is nil if the group has no coordinator, so that members can neither join nor commit.
	To *int32 `json:"to"`
	// Alternatives lists other brokers that may become the coordinator; see [Change.Alternatives].
	Alternatives []int32 `json:"alternatives"`
}

// Controller is the effect of the steps on the active controller.
type Controller struct {
	// From is the previous controller, or nil if unknown.
	From *int32 `json:"from"`
	// Candidates lists the nodes that could be the active controller after the steps. If the
	// previous controller stays up, it is the only candidate. Otherwise every live voter is a
	// candidate, because the winner of a Raft election is unpredictable (KIP-595). The list is
	// empty if the quorum loses its majority, and nil if the voters are unknown.
	Candidates []int32 `json:"candidates"`
	Quorum     Quorum  `json:"quorum"`
}

// Quorum is the state of the controller quorum.
type Quorum struct {
	// Voters lists all voters, and Up lists the voters that are running after the steps. Both are
	// nil if unknown.
	Voters []int32 `json:"voters"`
	Up     []int32 `json:"up"`
	// Majority is the number of voters required, or nil if the voters are unknown.
	Majority *int `json:"majority"`
	// Kept reports whether a majority of the voters is up, which leader elections require. It is
	// nil if the voters or their racks are unknown; the model then assumes a majority.
	Kept *bool `json:"kept"`
}

// OfflinePartition is a partition without a leader.
type OfflinePartition struct {
	TopicPartition
	// Already reports whether it was offline before the steps.
	Already bool `json:"already"`
}

// UnderMinISR is a partition with too few in-sync replicas.
type UnderMinISR struct {
	TopicPartition
	// InSync is the number of live in-sync replicas, and MinISR is the number required.
	InSync int `json:"inSync"`
	MinISR int `json:"minIsr"`
	// Already reports whether the partition had too few in-sync replicas before the steps.
	Already bool `json:"already"`
}

// Election is the result of a manual election for one partition.
type Election struct {
	TopicPartition
	From   *int32         `json:"from"`
	To     *int32         `json:"to"`
	Reason Rule           `json:"reason"` // empty if the leader does not change
	Result ElectionResult `json:"result"`
}

// ElectionResult is the controller's result for an election. Except for [ElectionDone], the values
// are Kafka's error names.
type ElectionResult string

const (
	// ElectionDone means success, which Kafka calls NONE.
	ElectionDone                 ElectionResult = "ELECTED"
	ElectionNotNeeded            ElectionResult = "ELECTION_NOT_NEEDED"
	ElectionPreferredUnavailable ElectionResult = "PREFERRED_LEADER_NOT_AVAILABLE"
	ElectionNobodyEligible       ElectionResult = "ELIGIBLE_LEADERS_NOT_AVAILABLE"
	ElectionUnknownPartition     ElectionResult = "UNKNOWN_TOPIC_OR_PARTITION"
	// ElectionNoController: the quorum has no majority, so the request gets no response.
	ElectionNoController ElectionResult = "NOT_CONTROLLER"
)

func (p *simulated) name() TopicPartition {
	return TopicPartition{Topic: p.fixed.Topic, Partition: p.fixed.Partition}
}

func broker(id int32) *int32 {
	if id < 0 {
		return nil
	}
	return &id
}

// serves reports whether the broker accepts requests.
func (b *Broker) serves() bool { return b != nil && !b.Down && !b.Stale }

// serving returns leader, or NoLeader if that broker does not accept requests.
func serving(leader int32, brokers map[int32]*Broker) int32 {
	if !brokers[leader].serves() {
		return NoLeader
	}
	return leader
}

func inSync(isr []int32, brokers map[int32]*Broker) int {
	n := 0
	for _, id := range isr {
		if brokers[id].serves() {
			n++
		}
	}
	return n
}

func (s *simulation) outcome(verdict Verdict) Outcome {
	o := Outcome{
		Verdict: verdict, Partitions: []Change{}, Coordinators: []CoordinatorChange{},
		Offline: []OfflinePartition{}, UnderMinISR: []UnderMinISR{}, Elections: s.elections, Idle: s.idle,
	}
	if o.Elections == nil {
		o.Elections = []Election{}
	}
	if o.Idle == nil {
		o.Idle = []Idle{}
	}
	coordinators := map[int32]*Change{}
	for i := range s.partitions {
		p := &s.partitions[i]
		before, after := p.fixed, p.states[0]
		from, to := serving(before.Leader, s.initial), serving(after.leader, s.brokers)
		change := Change{TopicPartition: p.name(), From: broker(from), To: broker(to), Reason: after.rule, Alternatives: []int32{}}
		if to == NoLeader && after.leader != NoLeader {
			change.Reason = RuleNoQuorum
		}
		for _, other := range p.states[1:] {
			if leader := serving(other.leader, s.brokers); leader != to && !slices.Contains(change.Alternatives, leader) {
				change.Alternatives = append(change.Alternatives, leader)
			}
		}
		slices.Sort(change.Alternatives)
		if from != to || len(change.Alternatives) > 0 {
			o.Partitions = append(o.Partitions, change)
			if before.Topic == OffsetsTopic {
				coordinators[before.Partition] = &change
			}
		}
		if to == NoLeader {
			o.Offline = append(o.Offline, OfflinePartition{p.name(), from == NoLeader})
		}
		if n := inSync(after.isr, s.brokers); n < p.minISR {
			o.UnderMinISR = append(o.UnderMinISR, UnderMinISR{p.name(), n, p.minISR, inSync(before.ISR, s.initial) < p.minISR})
		}
	}
	for _, group := range s.before.Groups {
		if c := coordinators[group.Partition]; c != nil {
			o.Coordinators = append(o.Coordinators, CoordinatorChange{group.Name, group.Partition, c.From, c.To, c.Alternatives})
		}
	}
	o.Controller = s.controller()
	o.After = s.after()
	return o
}

func (s *simulation) controller() Controller {
	c := Controller{From: s.before.Controller}
	if len(s.before.Voters) == 0 || (s.isQuorumUnknown && s.hasQuorum()) {
		return c
	}
	kept, majority := s.hasQuorum(), len(s.voters)/2+1
	c.Quorum = Quorum{Voters: []int32{}, Up: []int32{}, Majority: &majority, Kept: &kept}
	for _, v := range s.before.Voters {
		c.Quorum.Voters = append(c.Quorum.Voters, v.ID)
		if !s.voters[v.ID].Down {
			c.Quorum.Up = append(c.Quorum.Up, v.ID)
		}
	}
	switch {
	case !kept:
		c.Candidates = []int32{}
	case c.From != nil && !s.controllerFailed:
		c.Candidates = []int32{*c.From}
	default:
		c.Candidates = slices.Clone(c.Quorum.Up)
	}
	return c
}

// after returns the cluster after all steps.
func (s *simulation) after() Cluster {
	after := s.before
	after.Brokers = slices.Clone(after.Brokers)
	for i, b := range after.Brokers {
		after.Brokers[i] = *s.brokers[b.ID]
	}
	after.Voters = slices.Clone(after.Voters)
	for i, v := range after.Voters {
		after.Voters[i] = *s.voters[v.ID]
	}
	after.Partitions = slices.Clone(after.Partitions)
	for i := range after.Partitions {
		p, one := &after.Partitions[i], s.partitions[i].states[0]
		p.Leader = one.leader
		p.ISR = one.isr
		p.ELR = one.elr
		p.LastKnownELR = one.last
	}
	if s.controllerFailed {
		after.Controller = nil // unpredictable with several candidates
		if candidates := s.controller().Candidates; len(candidates) == 1 {
			after.Controller = &candidates[0]
		}
	}
	return after
}
