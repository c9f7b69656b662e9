package playground

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/predict"
)

// Verb is what an [Action] does.
type Verb string

// The verbs, and which fields of an Action they need.
const (
	Kill           Verb = "kill"     // Broker, or Member
	Stop           Verb = "stop"     // Member: a graceful shutdown
	Cut            Verb = "cut"      // Broker, or Member
	Revive         Verb = "start"    // Broker, or Member: one that was killed or cut off
	AddMember      Verb = "add"      // Group; the name is given by the engine
	AddGroup       Verb = "group"    // Group: a new one, with one member
	Rename         Verb = "rename"   // Group, To
	Choose         Verb = "assignor" // Group, To: one of Assignors
	AllowUnclean   Verb = "unclean"  // On
	ElectPreferred Verb = "prefer"   // the first replicas lead again
	Visit          Verb = "visit"    // To: the ID of one of Steps; restarts every stopped broker and member
	GoOn           Verb = "go"       // the tour's next action
)

// Action is something that is done to the cluster.
type Action struct {
	Do     Verb   `json:"do"`
	Broker int32  `json:"broker,omitempty"`
	Member string `json:"member,omitempty"`
	Group  string `json:"group,omitempty"`
	To     string `json:"to,omitempty"`
	On     bool   `json:"on,omitempty"`
}

const (
	mostGroups = 3
	mostName   = 100 // bytes of a group's name
)

// ErrAction is in the error of [Engine.Do] for an action that is not possible.
var ErrAction = errors.New("invalid action")

func refuse(format string, args ...any) error {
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
	ended := e.ended
	e.mu.Unlock()
	if ended {
		return ErrClosed
	}
	return e.do(a)
}

func (e *Engine) do(a Action) error {
	if e.real != nil && (a.Broker != 0 || a.Do == AllowUnclean || a.Do == ElectPreferred) {
		return refuse("the demo does not change the brokers of a real cluster")
	}
	switch a.Do {
	case GoOn:
		return e.goOn()
	case Visit:
		return e.visit(a.To)
	case Stop:
		return e.changeMember(a)
	case Kill, Cut, Revive:
		if a.Member != "" {
			return e.changeMember(a)
		}
		return e.changeBroker(a)
	case AddMember, Rename, Choose:
		e.mu.Lock()
		g := e.companyLocked(a.Group)
		e.mu.Unlock()
		switch {
		case g == nil:
			return refuse("there is no group %q", a.Group)
		case a.Do == AddMember:
			return e.addMember(g)
		}
		return e.restart(g, a)
	case AddGroup:
		return e.addGroup(a.Group)
	case AllowUnclean:
		e.allowUnclean(a.On)
		return nil
	case ElectPreferred:
		e.mu.Lock()
		e.applyLocked(predict.ElectPreferred())
		e.mu.Unlock()
		e.disconnect(func(*connection) bool { return true }) // they go to the new leaders
		return nil
	}
	return refuse("there is no action %q", a.Do)
}

func (e *Engine) changeBroker(a Action) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	was, ok := e.conditions[a.Broker]
	switch {
	case !ok:
		return refuse("there is no broker %d", a.Broker)
	case (a.Do == Revive) == (was == Up):
		return refuse("broker %d is %s", a.Broker, was)
	case a.Do == Revive:
		e.conditions[a.Broker] = Up
		e.sayLocked(AboutAction, fmt.Sprintf("Broker %d restarts and catches up with the partition leaders.", a.Broker))
		e.applyLocked(predict.Return(a.Broker))
		return nil
	case a.Do == Kill:
		e.conditions[a.Broker] = Killed
		e.sayLocked(AboutAction, fmt.Sprintf("Broker %d is killed; the failure is detected when its session times out.", a.Broker))
	default:
		e.conditions[a.Broker] = CutOff
		e.sayLocked(AboutAction, fmt.Sprintf("Broker %d is disconnected from the network; the cluster treats it as failed.", a.Broker))
	}
	e.stopped[a.Broker] = outage{time.Now(), e.written}
	for i := range e.cluster.Voters { // it stops voting at once
		if e.cluster.Voters[i].ID == a.Broker {
			e.cluster.Voters[i].Down = true
		}
	}
	e.after(brokerSession, func() {
		if e.conditions[a.Broker] != Up {
			e.applyLocked(predict.Crash(a.Broker))
		}
	})
	go e.disconnect(func(c *connection) bool { return c.broker == a.Broker })
	return nil
}

// after calls f with the lock held, unless the engine is closed before.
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
	var g *company
	var p *participant
	for _, group := range e.companies {
		for _, member := range group.members {
			if member.name == a.Member {
				g, p = group, member
			}
		}
	}
	if p == nil {
		e.mu.Unlock()
		return refuse("there is no member %q", a.Member)
	}
	was := p.condition
	if (a.Do == Revive) == (was == Up) {
		e.mu.Unlock()
		return refuse("%s is %s", p.name, was)
	}
	switch {
	case a.Do == Revive:
		p.host.cut = false
		p.condition = Up
		e.sayLocked(AboutAction, fmt.Sprintf("%s rejoins %s.", p.name, g.name))
	case a.Do == Stop:
		p.condition = Stopped
		e.sayLocked(AboutAction, fmt.Sprintf("%s shuts down gracefully: it commits its offsets and leaves the group.", p.name))
	case a.Do == Kill:
		p.condition, p.host.cut = Killed, true
		e.sayLocked(AboutAction, fmt.Sprintf("%s is killed; the coordinator evicts it after the session timeout of %.0f seconds.", p.name, e.session.Seconds()))
	default:
		p.condition, p.host.cut = CutOff, true
		e.sayLocked(AboutAction, fmt.Sprintf("%s is disconnected from the network; it keeps running, but its heartbeats fail.", p.name))
	}
	e.mu.Unlock()
	switch {
	case a.Do == Revive && was != CutOff:
		return e.join(g, p.name)
	case a.Do == Kill, a.Do == Cut:
		e.disconnect(func(c *connection) bool { return c.host == p.host })
	}
	if a.Do == Kill || a.Do == Stop {
		e.running.Go(p.close)
	}
	return nil
}

func (e *Engine) addMember(g *company) error {
	e.mu.Lock()
	used := map[string]bool{}
	for _, group := range e.companies {
		for _, p := range group.members {
			used[p.name] = true
		}
	}
	i := slices.IndexFunc(names, func(name string) bool { return !used[name] })
	if i < 0 {
		e.mu.Unlock()
		return refuse("the demo has at most %d members", len(names))
	}
	e.sayLocked(AboutAction, fmt.Sprintf("%s joins %s.", names[i], g.name))
	e.mu.Unlock()
	return e.join(g, names[i])
}

func (e *Engine) checkNameLocked(name string) error {
	switch {
	case name == "" || len(name) > mostName:
		return refuse("a group name must have 1 to %d bytes", mostName)
	case e.companyLocked(name) != nil:
		return refuse("group %q already exists", name)
	}
	return nil
}

func (e *Engine) addGroup(name string) error {
	e.mu.Lock()
	err := e.checkNameLocked(name)
	if err == nil && len(e.companies) == mostGroups {
		err = refuse("the demo has at most %d groups", mostGroups)
	}
	if err != nil {
		e.mu.Unlock()
		return err
	}
	g := &company{name: name, assignor: Assignors()[0]}
	e.companies = append(e.companies, g)
	if len(e.companies) > 1 {
		e.sayLocked(AboutAction, fmt.Sprintf("%s is a separate group, so it also receives every record.", name))
	}
	e.sayCoordinatorLocked(name)
	e.mu.Unlock()
	return e.addMember(g)
}

func (e *Engine) sayCoordinatorLocked(name string) {
	partition := e.homeLocked(name).Partition
	text := fmt.Sprintf("The group id %s hashes to partition %d of %s, which has no leader, so the group has no coordinator.", name, partition, predict.OffsetsTopic)
	if id := e.coordinatorLocked(name); id != predict.NoLeader {
		text = fmt.Sprintf("Broker %d is the coordinator of %s, because the group id hashes to partition %d of %s, which it leads.", id, name, partition, predict.OffsetsTopic)
	}
	e.sayLocked(AboutCoordinator, text)
}

// restart ends all members and starts them again with another name of the group or another assignor.
func (e *Engine) restart(g *company, a Action) error {
	e.mu.Lock()
	var err error
	switch {
	case a.Do == Rename:
		err = e.checkNameLocked(a.To)
	case !slices.Contains(Assignors(), a.To):
		err = refuse("there is no assignor %q; use one of %s", a.To, enumerate(Assignors()))
	}
	e.mu.Unlock()
	if err != nil {
		return err
	}
	e.stopMembers(g)
	e.mu.Lock()
	if a.Do == Rename {
		e.sayLocked(AboutAction, fmt.Sprintf("%s is renamed to %s. To Kafka that is a new group, with no committed offsets.", g.name, a.To))
		g.name, g.read = a.To, [partitions]int64{}
		e.sayCoordinatorLocked(g.name)
	} else {
		g.assignor = a.To
		e.sayLocked(AboutAction, fmt.Sprintf("The members of %s restart with the %s assignor.", g.name, a.To))
	}
	delete(e.coordinated, g.name) // the group is empty
	members := slices.Clone(g.members)
	e.mu.Unlock()
	for _, p := range members {
		if p.condition == Up {
			err = errors.Join(err, e.join(g, p.name))
		}
	}
	return err
}
