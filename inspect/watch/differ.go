package watch

import (
	"cmp"
	"time"

	"github.com/groupkit/groupkit/internal/topicpart"
)

// Differ turns poll results into events. Create one with [NewDiffer]; the zero value is not usable.
// It is not safe for concurrent use, and results must be passed in time order.
//
// Low-level: most programs use inspect.Inspector.Watch, which polls and feeds a Differ.
type Differ struct {
	config Config
	named  map[string]bool // config.Topics

	brokers        []int32
	addresses      map[int32]string
	topics         map[string]*topicState // nil before the first poll
	partitionsAt   time.Time
	partitionPolls int
	// lost holds the last leaders of partitions that are leaderless despite
	// electable replicas.
	lost map[topicpart.ID]lostLeader

	controller   *Controller
	controllerAt time.Time

	groups  groups
	lags    map[string]map[topicpart.ID]*backlog // by group
	outages map[outageKey]*outage
}

// Config configures a [Differ]. The zero value is ready to use.
type Config struct {
	// Topics selects the topics whose leader and ISR changes produce events; nil selects all.
	// Coordinator events are derived from the partitions of __consumer_offsets, so poll that topic
	// even if you do not list it here.
	Topics []string
	// OnlyCoordinators suppresses all partition and broker events. Partition polls are then used
	// only to report changes of group coordinators.
	OnlyCoordinators bool
	// StallAfter is how long the committed offset of a partition with lag may stay unchanged before
	// a stall is reported. 0 or less means one minute.
	StallAfter time.Duration
	// Patience is how long polls may keep failing before the Differ reports an outage
	// ([KindSight]). 0 means two seconds.
	Patience time.Duration
}

const (
	// DefaultStallAfter is the default for StallAfter in [Config].
	DefaultStallAfter = time.Minute
	defaultPatience   = 2 * time.Second

	offsetsTopic = "__consumer_offsets"
)

// NewDiffer returns a Differ with no previous state.
func NewDiffer(config Config) *Differ {
	config.StallAfter = cmp.Or(max(config.StallAfter, 0), DefaultStallAfter)
	config.Patience = cmp.Or(config.Patience, defaultPatience)
	return &Differ{
		config: config, named: setOf(config.Topics),
		lost:    map[topicpart.ID]lostLeader{},
		groups:  groups{known: map[string]*groupState{}, held: map[string]*heldGroup{}},
		lags:    map[string]map[topicpart.ID]*backlog{},
		outages: map[outageKey]*outage{},
	}
}

// Controller processes a poll of the controller, and returns the resulting events.
func (d *Differ) Controller(poll ControllerLook) []Event {
	before, after := d.controller, d.controllerAt
	if before != nil && poll.Epoch < before.Epoch {
		return nil // a stale response
	}
	if before != nil && poll.Epoch == before.Epoch && poll.Node == nil {
		// This epoch already had a leader. Either the response is stale, or a new
		// epoch will follow.
		return nil
	}
	now := poll.Controller
	d.controller, d.controllerAt = &now, poll.At
	switch {
	case before == nil:
		return []Event{{Kind: KindSnapshot, At: poll.At, Snapshot: &Snapshot{Controller: &now}}}
	case before.Epoch == now.Epoch && equal(before.Node, now.Node):
		return nil
	}
	return []Event{{
		Kind: KindController, At: poll.At, After: after,
		Controller: &ControllerChange{
			From: before.Node, To: now.Node, FromEpoch: &before.Epoch, ToEpoch: &now.Epoch,
			Unseen: max(0, now.Epoch-before.Epoch-1),
		},
	}}
}
