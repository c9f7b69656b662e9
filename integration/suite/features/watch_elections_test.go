package features

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func newControllersClient(t *testing.T, c *cluster.Cluster) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenerSeeds("CONTROLLER")...), kgo.DialTimeout(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// showsController polls all controllers, and sends the time at which one reports that it leads in a
// later epoch.
func showsController(t *testing.T, c *cluster.Cluster, epoch int32) <-chan time.Time {
	t.Helper()
	shown := make(chan time.Time, 9)
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	var polling sync.WaitGroup
	for _, seed := range newControllersClient(t, c).SeedBrokers() {
		polling.Go(func() {
			for ctx.Err() == nil {
				req := kmsg.NewPtrDescribeQuorumRequest()
				topic := kmsg.NewDescribeQuorumRequestTopic()
				topic.Topic, topic.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{{}}
				req.Topics = append(req.Topics, topic)
				if resp, err := seed.Request(ctx, req); err == nil {
					answer := resp.(*kmsg.DescribeQuorumResponse)
					if len(answer.Topics) == 1 && answer.Topics[0].Partitions[0].ErrorCode == 0 && answer.Topics[0].Partitions[0].LeaderEpoch > epoch {
						shown <- time.Now()
						return
					}
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	t.Cleanup(func() { cancel(); polling.Wait() })
	return shown
}

// The test triggers an election for each cause, and measures the time from the change in the
// brokers' metadata to the event. Members join and leave a group while brokers are down and after
// they return.
func TestWatchReportsElectionsWithTheirCauses(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithNodes(5), cluster.WithControllersPublished(), cluster.WithProperty("auto.leader.rebalance.enable", "false"))
	client := harness.NewClient(t, c)
	admin := kadm.NewClient(client)
	controller := harness.ControllerOf(t, inspect.New(client), func(inspect.Controller) bool { return true }, harness.Patience)
	// All nodes except the controller.
	var nodes []int32
	for _, id := range c.NodeIDs() {
		if id != *controller.Node {
			nodes = append(nodes, id)
		}
	}
	a, b, other, last := nodes[0], nodes[1], nodes[2], nodes[3]
	topic := harness.NewPlacedTopic(t, c, [][]int32{{a, b, other}, {b, other, a}, {other, a, b}})
	lossy := harness.NewPlacedTopic(t, c, [][]int32{{a, last}})
	if _, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: kmsg.StringPtr("1")}}, lossy); err != nil {
		t.Fatal(err)
	}
	// A group whose coordinator is killed first.
	var group string
	harness.Eventually(t, "a group is coordinated by the chosen broker", func() (bool, string) {
		group = harness.UniqueName(t, "group")
		found, err := inspect.New(client, inspect.CreateInternalTopics()).Coordinators(t.Context(), group)
		return err == nil && len(found.Data) == 1 && found.Data[0].Leader != nil && *found.Data[0].Leader == a, fmt.Sprint(found.Err())
	})
	harness.StartReader(t, c, group, topic)
	w := harness.StartWatch(t, c, inspect.Watched{})
	w.Await(t, "the snapshot has the brokers", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Brokers) == 5 })
	w.Await(t, "the snapshot has the controller", func(e watch.Event) bool { return e.Snapshot != nil && e.Snapshot.Controller != nil })
	w.Await(t, "the group is reported", func(e watch.Event) bool {
		known := e.Group != nil && e.Group.Group == group
		return known || e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, func(g watch.Group) bool { return g.Group == group })
	})
	observed := observeMetadata(t, c, topic, lossy, "__consumer_offsets")
	guests := newGuests(t, c, w, group, topic)

	// A broker is killed, restarts, and gets its partitions back.
	restart := harness.Kill(t, c, a)
	e := w.Await(t, "another broker replaces the killed leader", harness.LeaderChangeOf(topic, 0, &b))
	if e.Leader.Cause != watch.CauseBrokerGone || e.Leader.Unseen != 0 || *e.Leader.ToEpoch != *e.Leader.FromEpoch+1 {
		t.Errorf("got %+v, want the cause broker gone and the next epoch", e.Leader)
	}
	observed.checkLatency(t, e, "%d leads %s-0", b, topic)
	e = w.Await(t, "the broker is gone", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == a && !e.Broker.Up })
	observed.checkLatency(t, e, "broker %d is up: false", a)
	moved := w.Await(t, "the coordinator moved", func(e watch.Event) bool {
		return e.Coordinator != nil && e.Coordinator.Group == group && e.Coordinator.From != nil && *e.Coordinator.From == a
	})
	if moved.Coordinator.Cause != watch.CauseBrokerGone || moved.Coordinator.To == nil {
		t.Errorf("got %+v, want a new coordinator with the cause broker gone", moved.Coordinator)
	}
	observed.checkLatency(t, moved, "%d leads __consumer_offsets-%d", *moved.Coordinator.To, moved.Coordinator.Partition)
	e = w.Await(t, "the broker left the ISR", func(e watch.Event) bool {
		return e.ISR != nil && e.ISR.Topic == topic && e.ISR.Partition == 0 && slices.Contains(e.ISR.Left, a)
	})
	observed.checkLatency(t, e, "%d is in sync in %s-0: false", a, topic)
	guests.joins()
	restart()
	e = w.Await(t, "the broker is back", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == a && e.Broker.Up })
	observed.checkLatency(t, e, "broker %d is up: true", a)
	e = w.Await(t, "the broker rejoined the ISR", func(e watch.Event) bool {
		return e.ISR != nil && e.ISR.Topic == topic && e.ISR.Partition == 0 && slices.Contains(e.ISR.Joined, a)
	})
	observed.checkLatency(t, e, "%d is in sync in %s-0: true", a, topic)
	guests.leaves()
	var requested kadm.TopicsSet
	requested.Add(topic, 0)
	if _, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, requested); err != nil {
		t.Fatal(err)
	}
	e = w.Await(t, "the first replica leads again", harness.LeaderChangeOf(topic, 0, &a))
	if e.Leader.Cause != watch.CausePreferred {
		t.Errorf("got %+v, want the cause preferred", e.Leader)
	}
	observed.checkLatency(t, e, "%d leads %s-0", a, topic)

	// A reassignment removes the leader of a partition.
	var moves kadm.AlterPartitionAssignmentsReq
	moves.Assign(topic, 2, []int32{b, a})
	if _, err := admin.AlterPartitionAssignments(t.Context(), moves); err != nil {
		t.Fatal(err)
	}
	e = w.Await(t, "the reassigned partition has another leader", func(e watch.Event) bool {
		return e.Leader != nil && e.Leader.Topic == topic && e.Leader.Partition == 2
	})
	if e.Leader.Cause != watch.CauseReassignment {
		t.Errorf("got %+v, want the cause reassignment", e.Leader)
	}
	observed.checkLatency(t, e, "%d leads %s-2", *e.Leader.To, topic)

	// A partition loses its last in-sync replica, and an unclean election follows.
	restartLast := harness.Kill(t, c, last)
	w.Await(t, "one replica is left in the ISR", func(e watch.Event) bool {
		return e.ISR != nil && e.ISR.Topic == lossy && slices.Equal(e.ISR.ISR, []int32{a}) && slices.Contains(e.ISR.Left, last)
	})
	if err := harness.NewClient(t, c).ProduceSync(t.Context(), &kgo.Record{Topic: lossy, Value: []byte("lost")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	guests.joins() // with a second broker down, the group's offsets partition may be under min ISR
	restartA := harness.Kill(t, c, a)
	e = w.Await(t, "the partition has no leader", harness.LeaderChangeOf(lossy, 0, nil))
	observed.checkLatency(t, e, "-1 leads %s-0", lossy)
	restartLast()
	w.Await(t, "the out-of-sync broker is up again", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == last && e.Broker.Up })
	requested = kadm.TopicsSet{}
	requested.Add(lossy, 0)
	harness.Eventually(t, "an unclean election succeeds", func() (bool, string) {
		results, err := admin.ElectLeaders(t.Context(), kadm.ElectLiveReplica, requested)
		if err != nil {
			return false, err.Error()
		}
		return results[lossy][0].Err == nil, fmt.Sprint(results[lossy][0].Err)
	})
	e = w.Await(t, "the out-of-sync replica leads", func(e watch.Event) bool {
		return harness.LeaderChangeOf(lossy, 0, &last)(e) && e.Leader.From == nil
	})
	if e.Leader.Cause != watch.CauseUnclean {
		t.Errorf("got %+v, want the cause unclean", e.Leader)
	}
	observed.checkLatency(t, e, "%d leads %s-0", last, lossy)
	restartA()
	guests.leaves()

	// The controller is killed. A watch on the controller listeners hears from the successor
	// directly. Look the controller up again, because it may have changed on a busy machine.
	controller = harness.ControllerOf(t, inspect.New(client), func(inspect.Controller) bool { return true }, harness.Patience)
	direct := harness.StartWatch(t, c, inspect.Watched{Elections: true, Topics: []string{topic}, Controllers: newControllersClient(t, c)})
	direct.Await(t, "the snapshot has the controller", func(e watch.Event) bool { return e.Snapshot != nil && e.Snapshot.Controller != nil })
	later := func(e watch.Event) bool {
		return e.Controller != nil && e.Controller.To != nil && e.Controller.ToEpoch != nil && *e.Controller.ToEpoch > *controller.Epoch
	}
	shown := showsController(t, c, *controller.Epoch)
	restartController := harness.Kill(t, c, *controller.Node)
	killed := time.Now()
	e = direct.Await(t, "the controllers report a new controller", later)
	select {
	case at := <-shown:
		checkLatency(t, observed.delays, e, "the controller, from controllers", at)
	case <-time.After(harness.Patience):
		t.Error("no node reported that it is the new controller")
	}
	t.Logf("controller failover, from the controllers: reported %v after the kill", e.At.Sub(killed).Round(time.Millisecond))
	e = w.Await(t, "the brokers report a new controller", later)
	t.Logf("controller failover: reported %v after the kill", e.At.Sub(killed).Round(time.Millisecond))
	guests.joins()
	restartController()
	guests.leaves()
	guests.check()

	// No election is reported twice: each has its own leader epoch.
	reported := map[string]bool{}
	for _, e := range w.All(func(e watch.Event) bool { return e.Leader != nil }) {
		key := fmt.Sprintf("%s-%d at %d", e.Leader.Topic, e.Leader.Partition, *e.Leader.ToEpoch)
		if reported[key] {
			t.Errorf("%s was reported twice", key)
		}
		reported[key] = true
	}
}

// guests are members that join and leave a group while brokers fail and return.
type guests struct {
	t            *testing.T
	c            *cluster.Cluster
	w            *harness.WatchedEvents
	group, topic string
	n            int
	guest        *harness.Reader
}

func newGuests(t *testing.T, c *cluster.Cluster, w *harness.WatchedEvents, group, topic string) *guests {
	return &guests{t: t, c: c, w: w, group: group, topic: topic}
}

func (g *guests) joins() {
	g.t.Helper()
	g.n++
	g.guest = harness.StartReader(g.t, g.c, g.group, g.topic, kgo.ClientID(g.name()))
	g.w.Await(g.t, g.name()+" joined", func(e watch.Event) bool {
		return e.Generation != nil && e.Generation.Group == g.group && slices.ContainsFunc(e.Generation.Joined, g.is)
	})
}

func (g *guests) leaves() {
	g.t.Helper()
	g.guest.Leave()
	g.w.Await(g.t, g.name()+" left", func(e watch.Event) bool {
		return e.Generation != nil && e.Generation.Group == g.group && slices.ContainsFunc(e.Generation.Left, g.is)
	})
}

func (g *guests) name() string { return fmt.Sprintf("guest-%d", g.n) }

func (g *guests) is(m watch.MemberRef) bool { return m.ClientID == g.name() }

// check replays the group's events from its snapshot. No member joins or leaves twice, no
// generation is reported twice, and every skipped generation is counted.
func (g *guests) check() {
	g.t.Helper()
	members := map[string]bool{}
	var last *int32
	logged, polled := 0, 0
	for _, e := range g.w.All(func(watch.Event) bool { return true }) {
		switch {
		case e.Snapshot != nil:
			for _, of := range e.Snapshot.Groups {
				for _, m := range of.Members {
					if of.Group == g.group {
						members[m.ID] = true
					}
				}
			}
		case e.Group != nil && e.Group.Group == g.group:
			for _, m := range e.Group.Joined {
				members[m.ID] = true
			}
			if e.Group.To == nil {
				g.t.Errorf("the group was reported as deleted, but existed throughout: %+v", e)
			}
		case e.Generation != nil && e.Generation.Group == g.group:
			c := e.Generation
			for _, m := range c.Joined {
				if members[m.ID] {
					g.t.Errorf("%s joined twice: %+v", m.ID, c)
				}
				members[m.ID] = true
			}
			for _, m := range c.Left {
				if !members[m.ID] {
					g.t.Errorf("%s left without having joined: %+v", m.ID, c)
				}
				delete(members, m.ID)
			}
			if len(members) != c.Members {
				g.t.Errorf("the events add up to %d members, want the %d of %+v", len(members), c.Members, c)
			}
			if c.Source == watch.SourceLog {
				logged++
			} else {
				polled++
			}
			if c.To != nil {
				if last != nil && (*c.To <= *last || c.From != nil && *c.From < *last) {
					g.t.Errorf("after generation %d: got %+v, want a later generation", *last, c)
				}
				last = c.To
			}
		}
	}
	g.t.Logf("%d generations were reported from the log and %d from polls", logged, polled)
	if len(members) != 1 {
		g.t.Errorf("the events leave the members %v, want one", members)
	}
}
