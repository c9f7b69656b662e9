package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// watchedEvents collects the events of one watch.
type watchedEvents struct {
	mu     sync.Mutex
	events []watch.Event
}

func startWatch(t *testing.T, c *cluster.Cluster, what inspect.Watched, opts ...kgo.Opt) *watchedEvents {
	t.Helper()
	w := &watchedEvents{}
	client := harness.NewClient(t, c, append([]kgo.Opt{kgo.DialTimeout(2 * time.Second)}, opts...)...)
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

func (w *watchedEvents) all(is func(watch.Event) bool) []watch.Event {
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

// await waits for an event and returns the first.
func (w *watchedEvents) await(t *testing.T, what string, is func(watch.Event) bool) watch.Event {
	t.Helper()
	var found watch.Event
	harness.Eventually(t, what, func() (bool, string) {
		all := w.all(is)
		if len(all) > 0 {
			found = all[0]
			return true, ""
		}
		return false, w.last()
	})
	return found
}

// Members join and leave, also during the watch's first poll. The watch must report each generation
// that a member sees exactly once, from the offsets log.
func TestWatchReportsEveryGenerationFromTheLog(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	first := startReader(t, c, group, topic, kgo.ClientID("first"))
	observed := observeGeneration(t, c, first.client)
	w := startWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.await(t, "the group is reported", func(e watch.Event) bool {
		return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 || e.Group != nil
	})
	for n := range 3 {
		name := fmt.Sprintf("guest-%d", n)
		isGuest := func(m watch.MemberRef) bool { return m.ClientID == name }
		guest := harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ClientID(name))
		e := w.await(t, "a guest joined", func(e watch.Event) bool {
			return e.Generation != nil && slices.ContainsFunc(e.Generation.Joined, isGuest)
		})
		if to := e.Generation.To; to != nil {
			observed.checkLatency(t, e, "generation %d", *to)
		}
		guest.Close()
		e = w.await(t, "the guest left", func(e watch.Event) bool {
			return e.Generation != nil && slices.ContainsFunc(e.Generation.Left, isGuest)
		})
		if to := e.Generation.To; to != nil {
			observed.checkLatency(t, e, "generation %d", *to)
		}
	}
	w.awaitGeneration(t, first)
	w.checkGenerations(t, group)
}

// The watch starts before the group exists. The group is created, emptied and deleted twice.
func TestWatchReportsGroupCreationAndDeletion(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	w := startWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.await(t, "the group is absent", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Absent) == 1 })
	states := func(is func(*watch.GroupChange) bool) int {
		return len(w.all(func(e watch.Event) bool { return e.Group != nil && is(e.Group) }))
	}
	for life := range 2 {
		only := startReader(t, c, group, topic, kgo.ClientID("only"))
		harness.Eventually(t, "the member joined", func() (bool, string) { return len(w.generations()) == 2*life+1, w.last() })
		w.awaitGeneration(t, only)
		only.client.LeaveGroup()
		harness.Eventually(t, "the member left", func() (bool, string) { return len(w.generations()) == 2*life+2, w.last() })
		harness.Eventually(t, "the group is deleted", func() (bool, string) {
			deleted, err := kadm.NewClient(only.client).DeleteGroup(t.Context(), group)
			return err == nil && (deleted.Err == nil || errors.Is(deleted.Err, kerr.GroupIDNotFound)), fmt.Sprint(err, deleted.Err)
		})
		harness.Eventually(t, "the deletion is reported", func() (bool, string) {
			return states(func(g *watch.GroupChange) bool { return g.To == nil }) == life+1, w.last()
		})
	}
	if came := states(func(g *watch.GroupChange) bool { return g.From == nil }); came != 2 {
		t.Errorf("the group appeared %d times, want 2: %s", came, w.last())
	}
	all := w.generations()
	w.checkGenerations(t, group)
	for i, g := range all {
		if joins := i%2 == 0; joins && (len(g.Left) > 0 || g.Members != 1 || *g.To != 1) || !joins && (len(g.Joined) > 0 || len(g.Left) != 1 || g.Members != 0 || *g.To != 2) {
			t.Errorf("generation %d of 4: got %+v, want alternating joins and leaves of one member", i+1, g)
		}
	}
}

// generations returns the reported generations in order.
func (w *watchedEvents) generations() []*watch.GenerationChange {
	var all []*watch.GenerationChange
	for _, e := range w.all(func(e watch.Event) bool { return e.Generation != nil }) {
		all = append(all, e.Generation)
	}
	return all
}

// awaitGeneration waits until the member's current generation is reported.
func (w *watchedEvents) awaitGeneration(t *testing.T, member *reader) {
	t.Helper()
	harness.Eventually(t, "the latest generation is reported", func() (bool, string) {
		_, now := member.client.GroupMetadata()
		all := w.generations()
		return len(all) > 0 && all[len(all)-1].To != nil && *all[len(all)-1].To == now, fmt.Sprintf("generation %d; last events: %s", now, w.last())
	})
}

// checkGenerations checks that each generation comes from the log, follows the previous one, and
// has a leader unless the group is empty.
func (w *watchedEvents) checkGenerations(t *testing.T, group string) {
	t.Helper()
	var last *watch.GenerationChange
	for _, e := range w.all(func(e watch.Event) bool {
		return e.Generation != nil || e.Group != nil && e.Group.To == nil || e.Sight != nil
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
			t.Errorf("got %+v, want a generation from the log\n%s", g, w.last())
			continue
		}
		if last != nil && (g.From == nil || *g.From != *last.To || g.Unseen == nil || *g.Unseen != *g.To-*g.From-1 || len(g.Joined)+len(g.Left) == 0 && *g.To == *last.To) {
			t.Errorf("got %+v, want it to follow %+v", g, last)
		}
		if (g.ToLeader == nil) != (g.Members == 0) || g.NotStable.AtMost < g.NotStable.AtLeast || e.At.Before(e.After) {
			t.Errorf("got %+v, want a leader unless the group is empty, and consistent times", g)
		}
		last = g
	}
}

// last returns the last ten events as JSON.
func (w *watchedEvents) last() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	reported, _ := json.Marshal(w.events[max(0, len(w.events)-10):])
	return string(reported)
}

// The test counts the requests to each broker while it watches 1,000 groups under `make
// bench-inspect`, and 200 otherwise.
func TestWatchOfAThousandGroupsKeepsItsRate(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const watches = 15 * time.Second
	groups := 200
	if harness.Benchmarking() {
		groups = 1000
	}
	c := cluster.Shared(t)
	topic := harness.NewTopic(t, c, 1)
	names := harness.CreateGroups(t, c, groups, topic, 1)
	client := harness.NewClient(t, c)
	t.Cleanup(func() { deleteRawGroups(client, names) })
	counted := &requestTimes{}
	began := time.Now()
	w := startWatch(t, c, inspect.Watched{Elections: true, GroupNames: names}, kgo.WithHooks(counted))
	harness.Eventually(t, "all groups are reported", func() (bool, string) {
		reported := 0
		for _, e := range w.all(func(e watch.Event) bool { return e.Snapshot != nil }) {
			for _, g := range e.Snapshot.Groups {
				if len(g.Members) == 1 {
					reported++
				}
			}
		}
		return reported == groups && time.Since(began) > watches, fmt.Sprintf("%d of %d", reported, groups)
	})
	counted.check(t)
	if failed := w.all(func(e watch.Event) bool { return e.Sight != nil }); len(failed) > 0 {
		t.Errorf("got %+v, want no loss of visibility", failed[0].Sight)
	}
}

// commitOffsets retries a commit, because brokers learn of a new topic at different times.
func commitOffsets(ctx context.Context, admin *kadm.Client, group string, offsets kadm.Offsets) error {
	for deadline := time.Now().Add(harness.Patience); ; time.Sleep(20 * time.Millisecond) {
		err := admin.CommitAllOffsets(ctx, group, offsets)
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// deleteRawGroups removes the raw members of groups, and deletes the groups.
func deleteRawGroups(client *kgo.Client, names []string) {
	admin := kadm.NewClient(client)
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	described, err := admin.DescribeGroups(ctx, names...)
	if err != nil {
		return
	}
	slots := make(chan struct{}, 16)
	var leaving sync.WaitGroup
	for _, group := range described {
		slots <- struct{}{}
		leaving.Go(func() {
			defer func() { <-slots }()
			for _, m := range group.Members {
				leave := kmsg.NewPtrLeaveGroupRequest()
				leave.Group = group.Group
				one := kmsg.NewLeaveGroupRequestMember()
				one.MemberID = m.MemberID
				leave.Members = append(leave.Members, one)
				_, _ = leave.RequestWith(ctx, client)
			}
		})
	}
	leaving.Wait()
	_, _ = admin.DeleteGroups(ctx, names...)
}
