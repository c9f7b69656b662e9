package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
)

// WatchedEvents collects the events of one watch.
type WatchedEvents struct {
	mu     sync.Mutex
	events []watch.Event
}

// StartWatch collects the events of a watch until the test ends.
func StartWatch(t *testing.T, c *cluster.Cluster, what inspect.Watched, opts ...kgo.Opt) *WatchedEvents {
	t.Helper()
	w := &WatchedEvents{}
	client := NewClient(t, c, append([]kgo.Opt{kgo.DialTimeout(2 * time.Second)}, opts...)...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for event, err := range inspect.New(client).Watch(ctx, what) {
			if err != nil {
				t.Error(err)
				return
			}
			w.mu.Lock()
			w.events = append(w.events, event)
			w.mu.Unlock()
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return w
}

// All returns the matching events so far.
func (w *WatchedEvents) All(is func(watch.Event) bool) []watch.Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	var found []watch.Event
	for _, e := range w.events {
		if is(e) {
			found = append(found, e)
		}
	}
	return found
}

// Await waits for an event and returns the first.
func (w *WatchedEvents) Await(t *testing.T, what string, is func(watch.Event) bool) watch.Event {
	t.Helper()
	var found watch.Event
	Eventually(t, what, func() (bool, string) {
		all := w.All(is)
		if len(all) > 0 {
			found = all[0]
			return true, ""
		}
		return false, w.Last()
	})
	return found
}

// Generations returns the reported generations in order.
func (w *WatchedEvents) Generations() []*watch.GenerationChange {
	var all []*watch.GenerationChange
	for _, e := range w.All(func(e watch.Event) bool { return e.Generation != nil }) {
		all = append(all, e.Generation)
	}
	return all
}

// AwaitGeneration waits until the member's current generation is reported.
func (w *WatchedEvents) AwaitGeneration(t *testing.T, member *Reader) {
	t.Helper()
	Eventually(t, "the latest generation is reported", func() (bool, string) {
		_, now := member.Client.GroupMetadata()
		all := w.Generations()
		return len(all) > 0 && all[len(all)-1].To != nil && *all[len(all)-1].To == now, fmt.Sprintf("generation %d; last events: %s", now, w.Last())
	})
}

// CheckGenerations checks that each generation comes from the log, follows the previous one, and
// has a leader unless the group is empty.
func (w *WatchedEvents) CheckGenerations(t *testing.T, group string) {
	t.Helper()
	var last *watch.GenerationChange
	for _, e := range w.All(func(e watch.Event) bool {
		deleted := e.Group != nil && e.Group.To == nil
		return e.Generation != nil || deleted || e.Sight != nil
	}) {
		g := e.Generation
		switch {
		case e.Sight != nil:
			t.Errorf("got %+v, want no loss of visibility", e.Sight)
			continue
		case e.Group != nil:
			last = nil // the group was deleted
			continue
		case g.Group != group || g.Source != watch.SourceLog || g.To == nil:
			t.Errorf("got %+v, want a generation from the log\n%s", g, w.Last())
			continue
		}
		if last != nil && !follows(g, last) {
			t.Errorf("got %+v, want it to follow %+v", g, last)
		}
		if (g.ToLeader == nil) != (g.Members == 0) || g.NotStable.AtMost < g.NotStable.AtLeast || e.At.Before(e.After) {
			t.Errorf("got %+v, want a leader unless the group is empty, and consistent times", g)
		}
		last = g
	}
}

// follows reports whether g starts where last ended, counts the generations in between, and changes something.
func follows(g, last *watch.GenerationChange) bool {
	if g.From == nil || *g.From != *last.To {
		return false
	}
	if g.Unseen == nil || *g.Unseen != *g.To-*g.From-1 {
		return false
	}
	membersChanged := len(g.Joined)+len(g.Left) > 0
	return membersChanged || *g.To != *last.To
}

// Last returns the last ten events as JSON.
func (w *WatchedEvents) Last() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	reported, _ := json.Marshal(w.events[max(0, len(w.events)-10):])
	return string(reported)
}

// LeaderChangeOf matches the event in which a partition gets the given leader, or none if to is
// nil.
func LeaderChangeOf(topic string, partition int32, to *int32) func(watch.Event) bool {
	return func(e watch.Event) bool {
		if e.Leader == nil || e.Leader.Topic != topic || e.Leader.Partition != partition {
			return false
		}
		if to == nil {
			return e.Leader.To == nil
		}
		return e.Leader.To != nil && *e.Leader.To == *to
	}
}
