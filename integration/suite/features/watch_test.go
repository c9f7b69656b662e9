package features

import (
	"context"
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

// Members join and leave, also during the watch's first poll. The watch must report each generation
// that a member sees exactly once, from the offsets log.
func TestWatchReportsEveryGenerationFromTheLog(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	first := harness.StartReader(t, c, group, topic, kgo.ClientID("first"))
	observed := observeGeneration(t, c, first.Client)
	w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.Await(t, "the group is reported", func(e watch.Event) bool {
		return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 || e.Group != nil
	})
	for n := range 3 {
		name := fmt.Sprintf("guest-%d", n)
		isGuest := func(m watch.MemberRef) bool { return m.ClientID == name }
		guest := harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ClientID(name))
		e := w.Await(t, "a guest joined", func(e watch.Event) bool {
			return e.Generation != nil && slices.ContainsFunc(e.Generation.Joined, isGuest)
		})
		if to := e.Generation.To; to != nil {
			observed.checkLatency(t, e, "generation %d", *to)
		}
		guest.Close()
		e = w.Await(t, "the guest left", func(e watch.Event) bool {
			return e.Generation != nil && slices.ContainsFunc(e.Generation.Left, isGuest)
		})
		if to := e.Generation.To; to != nil {
			observed.checkLatency(t, e, "generation %d", *to)
		}
	}
	w.AwaitGeneration(t, first)
	w.CheckGenerations(t, group)
}

// The watch starts before the group exists. The group is created, emptied and deleted twice.
func TestWatchReportsGroupCreationAndDeletion(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.Await(t, "the group is absent", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Absent) == 1 })
	states := func(is func(*watch.GroupChange) bool) int {
		return len(w.All(func(e watch.Event) bool { return e.Group != nil && is(e.Group) }))
	}
	for life := range 2 {
		only := harness.StartReader(t, c, group, topic, kgo.ClientID("only"))
		harness.Eventually(t, "the member joined", func() (bool, string) { return len(w.Generations()) == 2*life+1, w.Last() })
		w.AwaitGeneration(t, only)
		only.Client.LeaveGroup()
		harness.Eventually(t, "the member left", func() (bool, string) { return len(w.Generations()) == 2*life+2, w.Last() })
		harness.Eventually(t, "the group is deleted", func() (bool, string) {
			deleted, err := kadm.NewClient(only.Client).DeleteGroup(t.Context(), group)
			return err == nil && (deleted.Err == nil || errors.Is(deleted.Err, kerr.GroupIDNotFound)), fmt.Sprint(err, deleted.Err)
		})
		harness.Eventually(t, "the deletion is reported", func() (bool, string) {
			return states(func(g *watch.GroupChange) bool { return g.To == nil }) == life+1, w.Last()
		})
	}
	if came := states(func(g *watch.GroupChange) bool { return g.From == nil }); came != 2 {
		t.Errorf("the group appeared %d times, want 2: %s", came, w.Last())
	}
	all := w.Generations()
	w.CheckGenerations(t, group)
	for i, g := range all {
		if joins := i%2 == 0; joins && (len(g.Left) > 0 || g.Members != 1 || *g.To != 1) || !joins && (len(g.Joined) > 0 || len(g.Left) != 1 || g.Members != 0 || *g.To != 2) {
			t.Errorf("generation %d of 4: got %+v, want alternating joins and leaves of one member", i+1, g)
		}
	}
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
	w := harness.StartWatch(t, c, inspect.Watched{Elections: true, GroupNames: names}, kgo.WithHooks(counted))
	harness.Eventually(t, "all groups are reported", func() (bool, string) {
		reported := 0
		for _, e := range w.All(func(e watch.Event) bool { return e.Snapshot != nil }) {
			for _, g := range e.Snapshot.Groups {
				if len(g.Members) == 1 {
					reported++
				}
			}
		}
		return reported == groups && time.Since(began) > watches, fmt.Sprintf("%d of %d", reported, groups)
	})
	counted.check(t)
	if failed := w.All(func(e watch.Event) bool { return e.Sight != nil }); len(failed) > 0 {
		t.Errorf("got %+v, want no loss of visibility", failed[0].Sight)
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
