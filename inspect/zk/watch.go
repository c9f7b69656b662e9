package zk

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/xtime"
)

// retryPause is the delay between reads while ZooKeeper is unreachable.
const retryPause = time.Second

// Watch follows controller elections. It yields a [Snapshot] event, and then one event per change
// in the order observed. connect is as for [Controller].
//
// It uses ZooKeeper watches on /controller, /brokers/ids and /migration, and does not poll. If
// several elections happen before Watch can read the znode, it reports the last one and counts the
// others in [Event.Missed]. A dead broker is detected when its session expires, after
// zookeeper.session.timeout.ms (18 s by default). In the dual-write phase of a migration, the
// snapshot waits for a write as [Controller] does. After that, the stage becomes
// [inspect.MigrationSilent] when the KRaft controller has not written for 30 seconds.
//
// The sequence survives lost connections and sessions, and ends when ctx is done. If the initial
// read fails, the sequence yields an [inspect.Problem] and ends. It yields no other errors. Events
// are yielded on the caller's goroutine, so a slow loop body delays later events.
func Watch(ctx context.Context, connect string, options ...Option) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		s, err := open(ctx, connect, options)
		if err != nil {
			yield(Event{}, err)
			return
		}
		defer s.close()
		if err := s.authenticate(); err != nil {
			yield(Event{}, s.problem(ctx, err))
			return
		}
		w := &watch{session: s, yield: func(e Event) bool { return yield(e, nil) }}
		if err := w.run(ctx); err != nil {
			yield(Event{}, s.problem(ctx, err))
		}
	}
}

// watch is the state of one Watch call.
type watch struct {
	*session
	yield func(Event) bool

	found     nodes
	lastWrite lastWrite
	// Each channel is nil when its watch must be set again.
	controller, brokers, migration <-chan zk.Event
}

// run returns an error only if the initial read fails.
func (w *watch) run(ctx context.Context) error {
	var last inspect.Controller
	begun, connected := false, true
	for {
		err := w.refresh()
		if err == nil && !begun {
			w.found.silent, err = isSilent(ctx, w.found, firstWriteWait, w.readMigration)
		}
		now := time.Now().UTC()
		switch {
		case ctx.Err() != nil:
			if begun {
				return nil
			}
			return ctx.Err()
		case err != nil && !begun:
			return err
		case err != nil:
			w.controller = nil
			w.brokers = nil
			w.migration = nil
			if connected {
				connected = false
				p := w.problem(ctx, err)
				if !w.yield(Event{Kind: Disconnected, At: now, Controller: last, Problem: &p}) {
					return nil
				}
			}
			if !xtime.Sleep(ctx, retryPause) {
				return nil
			}
			continue
		}
		w.lastWrite.observe(&w.found, time.Now()) // now has no monotonic reading
		answer := answerFrom(w.found, now)
		var events []Event
		if !connected {
			connected = true
			events = append(events, Event{Kind: Reconnected, At: now, Controller: answer.Data})
		}
		if begun {
			events = append(events, changes(last, answer.Data, now)...)
		} else {
			begun = true
			events = append(events, Event{Kind: Snapshot, At: now, To: answer.Data.Node, Controller: answer.Data})
		}
		last = answer.Data
		for _, e := range events {
			if problems := slices.Concat(answer.Errors, answer.Warnings); len(problems) > 0 {
				e.Problem = &problems[0]
			}
			if !w.yield(e) {
				return nil
			}
		}
		var silence <-chan time.Time
		if w.found.expectsWrites() {
			silence = time.After(time.Until(w.lastWrite.silentAt))
		}
		select {
		case <-silence:
			w.migration = nil // read it again, because a stalled connection is silent too
		case <-w.dropped:
			w.controller = nil // no watch fires for this, but a read fails unless another server takes over
		case <-w.controller:
			w.controller = nil
		case <-w.brokers:
			w.brokers = nil
		case <-w.migration:
			w.migration = nil
		case <-ctx.Done():
			return nil
		}
	}
}

// refresh resets the triggered watches and rereads their znodes. Each watch is
// set before the read, so that no change is missed.
func (w *watch) refresh() error {
	if w.controller == nil {
		_, _, changed, err := w.conn.ExistsW(w.chroot + controllerPath)
		if err != nil {
			return err
		}
		if err := w.readElection(&w.found); err != nil {
			return err
		}
		w.controller = changed
	}
	if w.brokers == nil {
		names, _, changed, err := w.conn.ChildrenW(w.chroot + brokersPath)
		if err == zk.ErrNoNode {
			// Kafka has never run here, so watch for the znode's creation.
			_, _, changed, err = w.conn.ExistsW(w.chroot + brokersPath)
			names = nil
		}
		if err != nil {
			return err
		}
		w.found.brokers, w.brokers = names, changed
	}
	if w.migration == nil {
		_, _, changed, err := w.conn.ExistsW(w.chroot + migrationPath)
		if err != nil {
			return err
		}
		migration, err := w.readMigration()
		if err != nil {
			return err
		}
		w.found.migration, w.migration = migration, changed
	}
	return nil
}
