package playground

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Tour is the tour's card. It is derived from the current state.
type Tour struct {
	Step  string   `json:"step"`  // its ID
	Say   string   `json:"say"`   // the current explanation
	Next  string   `json:"next"`  // the label of Advance's action
	Waits bool     `json:"waits"` // the cluster is still changing, so Advance does nothing
	Ended bool     `json:"ended"` // the step has nothing more to do
	Facts []string `json:"facts"` // the state of the step's subject
}

// A guide is the position in the tour. The engine's lock guards all fields.
type guide struct {
	step  int
	began int64 // the version at the start of the step
	// deadline ends the wait for the effects of the last action. It is zero once they have occurred.
	deadline time.Time
}

// cueLocked returns what the current step says and offers in the given state.
func (e *Engine) cueLocked(now State) cue {
	g := &e.guide
	next := cue{kind: cueWaits}
	if len(undetectedFacts(now)) == 0 {
		next = e.steps()[g.step].next(scene{now, g.began})
	}
	switch {
	case next.kind != cueWaits:
		g.deadline = time.Time{}
	case !g.deadline.IsZero() && time.Now().After(g.deadline):
		return overdue
	}
	return next
}

// tourLocked returns the tour's card for the given state.
func (e *Engine) tourLocked(now State) Tour {
	steps := e.steps()
	step := steps[e.guide.step]
	next := cue{kind: cueWaits}
	if !e.applying {
		next = e.cueLocked(now)
	}
	t := Tour{Step: step.ID, Say: cmp.Or(next.say, step.lesson), Facts: undetectedFacts(now)}
	if len(t.Facts) == 0 {
		t.Facts = step.facts(scene{now, e.guide.began})
	}
	switch next.kind {
	case cueWaits:
		t.Next = "Waiting…"
		t.Waits = true
	case cueActs:
		t.Next = next.action.String()
	case cueStuck:
		t.Next = StartAll
	case cueEnds:
		t.Next = "Next step"
		if e.guide.step == len(steps)-1 {
			t.Next = "Restart the tour"
		}
		t.Ended = true
	}
	return t
}

// StartAll is [Tour.Next] if the step cannot continue. Advance then restarts all stopped brokers and
// members, and removes the added members and groups.
const StartAll = "Restart everything"

// String returns the label of the action's button, or "" for the zero Action.
func (a Action) String() string {
	switch a.Do {
	case Stop:
		return "Stop " + a.Member + " gracefully"
	case Kill, Revive:
		who := a.Member
		if a.Broker != 0 {
			who = fmt.Sprintf("broker %d", a.Broker)
		}
		if a.Do == Revive {
			return "Restart " + who
		}
		return "Kill " + who
	case AddMember:
		return "Add a member"
	case AddGroup:
		return "Start group " + a.Group
	case AllowUnclean:
		return "Enable unclean leader election"
	}
	return string(a.Do)
}

// advance does what the tour's button offers.
func (e *Engine) advance() error {
	e.mu.Lock()
	next := e.cueLocked(e.stateLocked())
	at := e.guide.step
	e.mu.Unlock()
	steps := e.steps()
	switch {
	case next.kind == cueWaits:
		return nil
	case next.kind == cueStuck:
		return e.startOver(steps[at].ID)
	case next.kind == cueEnds && at == len(steps)-1:
		return e.startOver(steps[0].ID)
	case next.kind == cueEnds:
		return e.visit(steps[at+1].ID)
	}
	if next.action.Do == AddGroup {
		next.action.Group = e.nameOf(next.action.Group)
	}
	return e.do(next.action)
}

// show starts a step with the cluster as it is.
func (e *Engine) show(id string) error {
	at := slices.IndexFunc(e.steps(), func(s Step) bool { return s.ID == id })
	if at < 0 {
		return invalidAction("the tour has no step %q", id)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.guide = guide{step: at, began: e.version}
	e.notifyLocked()
	return nil
}

// visit starts a step, after restarting all stopped brokers and members.
func (e *Engine) visit(id string) error {
	if err := e.show(id); err != nil {
		return err
	}
	if err := e.restartStopped(); err != nil {
		return err
	}
	return e.show(id) // the elections that the restarts caused are not part of the step
}

// startOver starts a step with the members that the tour began with.
func (e *Engine) startOver(id string) error {
	if e.real == nil { // Close must know every group that it has to delete
		e.removeAdded()
	}
	return e.visit(id)
}
