// Package demo implements 'groupctl demo'. It runs the playground's tour and prints what groupctl's own
// commands report before and after each action, or serves the tour as a web page.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
)

// tourOptions configure the cluster and the output of the demo.
type tourOptions struct {
	// Brokers are the addresses of a real cluster. If empty, an embedded cluster is started.
	Brokers []string
	// Reach is the timeout for connecting to a real cluster.
	Reach time.Duration
	// Dial connects to real brokers.
	Dial playground.Dialer
	// Groupctl runs the inspector's commands.
	Groupctl groupctlFunc
	// Out receives the text, with ANSI escape codes if Colour is set.
	Out    io.Writer
	Colour bool
}

// groupctlFunc runs a groupctl command against a cluster, and returns what it printed.
type groupctlFunc func(ctx context.Context, seeds []string, dial playground.Dialer, args ...string) (stdout, stderr string)

// A demo is one run.
type demo struct {
	text
	engine   *playground.Engine
	groupctl groupctlFunc
}

// runTour runs the demo and reports whether every step had its expected effect. It returns an error if
// the demo cannot start, write its output or clean up.
func runTour(ctx context.Context, options tourOptions) (seen bool, err error) {
	began := time.Now()
	engine, err := open(ctx, options)
	if err != nil {
		return false, err
	}
	d := &demo{text{out: options.Out, colour: options.Colour}, engine, options.Groupctl}
	if len(options.Brokers) == 0 {
		d.wrap(dim, "", "Using an embedded five-broker cluster. It is an emulation, not Apache Kafka; add -b HOST:PORT to use a real cluster.")
	} else {
		d.wrap(dim, "", "Using your cluster, with a temporary topic and groups. The steps that stop a broker are skipped.")
	}
	steps, failure := d.tour(ctx)
	err = engine.Close()
	switch {
	case d.err != nil:
		return false, errors.Join(fmt.Errorf("cannot write the output: %w", d.err), err)
	case errors.Is(failure, context.Canceled):
		d.line(red, "\nInterrupted.")
	case failure != nil:
		d.line(red, "\nThe demo failed: "+failure.Error())
	case err == nil:
		d.line(bold, fmt.Sprintf("\nCompleted all %d steps in %.0f seconds.", steps, time.Since(began).Seconds()))
		d.line("", "For an assignor and Lead, see examples/quickstart. To stop brokers and members")
		d.line("", "yourself, run: groupctl demo --web")
	}
	return failure == nil && err == nil, err
}

func open(ctx context.Context, options tourOptions) (*playground.Engine, error) {
	if len(options.Brokers) == 0 {
		return playground.Start(5)
	}
	ctx, cancel := context.WithTimeout(ctx, options.Reach)
	defer cancel()
	return playground.On(ctx, options.Brokers, options.Dial)
}

// tour prints the initial state, runs all steps and returns their number.
func (d *demo) tour(ctx context.Context) (int, error) {
	d.line(bold, "\nThree members, a custom assignor and a leader hook")
	if err := d.engine.Begin(ctx); err != nil {
		return 0, err
	}
	u, err := d.engine.Next(ctx, 0)
	if err != nil {
		return 0, err
	}
	if err := d.overview(ctx, u); err != nil {
		return 0, err
	}
	d.line("", "")
	d.wrap(dim, "", "Between steps, the demo restarts any brokers and members that it has stopped.")
	for i, step := range u.Steps {
		d.line(bold, fmt.Sprintf("\n%d. %s", i+1, step.Question))
		if err := d.step(ctx, step); err != nil {
			return 0, fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return len(u.Steps), nil
}

// overview prints the complete output of the four commands.
func (d *demo) overview(ctx context.Context, u playground.Update) error {
	group, topic := u.State.Groups[0], u.State.Partitions[0].Topic
	d.wrap("", "", fmt.Sprintf("ann, bob and cid consume %s in the group %s. The group leader runs the custom assignor %s, which gives partition p to member p mod n, and the Lead function.",
		topic, group.Name, group.Assignor))
	d.leadEvents(u)
	for _, args := range [][]string{
		{"group", "coordinator", group.Name},
		{"cluster", "controller"},
		{"topic", "leaders", topic},
		{"group", "describe", group.Name},
	} {
		// A real cluster may not support or authorize a command. Its error is part of the output.
		stdout, stderr, err := d.poll(ctx, args, settled)
		if err := errors.Join(err, ctx.Err(), d.err); err != nil {
			return err
		}
		d.line("", "")
		d.command(args)
		d.verbatim(stdout + stderr)
	}
	return nil
}

// step applies the actions of one step, and prints the rows that each of them changes.
func (d *demo) step(ctx context.Context, step playground.Step) error {
	if err := d.engine.Do(ctx, playground.Action{Do: playground.Visit, To: step.ID}); err != nil {
		return err
	}
	u, err := d.await(ctx, func(s playground.State) bool {
		return s.Settled() && !s.Tour.Waits // a member stopped in the last step rejoins
	})
	if err != nil {
		return err
	}
	view := viewOf(step.ID, u.State)
	before, err := d.inspect(ctx, view, func(snapshot) bool { return true })
	if err != nil {
		return err
	}
	for shown := false; !u.State.Tour.Ended; shown = true {
		if d.err != nil {
			return d.err
		}
		if step.ID == "unclean" { // the purpose of its actions is not obvious
			d.wrap(dim, "  ", u.State.Tour.Say)
		}
		d.line("", "  → "+u.State.Tour.Next)
		if u, err = d.act(ctx); err != nil {
			return err
		}
		if next := viewOf(step.ID, u.State); !next.equal(view) {
			view, before = next, snapshot{} // a new group has no earlier rows
		}
		after, err := d.inspect(ctx, view, func(now snapshot) bool { return len(changes(before.rows, now.rows)) > 0 })
		if err != nil {
			return err
		}
		d.leadEvents(u)
		if !shown {
			d.command(view.args)
		}
		d.diff(view.columns, changes(before.rows, after.rows))
		d.verbatim(after.warnings)
		before = after
	}
	d.wrap("", "  ", u.State.Tour.Say)
	return nil
}

// act applies the tour's next action, and returns the state and the events once it has taken effect.
func (d *demo) act(ctx context.Context) (playground.Update, error) {
	before, err := d.engine.Next(ctx, 0)
	if err != nil {
		return playground.Update{}, err
	}
	if err := d.engine.Do(ctx, playground.Action{Do: playground.Advance}); err != nil {
		return playground.Update{}, err
	}
	after, err := d.await(ctx, func(s playground.State) bool { return !s.Tour.Waits })
	if err != nil {
		return playground.Update{}, err
	}
	if after.State.Tour.Next == playground.StartAll {
		return playground.Update{}, fmt.Errorf("%q did not have its expected effect in time", before.State.Tour.Next)
	}
	u, err := d.engine.Next(ctx, before.Version)
	u.State = after.State // the tour may be waiting again
	return u, err
}

func (d *demo) await(ctx context.Context, condition func(playground.State) bool) (playground.Update, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return d.engine.Await(ctx, condition)
}

func (d *demo) leadEvents(u playground.Update) {
	for _, event := range u.Events {
		if event.About == playground.AboutLead {
			d.wrap(green, "  ", event.Text)
		}
	}
}
