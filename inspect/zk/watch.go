package zk

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/groupkit/groupkit/inspect"
)

// retryPause is the delay between reads while ZooKeeper is unreachable.
const retryPause = time.Second

// Watch follows controller elections. It yields a [Snapshot] event, and then one event per change
// in the order observed. connect is as for [Controller].
//
// It uses ZooKeeper watches on /controller, /brokers/ids and /migration, and does not poll. If
// several elections happen before Watch can read the znode, it reports the last one and counts the
// others in [Event.Missed]. A dead broker is detected when its session expires, after
// zookeeper.session.timeout.ms (18 s by default).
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

	found nodes
	// Each channel is nil when its watch must be set again.
	controller, brokers, migration <-chan zk.Event
}

// run returns an error only if the initial read fails.
func (w *watch) run(ctx context.Context) error {
	var last inspect.Controller
	begun, connected := false, true
	for {
		err := w.refresh()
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
			w.controller, w.brokers, w.migration = nil, nil, nil
			if connected {
				connected = false
				p := w.problem(ctx, err)
				if !w.yield(Event{Kind: Disconnected, At: now, Controller: last, Problem: &p}) {
					return nil
				}
			}
			if !pause(ctx) {
				return nil
			}
			continue
		}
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
		select {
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
		content, stat, err := w.get(migrationPath)
		if err != nil {
			return err
		}
		w.found.migration, w.migration = nodeOf(content, stat), changed
	}
	return nil
}

func pause(ctx context.Context) bool {
	timer := time.NewTimer(retryPause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
