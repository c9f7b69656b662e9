package zk

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect"
)

// Kind is the type of an [Event].
type Kind string

const (
	// Snapshot is the first event, with the state at the start of the watch.
	Snapshot Kind = "snapshot"
	// ControllerChanged: /controller has a new owner, or none.
	ControllerChanged Kind = "controllerChanged"
	// BrokersChanged: brokers' sessions began or ended.
	BrokersChanged Kind = "brokersChanged"
	// MigrationChanged: the KRaft migration started, reached another stage, moved to another KRaft
	// controller, or was rolled back. ZooKeeper does not record that a migration is complete;
	// the stage becomes [inspect.MigrationSilent] instead.
	MigrationChanged Kind = "migrationChanged"
	// Disconnected: no ZooKeeper server responds. Changes in the meantime are reported after
	// Reconnected.
	Disconnected Kind = "disconnected"
	// Reconnected: ZooKeeper responds again.
	Reconnected Kind = "reconnected"
)

// Event is a change observed in ZooKeeper.
type Event struct {
	Kind Kind `json:"kind"`
	// At is when the change was observed, in UTC by the local clock.
	At time.Time `json:"at"`
	// From and To are the old and new controller, for ControllerChanged. Nil means that /controller
	// had no owner.
	From *int32 `json:"from"`
	To   *int32 `json:"to"`
	// Missed is the number of controller elections that happened between From and To but were not
	// observed. It is derived from the controller epoch.
	Missed int `json:"missed"`
	// Up and Down are the brokers whose sessions began and ended, for BrokersChanged.
	Up   []int32 `json:"up"`
	Down []int32 `json:"down"`
	// Controller is the full state after the event, as [Controller] returns it.
	Controller inspect.Controller `json:"controller"`
	// Problem is the cause of a [Disconnected] event. For other kinds, it is a warning about the
	// state in Event.Controller. Nil if there is none.
	Problem *inspect.Problem `json:"problem"`
}

// changes returns the events between two states.
func changes(before, after inspect.Controller, at time.Time) []Event {
	var events []Event
	event := func(kind Kind) *Event {
		events = append(events, Event{Kind: kind, At: at, Controller: after})
		return &events[len(events)-1]
	}
	if down, up := less(brokersOf(before), brokersOf(after)), less(brokersOf(after), brokersOf(before)); len(down)+len(up) > 0 {
		e := event(BrokersChanged)
		e.Up, e.Down = up, down
	}
	elections := 0
	if before.Epoch != nil && after.Epoch != nil {
		elections = int(*after.Epoch) - int(*before.Epoch)
	}
	if !same(before.Node, after.Node) || elections != 0 {
		e := event(ControllerChanged)
		e.From, e.To = before.Node, after.Node
		e.Missed = max(0, elections-1)
		if after.Node == nil {
			e.Missed = max(0, elections) // the last winner is gone too
		}
	}
	if migrationOf(before) != migrationOf(after) {
		event(MigrationChanged)
	}
	return events
}

func brokersOf(c inspect.Controller) []int32 {
	if c.ZooKeeper == nil {
		return nil
	}
	return c.ZooKeeper.Brokers
}

// less returns the elements of a that are not in b. Both are sorted.
func less(a, b []int32) []int32 {
	var rest []int32
	for _, id := range a {
		if _, found := slices.BinarySearch(b, id); !found {
			rest = append(rest, id)
		}
	}
	return rest
}

func same(a, b *int32) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// migrationState holds the fields whose change is a migration event. It
// excludes the offset, which grows constantly.
type migrationState struct {
	stage                 string
	controller, atEpoch   int32
	claimed, claimedEpoch int32
}

func migrationOf(c inspect.Controller) migrationState {
	state := migrationState{controller: -1, atEpoch: -1, claimed: -1, claimedEpoch: -1}
	if c.ZooKeeper == nil {
		return state
	}
	if m := c.ZooKeeper.Migration; m != nil {
		state.stage = m.Stage
		state.controller = orNone(m.Controller)
		state.atEpoch = orNone(m.ControllerEpoch)
	}
	if c.ZooKeeper.KRaftEpoch != nil {
		state.claimed, state.claimedEpoch = orNone(c.Node), *c.ZooKeeper.KRaftEpoch
	}
	return state
}

func orNone(n *int32) int32 {
	if n == nil {
		return -1
	}
	return *n
}
