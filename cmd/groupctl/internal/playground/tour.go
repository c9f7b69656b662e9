package playground

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Tour is the progress of the tour.
type Tour struct {
	Step  string   `json:"step"`  // its ID
	Say   string   `json:"say"`   // the current explanation
	Next  string   `json:"next"`  // the label of Advance's action
	Waits bool     `json:"waits"` // the last action has not taken effect, so Advance does nothing
	Ended bool     `json:"ended"` // the step has nothing more to do
	Told  []string `json:"told"`  // events since the last action
}

// A guide tracks the progress of the tour. The engine's lock guards all fields.
type guide struct {
	step    int
	began   int64     // the version at the start of the step
	last    cue       // the step's last action, if any
	pending bool      // the last action has not taken effect
	before  State     // the state before the last action
	since   int64     // the version before the last action
	late    time.Time // when the last action times out
	end     string    // the step's conclusion, which later changes leave as it is
}

// cueLocked marks the last action as completed if it has taken effect, and returns what follows it. It
// returns the zero cue until then.
func (g *guide) cueLocked(step Step, now State) cue {
	if g.end != "" {
		return cue{say: g.end, ends: true}
	}
	if g.pending && !g.last.over(now) {
		return cue{}
	}
	g.pending = false
	next := step.next(scene{now: now, began: g.began, done: g.last.action, before: g.before})
	if next.ends {
		g.end = next.say
	}
	return next
}

// progressLocked returns the progress of the tour in the given state.
func (g *guide) progressLocked(steps []Step, now State, events []Event) Tour {
	step := steps[g.step]
	next := g.cueLocked(step, now)
	t := Tour{Step: step.ID, Say: cmp.Or(next.say, step.lesson), Ended: next.ends, Told: []string{}}
	switch {
	case t.Ended && g.step == len(steps)-1:
		t.Next = "Restart the tour"
	case t.Ended:
		t.Next = "Next step"
	case g.pending && time.Now().After(g.late):
		t.Say, t.Next = "The last action has not had its expected effect.", StartAll
	case g.pending:
		t.Waits, t.Next = true, "Waiting…"
	default:
		t.Next = cmp.Or(next.action.String(), StartAll)
	}
	acted := g.last.action != Action{}
	for _, e := range events {
		concerns := e.About == step.about && (step.about != AboutPartition || strings.Contains(e.Text, step.Shows))
		if acted && e.version > g.since && (e.About == AboutAction || concerns) && len(t.Told) < 2 {
			t.Told = append(t.Told, e.Text)
		}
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

// advance applies the tour's next action.
func (e *Engine) advance() error {
	e.mu.Lock()
	now := e.stateLocked()
	g := &e.guide
	steps := e.steps()
	switch {
	case now.Tour.Waits:
		e.mu.Unlock()
		return nil
	case now.Tour.Ended && g.step < len(steps)-1:
		next := steps[g.step+1].ID
		e.mu.Unlock()
		return e.visit(next)
	case now.Tour.Ended:
		e.mu.Unlock()
		return e.startOver(steps[0].ID)
	case now.Tour.Next == StartAll:
		at := steps[g.step].ID
		e.mu.Unlock()
		return e.startOver(at)
	}
	previous := *g
	g.last = g.cueLocked(steps[g.step], now)
	g.pending = true
	g.before = now
	g.since = e.version
	g.late = time.Now().Add(e.actionTimeout)
	action := g.last.action
	e.mu.Unlock()
	if action.Do == AddGroup {
		action.Group = e.nameOf(action.Group)
	}
	err := e.do(action)
	if err != nil {
		e.mu.Lock()
		*g = previous
		e.notifyLocked()
		e.mu.Unlock()
		return err
	}
	e.after(e.actionTimeout+time.Millisecond, e.notifyLocked)
	return nil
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
