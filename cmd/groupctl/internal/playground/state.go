package playground

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
)

// State is a snapshot of the cluster. Its slices are never nil in the result of [Engine.Next].
type State struct {
	Brokers    []Broker    `json:"brokers"`
	Voters     int         `json:"voters"` // of the controller's quorum
	Partitions []Partition `json:"partitions"`
	Groups     []Group     `json:"groups"`
	Unclean    bool        `json:"unclean"` // whether unclean elections are allowed
	Tour       Tour        `json:"tour"`

	controllerEpoch   int32
	controllerElected int64 // the version at its election
}

// Condition is the status of a broker or member.
type Condition string

// The conditions.
const (
	Up       Condition = "up"
	Starting Condition = "starting" // a broker that votes, but cannot register without a controller
	Killed   Condition = "killed"
	Stopped  Condition = "stopped"
	CutOff   Condition = "disconnected"
)

// Broker is a combined broker and controller node.
type Broker struct {
	ID         int32     `json:"id"`
	Condition  Condition `json:"condition"`
	Controller bool      `json:"controller"`

	undetected bool // it has failed, but its session has not timed out
}

// ReplicaSet is the leader and the replicas of a partition.
type ReplicaSet struct {
	Leader   *int32  `json:"leader"` // nil if the partition is offline
	Replicas []int32 `json:"replicas"`
	InSync   []int32 `json:"inSync"`

	name     string   // such as orders-0
	election election // the last successful one
	awaited  int32    // the last known leader, if the controller has found the partition offline
}

// Partition is a partition of the topic.
type Partition struct {
	Topic  string `json:"topic"`
	Number int32  `json:"number"`
	ReplicaSet
	Written int64 `json:"written"` // records

	missing map[int32]int64 // the records that each out-of-sync replica lacks
}

// Group is a consumer group and the derivation of its coordinator.
type Group struct {
	Name        string   `json:"name"`
	Hash        int32    `json:"hash"`
	Partition   int32    `json:"partition"` // of __consumer_offsets
	Of          int32    `json:"of"`
	Coordinator *int32   `json:"coordinator"` // nil if that partition is offline
	Replicas    []int32  `json:"replicas"`    // of that partition
	InSync      []int32  `json:"inSync"`
	Read        []int64  `json:"read"` // records of each partition of the topic
	Generation  int32    `json:"generation"`
	Assignor    string   `json:"assignor"`
	Members     []Member `json:"members"`

	offsets    ReplicaSet // its partition of __consumer_offsets
	created    int64      // the version at which it was added
	failedOver int64      // the version at which its leader replaced a failed one, or 0
}

// Member is a member of a group.
type Member struct {
	Name       string    `json:"name"`
	Condition  Condition `json:"condition"`
	Leader     bool      `json:"leader"`
	Leading    bool      `json:"leading"` // its Lead function is running
	Partitions []int32   `json:"partitions"`
	Idle       bool      `json:"idle"`    // a completed rebalance left it without a partition
	Handled    int64     `json:"handled"` // records

	joined   bool  // it has its assignment of the current generation
	token    int64 // the fencing token, if Leading is set
	promoted int64 // the version at which it last stopped being idle, or 0
}

// Subject is the category of an event.
type Subject string

// The subjects: the four elections, assignments, the Lead function, and actions.
const (
	AboutController  Subject = "controller"
	AboutPartition   Subject = "partition"
	AboutCoordinator Subject = "coordinator"
	AboutGroup       Subject = "group"
	AboutAssignment  Subject = "assignment"
	AboutLead        Subject = "lead"
	AboutAction      Subject = "action"
)

// Event is something that happened, in one sentence.
type Event struct {
	After time.Duration `json:"after"` // since the start, in nanoseconds
	About Subject       `json:"about"`
	Text  string        `json:"text"`

	version int64
}

// Update is the state, and the events since an earlier one.
type Update struct {
	Version int64   `json:"version"`
	Since   int64   `json:"since"` // the earlier version, or 0
	State   State   `json:"state"`
	Events  []Event `json:"events"`

	// Steps and Assignors are constant, so they are set only if Since is 0.
	Steps     []Step   `json:"steps,omitempty"`
	Assignors []string `json:"assignors,omitempty"`
}

// Pace is the minimum interval between two updates of a page. page/engine.js in package web repeats it.
const Pace = 200 * time.Millisecond

// maxEvents is the number of events retained for late subscribers.
const maxEvents = 500

// Next waits until the version is higher than the given one, and returns the state with the
// events since then. With 0 it returns at once, with all events that are kept. A slow caller
// builds up no backlog. The error is that of ctx, or [ErrClosed].
func (e *Engine) Next(ctx context.Context, version int64) (Update, error) {
	for {
		e.mu.Lock()
		if e.version > version {
			defer e.mu.Unlock()
			update := Update{Version: e.version, Since: version, State: e.stateLocked(), Events: []Event{}}
			if version == 0 {
				update.Steps, update.Assignors = e.steps(), Assignors()
			}
			for _, event := range e.events {
				if event.version > version {
					update.Events = append(update.Events, event)
				}
			}
			return update, nil
		}
		changed := e.changed
		e.mu.Unlock()
		select {
		case <-changed:
		case <-e.closed:
			return Update{}, ErrClosed
		case <-ctx.Done():
			return Update{}, ctx.Err()
		}
	}
}

// Await waits until the state meets the condition, and returns it with all events that are kept.
// The error is that of ctx, or [ErrClosed].
func (e *Engine) Await(ctx context.Context, condition func(State) bool) (Update, error) {
	for {
		u, err := e.Next(ctx, 0)
		if err != nil || condition(u.State) {
			return u, err
		}
		if _, err := e.Next(ctx, u.Version); err != nil {
			return Update{}, err
		}
	}
}

// notifyLocked increments the version and wakes the callers of Next.
func (e *Engine) notifyLocked() {
	e.version++
	close(e.changed)
	e.changed = make(chan struct{})
}

func (e *Engine) emitLocked(about Subject, text string) {
	e.events = append(e.events, Event{After: time.Since(e.began), About: about, Text: text, version: e.version + 1})
	e.events = e.events[max(0, len(e.events)-maxEvents):]
	e.notifyLocked()
}

func (e *Engine) stateLocked() State {
	s := State{
		Brokers: []Broker{}, Voters: len(e.cluster.Voters), Partitions: []Partition{}, Groups: []Group{}, Unclean: e.unclean,
		controllerEpoch: e.controllerEpoch, controllerElected: e.controllerElected,
	}
	for _, b := range e.cluster.Brokers {
		s.Brokers = append(s.Brokers, e.describeBrokerLocked(b))
	}
	for _, p := range e.cluster.Partitions {
		if p.Topic == e.topic {
			s.Partitions = append(s.Partitions, e.describePartitionLocked(p))
		}
	}
	for _, g := range e.groups {
		s.Groups = append(s.Groups, e.describeGroupLocked(g))
	}
	if len(s.Groups) > 0 {
		s.Tour = e.tourLocked(s)
	}
	return s
}

func (e *Engine) describeBrokerLocked(b predict.Broker) Broker {
	broker := Broker{ID: b.ID, Condition: e.conditionLocked(b.ID)}
	broker.Controller = e.cluster.Controller != nil && *e.cluster.Controller == b.ID
	if e.emulated != nil {
		broker.undetected = broker.failed() && !b.Down
	}
	return broker
}

func (e *Engine) describeReplicasLocked(p predict.Partition) ReplicaSet {
	r := ReplicaSet{
		Leader: servingLeader(e.cluster, p), Replicas: p.Replicas, InSync: append([]int32{}, p.ISR...),
		name: fmt.Sprintf("%s-%d", p.Topic, p.Partition), election: e.elections[predict.TopicPartition{Topic: p.Topic, Partition: p.Partition}],
	}
	if len(p.LastKnownELR) > 0 {
		r.awaited = p.LastKnownELR[0]
	}
	return r
}

func (e *Engine) describePartitionLocked(p predict.Partition) Partition {
	h, written := e.histories[p.Partition], e.written[p.Partition]
	missing := map[int32]int64{}
	for _, id := range p.Replicas {
		if !slices.Contains(p.ISR, id) {
			missing[id] = written - h.replicated[id]
		}
	}
	return Partition{Topic: p.Topic, Number: p.Partition, ReplicaSet: e.describeReplicasLocked(p), Written: written, missing: missing}
}

func (e *Engine) describeGroupLocked(g *consumerGroup) Group {
	home := e.offsetsPartitionLocked(g.name)
	offsets := e.describeReplicasLocked(home)
	group := Group{
		Name: g.name, Hash: inspect.Hash(g.name), Partition: home.Partition, Of: e.offsetsPartitionCountLocked(),
		Coordinator: offsets.Leader, Replicas: offsets.Replicas, InSync: offsets.InSync, Read: slices.Clone(g.read[:]),
		Generation: g.generation, Assignor: g.assignor, Members: []Member{},
		offsets: offsets, created: g.created, failedOver: g.failedOver,
	}
	for _, p := range g.members {
		// A restarted member does not inherit the leadership of its former process.
		leads := g.leader == p.name && p.generation > 0
		group.Members = append(group.Members, Member{
			Name: p.name, Condition: p.condition, Leader: leads, Leading: p.leading,
			Partitions: append([]int32{}, p.assigned...), Idle: p.idle, Handled: p.handled,
			joined: g.includes(p), token: p.token, promoted: p.promoted,
		})
	}
	return group
}

// offsetsPartitionLocked returns the group's partition of __consumer_offsets, whose leader is the
// coordinator.
func (e *Engine) offsetsPartitionLocked(group string) predict.Partition {
	number := inspect.OffsetsPartition(group, e.offsetsPartitionCountLocked())
	return e.partitionLocked(predict.OffsetsTopic, number)
}

func (e *Engine) partitionLocked(topic string, number int32) predict.Partition {
	i := slices.IndexFunc(e.cluster.Partitions, func(p predict.Partition) bool { return p.Topic == topic && p.Partition == number })
	return e.cluster.Partitions[i]
}

func (e *Engine) offsetsPartitionCountLocked() (n int32) {
	for _, p := range e.cluster.Partitions {
		if p.Topic == predict.OffsetsTopic {
			n++
		}
	}
	return n
}
