package harness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
)

// WithLag describes groups with their lag.
func WithLag(t *testing.T, c *cluster.Cluster, groups ...string) inspect.Answer[[]inspect.Group] {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	answer, err := inspect.New(client).DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true}, groups...)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// GroupViewsAreComplete checks the views of a classic group, on any Kafka version.
func GroupViewsAreComplete(t *testing.T, c *cluster.Cluster) {
	topic, group := NewTopic(t, c, 2), UniqueName(t, "group")
	ProduceValues(t, c, topic, "value", 20)
	StartReader(t, c, group, topic)
	Eventually(t, "the group has a leader, and its lag is 0", func() (bool, string) {
		answer := WithLag(t, c, group)
		if len(answer.Data) != 1 || answer.Err() != nil || len(answer.Warnings) > 0 {
			return false, fmt.Sprintf("%+v", answer)
		}
		g := answer.Data[0]
		return *g.Type == "classic" && len(g.Members) == 1 && g.Leader != nil && *g.Leader == g.Members[0].ID && g.Generation != nil && g.Since != nil &&
			g.Lag.Records == 0 && g.Lag.Uncommitted == 0 && len(g.Lag.Partitions) == 2 && g.Members[0].Lag != nil, fmt.Sprintf("%+v, lag %+v", g, g.Lag)
	})
	in := inspect.New(NewClient(t, c))
	var answer inspect.Answer[*inspect.OffsetsHistory]
	Eventually(t, "the history is complete", func() (bool, string) {
		var err error
		answer, err = in.OffsetsLog(t.Context(), group, inspect.LogRange{})
		return err == nil && answer.Err() == nil && len(answer.Warnings) == 0 && answer.Data.Complete, fmt.Sprintf("%v: %+v", err, answer)
	})
	kinds := map[inspect.LogKind]int{}
	for _, e := range answer.Data.Entries {
		if e.Unreadable != nil {
			t.Errorf("the entry at offset %d is unreadable: %s", e.Offset, *e.Unreadable)
		}
		kinds[e.Kind]++
	}
	if kinds[inspect.LogGeneration] == 0 || kinds[inspect.LogCommit] < 2 {
		t.Errorf("got entries %v, want a generation and at least 2 commits", kinds)
	}
}

// GroupIsWatchedAndExplained watches a member join a classic group, on any Kafka version.
func GroupIsWatchedAndExplained(t *testing.T, c *cluster.Cluster) {
	topic, group := NewTopic(t, c, 2), UniqueName(t, "group")
	StartReader(t, c, group, topic, kgo.ClientID("first"))
	w := StartWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.Await(t, "the group has a member", func(e watch.Event) bool {
		has := func(g watch.Group) bool { return g.Group == group && len(g.Members) == 1 }
		inSnapshot := e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, has)
		joinedLater := e.Generation != nil && e.Generation.Members == 1
		return inSnapshot || joinedLater
	})
	StartReader(t, c, group, topic, kgo.ClientID("second"))
	e := w.Await(t, "the second member joined", func(e watch.Event) bool {
		return e.Generation != nil && slices.ContainsFunc(e.Generation.Joined, func(m watch.MemberRef) bool { return m.ClientID == "second" })
	})
	if e.Generation.Source != watch.SourceLog || e.Generation.To == nil || e.Generation.ToLeader == nil {
		t.Errorf("got %+v, want a generation and leader from the offsets log", e.Generation)
	}
	in := inspect.New(NewClient(t, c))
	Eventually(t, "the group is explained", func() (bool, string) {
		answer, err := in.Explain(t.Context(), group, inspect.Explaining{})
		return err == nil && len(answer.Data.Verdicts) > 0 && answer.Data.Verdicts[0].Cause == explain.Fine && answer.Data.Members != nil && *answer.Data.Members == 2, fmt.Sprintf("%v: %+v", err, answer)
	})
}

// AwaitLag waits until a group has the given lag per partition.
func AwaitLag(t *testing.T, c *cluster.Cluster, group, topic string, want map[int32]int64) inspect.Group {
	t.Helper()
	var shown inspect.Group
	Eventually(t, fmt.Sprintf("the lag of %s is %v", group, want), func() (bool, string) {
		answer := WithLag(t, c, group)
		if len(answer.Data) != 1 || answer.Data[0].Lag == nil || answer.Err() != nil {
			return false, fmt.Sprintf("%+v", answer)
		}
		shown = answer.Data[0]
		got, sum := map[int32]int64{}, int64(0)
		for _, p := range shown.Lag.Partitions {
			if p.Lag != nil && p.Topic == topic {
				got[p.Partition] = *p.Lag
				sum += *p.Lag
			}
		}
		return maps.Equal(got, want) && shown.Lag.Records == sum, fmt.Sprint(got)
	})
	return shown
}

// CommitOffsets retries a commit, because brokers learn of a new topic at different times.
func CommitOffsets(ctx context.Context, admin *kadm.Client, group string, offsets kadm.Offsets) error {
	for deadline := time.Now().Add(Patience); ; time.Sleep(20 * time.Millisecond) {
		err := admin.CommitAllOffsets(ctx, group, offsets)
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
