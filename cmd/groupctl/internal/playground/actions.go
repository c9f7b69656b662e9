package playground

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/groupkit/groupkit/inspect/predict"
)

// Verb is the kind of an [Action].
type Verb string

// The verbs, and which fields of an Action they need.
const (
	Kill           Verb = "kill"     // Broker, or Member
	Stop           Verb = "stop"     // Member: a graceful shutdown
	Cut            Verb = "cut"      // Broker, or Member
	Revive         Verb = "start"    // Broker, or Member: restarts or reconnects it
	AddMember      Verb = "add"      // Group; the name is given by the engine
	AddGroup       Verb = "group"    // Group: a new one, with one member
	Rename         Verb = "rename"   // Group, To
	Choose         Verb = "assignor" // Group, To: one of Assignors
	AllowUnclean   Verb = "unclean"  // On
	ElectPreferred Verb = "prefer"   // runs a preferred leader election
	Visit          Verb = "visit"    // To: the ID of one of Steps; restarts every stopped broker and member
	Show           Verb = "show"     // To: as for Visit, but the cluster stays as it is
	Advance        Verb = "go"       // the tour's next action
)

// Action is a change to the cluster or its members.
type Action struct {
	Do     Verb   `json:"do"`
	Broker int32  `json:"broker,omitempty"`
	Member string `json:"member,omitempty"`
	Group  string `json:"group,omitempty"`
	To     string `json:"to,omitempty"`
	On     bool   `json:"on,omitempty"`
}

const (
	maxGroups     = 3
	maxNameLength = 100 // in characters
)

// ErrAction is wrapped by the error of [Engine.Do] for an invalid action.
var ErrAction = errors.New("invalid action")

func invalidAction(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrAction, fmt.Sprintf(format, args...))
}

// Do applies one action at a time. It returns before the elections that follow. The error wraps
// [ErrAction], or is that of ctx or [ErrClosed].
func (e *Engine) Do(ctx context.Context, a Action) error {
	select {
	case e.acting <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-e.acting }()
	e.mu.Lock()
	if e.ended {
		e.mu.Unlock()
		return ErrClosed
	}
	e.applying = true
	e.mu.Unlock()

	err := e.do(a)

	e.mu.Lock()
	defer e.mu.Unlock()
	e.applying = false
	e.guide.deadline = time.Now().Add(e.actionTimeout)
	e.after(e.actionTimeout+time.Millisecond, e.notifyLocked)
	e.notifyLocked()
	return err
}

func (e *Engine) do(a Action) error {
	if e.real != nil && (a.Broker != 0 || a.Do == AllowUnclean || a.Do == ElectPreferred) {
		return invalidAction("the demo does not change the brokers of a real cluster")
	}
	switch a.Do {
	case Advance:
		return e.advance()
	case Visit:
		return e.visit(a.To)
	case Show:
		return e.show(a.To)
	case Stop:
		return e.changeMember(a)
	case Kill, Cut, Revive:
		if a.Member != "" {
			return e.changeMember(a)
		}
		return e.changeBroker(a)
	case AddMember, Rename, Choose:
		e.mu.Lock()
		g := e.groupLocked(a.Group)
		e.mu.Unlock()
		switch {
		case g == nil:
			return invalidAction("there is no group %q", a.Group)
		case a.Do == AddMember:
			return e.addMember(g)
		}
		return e.restart(g, a)
	case AddGroup:
		return e.addGroup(a.Group)
	case AllowUnclean, ElectPreferred:
		return e.requestElection(a)
	}
	return invalidAction("there is no action %q", a.Do)
}

// after calls f with the lock held once d has passed, unless the engine is closed first.
func (e *Engine) after(d time.Duration, f func()) {
	e.running.Go(func() {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
			e.mu.Lock()
			defer e.mu.Unlock()
			f()
		case <-e.closed:
		}
	})
}

func (e *Engine) changeMember(a Action) error {
	e.mu.Lock()
	var g *consumerGroup
	var p *participant
	for _, group := range e.groups {
		for _, member := range group.members {
			if member.name == a.Member {
				g, p = group, member
			}
		}
	}
	if p == nil {
		e.mu.Unlock()
		return invalidAction("there is no member %q", a.Member)
	}
	was := p.condition
	if (a.Do == Revive) == (was == Up) {
		e.mu.Unlock()
		return invalidAction("%s is %s", p.name, was)
	}
	switch {
	case a.Do == Revive && was == CutOff:
		p.host.reconnect()
		p.condition = Up
		e.emitLocked(AboutAction, p.name+" is reconnected.")
	case a.Do == Revive: // a new participant replaces it
		e.emitLocked(AboutAction, p.name+" restarts.")
	case a.Do == Stop:
		p.condition = Stopped
		e.emitLocked(AboutAction, fmt.Sprintf("%s shuts down gracefully: it commits its offsets and leaves the group.", p.name))
	case a.Do == Kill:
		p.condition = Killed
		e.emitLocked(AboutAction, fmt.Sprintf("%s is killed. A coordinator evicts a member after %.0f seconds without a heartbeat.", p.name, e.session.Seconds()))
	default:
		p.condition = CutOff
		e.emitLocked(AboutAction, fmt.Sprintf("%s is disconnected from the network; it keeps running, but its heartbeats fail.", p.name))
	}
	e.mu.Unlock()
	switch {
	case a.Do == Revive && was != CutOff:
		return e.join(g, p.name)
	case a.Do == Kill, a.Do == Cut:
		p.host.disconnect()
	}
	if a.Do == Kill || a.Do == Stop {
		e.running.Go(p.close)
	}
	return nil
}

// unusedNameLocked returns the name of the next member.
func (e *Engine) unusedNameLocked() (string, error) {
	used := map[string]bool{}
	for _, group := range e.groups {
		for _, p := range group.members {
			used[p.name] = true
		}
	}
	i := slices.IndexFunc(names, func(name string) bool { return !used[name] })
	if i < 0 {
		return "", invalidAction("the demo has at most %d members", len(names))
	}
	return names[i], nil
}

func (e *Engine) addMember(g *consumerGroup) error {
	e.mu.Lock()
	name, err := e.unusedNameLocked()
	if err != nil {
		e.mu.Unlock()
		return err
	}
	e.emitLocked(AboutAction, fmt.Sprintf("%s starts as a member of %s.", name, g.name))
	e.mu.Unlock()
	return e.join(g, name)
}

func (e *Engine) checkNameLocked(name string) error {
	switch {
	case name == "" || utf8.RuneCountInString(name) > maxNameLength:
		return invalidAction("a group name must have 1 to %d characters", maxNameLength)
	case name != strings.TrimSpace(name):
		return invalidAction("a group name cannot start or end with a space")
	case e.groupLocked(name) != nil:
		return invalidAction("group %q already exists", name)
	}
	return nil
}

func (e *Engine) addGroup(name string) error {
	e.mu.Lock()
	err := e.checkNameLocked(name)
	if err == nil && len(e.groups) == maxGroups {
		err = invalidAction("the demo has at most %d groups", maxGroups)
	}
	if err == nil {
		_, err = e.unusedNameLocked()
	}
	if err != nil {
		e.mu.Unlock()
		return err
	}
	g := &consumerGroup{name: name, assignor: Assignors()[0], created: e.version}
	e.groups = append(e.groups, g)
	if len(e.groups) > 1 {
		e.emitLocked(AboutAction, fmt.Sprintf("%s is a separate group, so it also receives every record.", name))
	}
	e.emitCoordinatorLocked(name)
	e.mu.Unlock()
	return e.addMember(g)
}

func (e *Engine) emitCoordinatorLocked(name string) {
	partition := e.offsetsPartitionLocked(name).Partition
	text := fmt.Sprintf("The group id %s hashes to partition %d of %s, which has no leader, so the group has no coordinator.", name, partition, predict.OffsetsTopic)
	if id := servingLeader(e.cluster, e.offsetsPartitionLocked(name)); id != nil {
		text = fmt.Sprintf("Broker %d is the coordinator of %s, because the group id hashes to partition %d of %s, which it leads.", *id, name, partition, predict.OffsetsTopic)
	}
	e.emitLocked(AboutCoordinator, text)
}

// restart restarts the running members of a group with a new group ID or assignor. A disconnected member
// is stopped, because it would return with the old settings.
func (e *Engine) restart(g *consumerGroup, a Action) error {
	e.mu.Lock()
	if err := e.checkRestartLocked(g, a); err != nil {
		e.mu.Unlock()
		return err
	}
	var running []string
	for _, p := range g.members {
		switch p.condition {
		case Up:
			running = append(running, p.name)
			p.condition = Stopped
		case CutOff:
			p.condition = Stopped
			e.emitLocked(AboutAction, fmt.Sprintf("%s is disconnected, so it is stopped. It gets the new settings when you start it.", p.name))
		}
	}
	e.mu.Unlock()
	e.stopMembers(g)
	e.mu.Lock()
	if a.Do == Rename {
		e.emitLocked(AboutAction, fmt.Sprintf("%s is renamed to %s. To Kafka that is a new group, with no committed offsets.", g.name, a.To))
		g.name, g.read = a.To, [partitions]int64{}
		e.emitCoordinatorLocked(g.name)
	} else {
		g.assignor = a.To
		e.emitLocked(AboutAction, fmt.Sprintf("The members of %s restart with the %s assignor.", g.name, a.To))
	}
	g.generation = 0 // the group is empty
	g.leader, g.elected = "", nil
	for _, p := range g.members {
		p.membership = membership{}
	}
	name := g.name
	e.mu.Unlock()
	if e.emulated != nil {
		e.emulated.ResetGroup(name)
	}
	var err error
	for _, member := range running {
		err = errors.Join(err, e.join(g, member))
	}
	return err
}

func (e *Engine) checkRestartLocked(g *consumerGroup, a Action) error {
	switch {
	case a.Do == Rename && a.To == g.name:
		return invalidAction("the group is already named %q; enter a different name", g.name)
	case a.Do == Rename:
		return e.checkNameLocked(a.To)
	case !slices.Contains(Assignors(), a.To):
		return invalidAction("there is no assignor %q; use one of %s", a.To, enumerate(Assignors()))
	}
	return nil
}
