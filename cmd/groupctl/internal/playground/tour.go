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
	step      int
	started   []Action  // the step's actions so far; the last may not have taken effect yet
	completed int       // how many of them have taken effect
	before    State     // the state before the last action
	since     int64     // the version before the last action
	late      time.Time // when the last action times out
}

// progressLocked marks the last action as completed if it has taken effect, and returns the progress.
func (g *guide) progressLocked(steps []Step, now State, events []Event) Tour {
	step := steps[g.step]
	if g.completed < len(g.started) {
		act, action := step.acts[g.completed], g.started[g.completed]
		if act.over(g.before, now, action) {
			g.completed++
		}
	}
	t := Tour{Step: step.ID, Say: step.end, Next: "Next step", Told: []string{}}
	t.Ended = g.completed == len(step.acts)
	t.Waits = g.completed < len(g.started)
	switch {
	case t.Ended && g.step == len(steps)-1:
		t.Next = "Restart the tour"
	case t.Waits:
		t.Say, t.Next = step.acts[g.completed].say, "Waiting…"
		if time.Now().After(g.late) {
			t.Waits, t.Next = false, StartAll
		}
	case !t.Ended:
		next := step.acts[g.completed]
		t.Say = next.say
		t.Next = cmp.Or(next.do(now, g.started).String(), StartAll)
	}
	for _, e := range events {
		concerns := e.About == step.about && (step.about != AboutPartition || strings.Contains(e.Text, step.Shows))
		if len(g.started) > 0 && e.version > g.since && (e.About == AboutAction || concerns) && len(t.Told) < 2 {
			t.Told = append(t.Told, e.Text)
		}
	}
	return t
}

// StartAll is [Tour.Next] if too many brokers or members are stopped for an election.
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
	case now.Tour.Ended:
		next := steps[(g.step+1)%len(steps)].ID
		e.mu.Unlock()
		return e.visit(next)
	case now.Tour.Next == StartAll:
		at := steps[g.step].ID
		e.mu.Unlock()
		return e.visit(at)
	}
	action := steps[g.step].acts[g.completed].do(now, g.started)
	g.before = now
	g.since = e.version
	g.late = time.Now().Add(e.actionTimeout)
	g.started = append(g.started, action)
	e.mu.Unlock()
	if action.Do == AddGroup {
		action.Group = e.nameOf(action.Group)
	}
	err := e.do(action)
	if err != nil {
		e.mu.Lock()
		g.started = g.started[:len(g.started)-1]
		e.notifyLocked()
		e.mu.Unlock()
		return err
	}
	e.after(e.actionTimeout+time.Millisecond, e.notifyLocked)
	return nil
}

// visit starts a step, after restarting all stopped brokers and members.
func (e *Engine) visit(id string) error {
	at := slices.IndexFunc(e.steps(), func(s Step) bool { return s.ID == id })
	if at < 0 {
		return invalidAction("the tour has no step %q", id)
	}
	e.mu.Lock()
	now := e.stateLocked()
	e.guide = guide{step: at}
	e.notifyLocked()
	e.mu.Unlock()
	if now.Unclean {
		e.allowUnclean(false)
	}
	for _, b := range now.Brokers {
		if b.Condition != Up && e.real == nil {
			if err := e.do(Action{Do: Revive, Broker: b.ID}); err != nil {
				return err
			}
		}
	}
	for _, g := range now.Groups {
		for _, m := range g.Members {
			if m.Condition != Up {
				if err := e.do(Action{Do: Revive, Member: m.Name}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
