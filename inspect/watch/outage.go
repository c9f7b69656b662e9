package watch

import (
	"cmp"
	"slices"
	"time"
)

type outageKey struct {
	part string
	node int32
}

// outage is a period in which polls of one part fail.
type outage struct {
	since time.Time
	// failing holds the start of each ongoing failure, by FailedLook.Of.
	failing  map[string]time.Time
	reported bool
	denied   bool // it was reported as a missing ACL
}

const anyNode = -1

// codeNotAuthorized is inspect.CodeNotAuthorized. Importing it would make this package depend on kgo.
const codeNotAuthorized = "NOT_AUTHORIZED"

func keyOf(part string, node *int32) outageKey {
	if node == nil {
		return outageKey{part, anyNode}
	}
	return outageKey{part, *node}
}

// Failed processes a failed poll. Once polls of the same [FailedLook.Part] have been failing for
// [Config.Patience], it returns one [KindSight] event for the outage. The time is measured from the
// start of the first failed poll, so a single poll that times out can trigger the event.
//
// If a poll is denied during an outage that was reported with another reason, Failed ends that outage
// ([SightChange.Superseded]) and reports a new one, which names the missing ACL.
func (d *Differ) Failed(poll FailedLook) []Event {
	if poll.Began.IsZero() {
		poll.Began = poll.At
	}
	key := keyOf(poll.Part, poll.Node)
	current, ok := d.outages[key]
	if !ok {
		current = &outage{since: poll.Began, failing: map[string]time.Time{}}
		d.outages[key] = current
	}
	since, fails := current.failing[poll.Of]
	if !fails {
		since = poll.Began
		current.failing[poll.Of] = since
	}
	denied := poll.Code == codeNotAuthorized
	isNews := !current.reported || (denied && !current.denied)
	if !isNews || poll.At.Sub(since) < d.config.Patience {
		return nil
	}
	var events []Event
	if current.reported {
		events = append(events, Event{Kind: KindSight, At: poll.At, After: since, Sight: &SightChange{
			Part: poll.Part, Node: poll.Node, Superseded: true,
		}})
	}
	current.reported = true
	current.denied = denied
	return append(events, Event{Kind: KindSight, At: poll.At, After: since, Sight: &SightChange{
		Part: poll.Part, Node: poll.Node, Lost: true, Code: poll.Code, Message: poll.Message,
	}})
}

// Saw records a successful poll, and returns a recovery event if that ends a reported outage.
// Identify the poll with the values that you would put in [FailedLook.Part], [FailedLook.Node] and
// [FailedLook.Of]. Call Saw before you pass the poll's result to the Differ, so that the recovery
// event comes first.
func (d *Differ) Saw(part string, node *int32, kind string, at time.Time) []Event {
	key := keyOf(part, node)
	current, ok := d.outages[key]
	if !ok {
		return nil
	}
	delete(current.failing, kind)
	if len(current.failing) > 0 {
		return nil
	}
	if !current.reported {
		delete(d.outages, key)
		return nil
	}
	return []Event{d.recovered(key, at)}
}

// hasOutage reports whether an outage of a part on a node has been reported.
func (d *Differ) hasOutage(part string, node int32) bool {
	current := d.outages[keyOf(part, &node)]
	return current != nil && current.reported
}

// Gone tells the Differ that brokers went down, which ends any polling outage on those brokers. It
// normally returns no events, because a [KindBroker] event reports the loss.
// [Config.OnlyCoordinators] suppresses broker events, so in that mode Gone returns a [KindSight]
// recovery event for each reported outage.
func (d *Differ) Gone(nodes []int32, at time.Time) []Event {
	var over []outageKey
	for key, current := range d.outages {
		if !slices.Contains(nodes, key.node) {
			continue
		}
		if d.config.OnlyCoordinators && current.reported {
			over = append(over, key)
			continue
		}
		delete(d.outages, key)
	}
	slices.SortFunc(over, func(a, b outageKey) int {
		return cmp.Or(cmp.Compare(a.part, b.part), cmp.Compare(a.node, b.node))
	})
	var events []Event
	for _, key := range over {
		events = append(events, d.recovered(key, at))
	}
	return events
}

// recovered ends a reported outage and returns its recovery event.
func (d *Differ) recovered(key outageKey, at time.Time) Event {
	since := d.outages[key].since
	delete(d.outages, key)
	change := &SightChange{Part: key.part, For: Millis(max(0, at.Sub(since)))}
	if key.node != anyNode {
		change.Node = &key.node
	}
	return Event{Kind: KindSight, At: at, After: since, Sight: change}
}
