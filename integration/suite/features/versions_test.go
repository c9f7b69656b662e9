package features

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestOlderBrokers checks the inspector on each Kafka version whose protocol or elections differ.
func TestOlderBrokers(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	consumerGroups := cluster.WithNodeProperty(2, "group.coordinator.rebalance.protocols", "classic,consumer")
	for _, test := range []struct {
		name    string
		options []cluster.Option
		// unclean means that the controller honors unclean.leader.election.enable.
		unclean bool
		// early means that broker 2 has KIP-848 groups, but no request to describe them.
		early bool
	}{
		{name: "2.8 with ZooKeeper", options: []cluster.Option{cluster.WithZooKeeper(), cluster.WithVersion("2.8.2")}, unclean: true},
		{name: "3.5", options: []cluster.Option{cluster.WithVersion("3.5.2")}},
		{name: "3.7", options: []cluster.Option{cluster.WithVersion("3.7.2"), consumerGroups}, early: true},
		{name: "3.9 with ZooKeeper and without topic IDs", options: []cluster.Option{cluster.WithZooKeeper(), cluster.WithProperty("inter.broker.protocol.version", "2.7")}, unclean: true},
		{name: "3.9", options: []cluster.Option{cluster.WithVersion("3.9.2")}, unclean: true},
		{name: "4.3", options: []cluster.Option{cluster.WithVersion("4.3.0")}, unclean: true},
		{name: "4.4", unclean: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			// Otherwise the controller moves leaders back by itself.
			c := cluster.Start(t, append(test.options, cluster.WithProperty("auto.leader.rebalance.enable", "false"))...)
			harness.AwaitBrokersDown(t, inspect.New(harness.NewClient(t, c)))
			harness.GroupViewsAreComplete(t, c)
			harness.GroupIsWatchedAndExplained(t, c)
			stalledGroupIsReported(t, c)
			if test.early {
				t.Run("early consumer groups", func(t *testing.T) { earlyConsumerGroupIsListed(t, c, 2) }) // a subtest, to stop its member
			}
			uncleanElectionsAreAsPredicted(t, c, test.unclean)
		})
	}
}

// stalledGroupIsReported starts a member that reads two records and commits neither.
func stalledGroupIsReported(t *testing.T, c *cluster.Cluster) {
	topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, 3)
	first := kadm.Offsets{}
	first.AddOffset(topic, 0, 1, -1)
	if err := harness.CommitOffsets(t.Context(), kadm.NewClient(harness.NewClient(t, c)), group, first); err != nil {
		t.Fatal(err)
	}
	harness.StartReader(t, c, group, topic, kgo.DisableAutoCommit())
	w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{group}, StallAfter: 3 * time.Second})
	e := w.Await(t, "the group stalls", func(e watch.Event) bool { return e.Lag != nil && e.Lag.Stalled })
	if e.Lag.Group != group || e.Lag.Committed != 1 || e.Lag.Lag != 2 {
		t.Errorf("got %+v, want offset 1 committed and a lag of 2", e.Lag)
	}
}

// earlyConsumerGroupIsListed starts a KIP-848 group on Kafka 3.7, which can list but not describe
// it.
func earlyConsumerGroupIsListed(t *testing.T, c *cluster.Cluster, broker int32) {
	in := inspect.New(harness.NewClient(t, c))
	group := harness.GroupAt(t, c, broker)
	startRawMember(t, c, group, harness.NewTopic(t, c, 2), "early")
	answer, err := in.Groups(t.Context(), group)
	if err != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeUnsupported {
		t.Errorf("got %v, %+v; want the error unsupported", err, answer.Errors)
	}
	if len(answer.Data) != 1 || answer.Data[0].State == nil {
		t.Errorf("got %+v, want the group with its state", answer.Data)
	}
}

// uncleanElectionsAreAsPredicted kills the follower of a partition and then its leader, and
// restarts the follower. Watch must not report an election when only the follower is lost.
func uncleanElectionsAreAsPredicted(t *testing.T, c *cluster.Cluster, unclean bool) {
	const leader, follower = 1, 2
	client := harness.NewClient(t, c, kgo.DialTimeout(2*time.Second))
	in, admin := inspect.New(client, inspect.ReadTopicConfigs()), kadm.NewClient(client)
	topic := harness.NewPlacedTopic(t, c, [][]int32{{leader, follower}})
	allowed := []kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new("true")}, {Name: "min.insync.replicas", Value: new("1")}}
	altered, err := admin.AlterTopicConfigs(t.Context(), allowed, topic)
	if err != nil || len(altered) != 1 || altered[0].Err != nil {
		t.Fatalf("altering the topic: %v: %+v", err, altered)
	}
	var before predict.Cluster
	harness.Eventually(t, "the configuration is known", func() (bool, string) {
		answer, err := in.ElectionState(t.Context())
		before = answer.Data
		i := slices.IndexFunc(before.Partitions, func(p predict.Partition) bool { return p.Topic == topic })
		return err == nil && i >= 0 && before.Partitions[i].MinISR == 1 && len(before.Partitions[i].ISR) == 2 && before.Partitions[i].Unclean == unclean, fmt.Sprintf("%v: %+v", err, before.Partitions)
	})
	outcome, err := predict.Run(before, predict.Crash(follower), predict.Crash(leader), predict.Return(follower))
	if err != nil {
		t.Fatal(err)
	}
	after := outcome.After.Partitions[slices.IndexFunc(outcome.After.Partitions, func(p predict.Partition) bool { return p.Topic == topic })]
	if elected := after.Leader == follower; elected != unclean {
		t.Errorf("got the prediction %+v, want the follower elected: %t", after, unclean)
	}

	w := harness.StartWatch(t, c, inspect.Watched{Elections: true, Topics: []string{topic}})
	w.Await(t, "the snapshot has the partition", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Partitions) == 1 })
	if err := c.Kill(t.Context(), follower); err != nil {
		t.Fatal(err)
	}
	w.Await(t, "the follower leaves the ISR", func(e watch.Event) bool { return e.ISR != nil && slices.Equal(e.ISR.ISR, []int32{leader}) })
	if elections := w.All(func(e watch.Event) bool { return e.Leader != nil }); len(elections) > 0 {
		t.Errorf("got the election %+v, want none", elections[0].Leader)
	}
	harness.Produce(t, c, topic, 1)
	if err := errors.Join(c.Kill(t.Context(), leader), c.Restart(t.Context(), follower)); err != nil {
		t.Fatal(err)
	}
	harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		if unclean {
			return len(rows) == 1 && rows[0].Leader != nil && *rows[0].Leader == follower
		}
		return len(rows) == 1 && rows[0].Leader == nil
	})
}
