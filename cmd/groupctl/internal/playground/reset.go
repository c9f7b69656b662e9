package playground

import (
	"fmt"
	"slices"
)

// restartStopped restarts all stopped brokers and members, and disables unclean elections.
func (e *Engine) restartStopped() error {
	e.mu.Lock()
	if e.unclean { // first, so that the restarts lose no records
		e.allowUncleanLocked(false)
	}
	now := e.stateLocked()
	for _, b := range now.Brokers {
		if e.conditions[b.ID] != Up && e.real == nil {
			e.restartBrokerLocked(b.ID)
		}
	}
	e.mu.Unlock()
	for _, g := range now.Groups {
		for _, m := range g.Members {
			if m.Condition == Up {
				continue
			}
			if err := e.changeMember(Action{Do: Revive, Member: m.Name}); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeAdded shuts down and removes the members and groups that were added after [Engine.Begin].
func (e *Engine) removeAdded() {
	e.mu.Lock()
	defer e.mu.Unlock()
	first := e.groups[0]
	kept := min(firstMembers, len(first.members))
	added := slices.Clone(first.members[kept:])
	for _, g := range e.groups[1:] {
		added = append(added, g.members...)
	}
	if len(added) == 0 {
		return
	}
	first.members = first.members[:kept]
	e.groups = e.groups[:1]
	var removed []string
	for _, p := range added {
		removed = append(removed, p.name)
		if p.condition == Up || p.condition == CutOff {
			p.condition = Stopped
			e.running.Go(p.close)
		}
	}
	e.emitLocked(AboutAction, fmt.Sprintf("The demo removes %s.", enumerate(removed)))
}
