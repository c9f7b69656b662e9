package integration

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// partitionLeaderIsReplaced kills a partition leader and restarts it.
func partitionLeaderIsReplaced(t *testing.T, c *cluster.Cluster) {
	// The replica orders differ, so that "the next broker ID" or "any replica" would fail.
	const killed = 1
	placement := [][]int32{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {3, 1, 2}}
	topic := harness.NewPlacedTopic(t, c, placement)
	// With min.insync.replicas=2, the killed replica of this topic stays eligible (ELR).
	pair := harness.NewPlacedTopic(t, c, [][]int32{{2, killed}})
	// Only the killed broker has this topic.
	alone := harness.NewPlacedTopic(t, c, [][]int32{{killed}})
	client := harness.NewClient(t, c)
	in := inspect.New(client)
	ctl := harness.BuildGroupctl(t, c)
	electAll(t, ctl)
	group := groupOn(t, c, topic, killed)

	before := harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool {
			return p.Leader == nil || *p.Leader != *p.Preferred || len(p.ISR) != 3
		})
	})
	for i, p := range before {
		if !slices.Equal(p.Replicas, placement[i]) || *p.Preferred != placement[i][0] || p.Offline || len(p.OfflineReplicas) > 0 {
			t.Fatalf("got %+v, want an online partition on %v", p, placement[i])
		}
	}
	harness.LeadersOf(t, in, pair, func(rows []inspect.Partition) bool {
		p := rows[0]
		return len(p.ISR) == 2 && !p.UnderReplicated && *p.MinISR == 2 && !*p.UnderMinISR && p.ELR != nil && len(p.ELR) == 0 && *p.Racks[0] == "rack-2"
	})
	ledBefore, err := kadm.NewClient(client).ListTopics(harness.Uncached(t), topic, pair, alone)
	if err != nil {
		t.Fatal(err)
	}
	prediction := impactOf(t, ctl, killed)
	watched := harness.StartWatch(t, c, inspect.Watched{Elections: true, Topics: []string{topic}, GroupNames: []string{group}})
	watched.Await(t, "the snapshot has the partitions", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Partitions) == len(placement) })
	watched.Await(t, "the snapshot has the group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
	restart := harness.Kill(t, c, killed)
	next := harness.NextLeader(before[0], killed)
	if e := watched.Await(t, "another broker leads", harness.LeaderChangeOf(topic, 0, &next)); e.Leader.Cause != watch.CauseBrokerGone {
		t.Errorf("got %+v, want the cause broker gone", e.Leader)
	}
	watched.Await(t, "another broker coordinates", func(e watch.Event) bool {
		return e.Coordinator != nil && e.Coordinator.Group == group && e.Coordinator.To != nil
	})
	after := harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return p.Leader == nil || *p.Leader == killed })
	})
	for i, p := range after {
		want, epoch := *before[i].Leader, *before[i].LeaderEpoch
		if want == killed {
			want = harness.NextLeader(before[i], killed)
			if *p.LeaderEpoch <= epoch {
				t.Errorf("partition %d: got epoch %d after a leader change, want more than %d", i, *p.LeaderEpoch, epoch)
			}
		}
		if *p.Leader != want || p.Offline {
			t.Errorf("partition %d with replicas %v: got leader %d, want %d", i, p.Replicas, *p.Leader, want)
		}
		if *p.Preferred != placement[i][0] || !slices.Equal(p.OfflineReplicas, []int32{killed}) {
			t.Errorf("partition %d: got %+v, want the same preferred leader and the killed replica offline", i, p)
		}
	}

	harness.LeadersOf(t, in, pair, func(rows []inspect.Partition) bool {
		p := rows[0]
		return slices.Equal(p.ISR, []int32{2}) && slices.Equal(p.ELR, []int32{killed}) && p.UnderReplicated && *p.UnderMinISR &&
			*p.Leader == 2 && p.Racks[1] == nil && *p.Racks[0] == "rack-2"
	})
	harness.AwaitBrokersDown(t, in, killed)
	ledAfter := checkFilters(t, ctl, topic, pair, alone)
	prediction.check(t, c, ledBefore, ledAfter, group, killed)

	restart()
	harness.AwaitBrokersDown(t, in)
	back := harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) != 3 })
	})
	if *back[0].Leader != *after[0].Leader {
		t.Errorf("got %+v, want the restarted broker not to lead before an election", back[0])
	}
	var partitions kadm.TopicsSet
	partitions.Add(topic, 0, 1, 2, 3)
	harness.Eventually(t, "the preferred election succeeds", func() (bool, string) {
		results, err := kadm.NewClient(client).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, partitions)
		if err != nil {
			return false, err.Error()
		}
		for partition, result := range results[topic] {
			if result.Err != nil && !errors.Is(result.Err, kerr.ElectionNotNeeded) {
				return false, fmt.Sprintf("partition %d: %v", partition, result.Err)
			}
		}
		return true, ""
	})
	harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return p.Leader == nil || *p.Leader != *p.Preferred })
	})
}

// predicted is the data of groupctl impact, with the field names that scripts rely on.
type predicted struct {
	Partitions []struct {
		Topic     string
		Partition int32
		From, To  *int32
		Reason    string
	}
	Coordinators []struct {
		Group     string
		Partition int32
		From, To  *int32
	}
	Controller struct {
		From       *int32
		Candidates []int32
		Quorum     struct{ Kept *bool }
	}
	Offline []struct {
		Topic     string
		Partition int32
		Already   bool
	}
	UnderMinISR []struct {
		Topic          string
		Partition      int32
		InSync, MinISR int
	} `json:"underMinIsr"`
}

// impactOf runs groupctl impact for a broker whose crash is unsafe, and checks that every field is present.
func impactOf(t *testing.T, g harness.Groupctl, broker int32) predicted {
	t.Helper()
	var fields map[string]any
	var p predicted
	args := []string{"impact", "--brokers-down", fmt.Sprint(broker)}
	if a := g.Run(t, 4, &fields, args...); a.Schema != "groupctl/v1/impact" || len(a.Errors) > 0 {
		t.Errorf("got %+v, want the impact schema and no errors", a)
	}
	g.Run(t, 4, &p, args...)
	if got := slices.Sorted(maps.Keys(fields)); !slices.Equal(got, []string{"controller", "coordinators", "offline", "partitions", "underMinIsr", "verdict"}) {
		t.Errorf("got the fields %v, want controller, coordinators, offline, partitions, underMinIsr and verdict", got)
	}
	for part, names := range map[string][]string{
		"partitions":   {"topic", "partition", "from", "to", "reason"},
		"coordinators": {"group", "partition", "from", "to"},
		"offline":      {"topic", "partition"},
		"underMinIsr":  {"topic", "partition"},
	} {
		rows, ok := fields[part].([]any)
		if !ok || len(rows) == 0 {
			t.Fatalf("got no %s in %v, want some", part, fields)
		}
		for _, row := range rows {
			for _, name := range names {
				if _, ok := row.(map[string]any)[name]; !ok {
					t.Errorf("missing field %s in %s: %v", name, part, row)
				}
			}
		}
	}
	for _, name := range []string{"from", "candidates", "quorum"} {
		if fields["controller"].(map[string]any)[name] == nil {
			t.Errorf("missing field %s of the controller: %v", name, fields)
		}
	}
	return p
}

// electAll previews and then runs a preferred election of all partitions with groupctl.
func electAll(t *testing.T, g harness.Groupctl) {
	t.Helper()
	var rows []inspect.Partition
	harness.Eventually(t, "all replicas are in sync", func() (bool, string) {
		_, err := g.TryJSON(t, 0, &rows, "topic", "leaders", "--under-replicated")
		return err == nil && len(rows) == 0, fmt.Sprintf("%v, %d are not", err, len(rows))
	})
	var shown, done []act.Election
	var notPreferred []inspect.Partition
	harness.Eventually(t, "the preview shows every partition without its preferred leader", func() (bool, string) {
		_, err := g.TryJSON(t, 0, &shown, "elect", "preferred")
		if err == nil {
			_, err = g.TryJSON(t, 0, &notPreferred, "topic", "leaders", "--not-preferred")
		}
		return err == nil && len(shown) == len(notPreferred), fmt.Sprintf("%v, %d and %d", err, len(shown), len(notPreferred))
	})
	g.Run(t, 0, &done, "elect", "preferred", "--execute")
	for _, row := range done {
		if row.To == nil || row.Predicted == nil || *row.To != *row.Predicted {
			t.Errorf("got %+v, want the predicted leader", row)
		}
	}
	admin := kadm.NewClient(harness.NewClient(t, g.Cluster))
	harness.Eventually(t, "every partition has its preferred leader", func() (bool, string) {
		topics, err := admin.ListTopicsWithInternal(harness.Uncached(t))
		seen, whole := fmt.Sprint(err), err == nil && len(topics) > 0
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader != p.Replicas[0] {
				seen, whole = fmt.Sprintf("%s-%d of %v is led by %d", p.Topic, p.Partition, p.Replicas, p.Leader), false
			}
		})
		if !whole { // the broker that served the preview may have had stale metadata
			_, err = g.TryJSON(t, 0, nil, "elect", "preferred", "--execute")
			seen = fmt.Sprint(seen, ", ", err)
		}
		return whole, seen
	})
	harness.Eventually(t, "no election is needed", func() (bool, string) {
		_, err := g.TryJSON(t, 0, &shown, "elect", "preferred")
		return err == nil && len(shown) == 0, fmt.Sprintf("%v, %+v", err, shown)
	})
}

// groupOn commits an offset in a group that the broker coordinates, and returns its name.
func groupOn(t *testing.T, c *cluster.Cluster, topic string, broker int32) string {
	t.Helper()
	client := harness.NewClient(t, c)
	in := inspect.New(client, inspect.CreateInternalTopics())
	var candidates []string
	prefix := harness.UniqueName(t, "group")
	for n := range 40 {
		candidates = append(candidates, fmt.Sprintf("%s-%d", prefix, n))
	}
	var found string
	harness.Eventually(t, fmt.Sprintf("broker %d coordinates a group", broker), func() (bool, string) {
		answer, err := in.Coordinators(t.Context(), candidates...)
		for _, row := range answer.Data {
			if row.Coordinator != nil && *row.Coordinator == broker {
				found = row.Name
			}
		}
		return found != "", fmt.Sprint(err, answer.Err())
	})
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 0, -1)
	if err := harness.CommitOffsets(t.Context(), kadm.NewClient(client), found, offsets); err != nil {
		t.Fatal(err)
	}
	return found
}

// check compares groupctl's prediction for some topics and a group with what kadm reports.
func (p predicted) check(t *testing.T, c *cluster.Cluster, before, after kadm.TopicDetails, group string, broker int32) {
	t.Helper()
	changes := 0
	after.EachPartition(func(now kadm.PartitionDetail) {
		was := before[now.Topic].Partitions[now.Partition].Leader
		to := was
		for _, change := range p.Partitions {
			if change.Topic == now.Topic && change.Partition == now.Partition {
				changes++
				to = -1
				if change.To != nil {
					to = *change.To
				}
				if change.From == nil || *change.From != was || change.Reason == "" {
					t.Errorf("got the prediction %+v, want a reason and the former leader %d", change, was)
				}
			}
		}
		if now.Leader != to {
			t.Errorf("%s-%d: got leader %d, want the predicted %d", now.Topic, now.Partition, now.Leader, to)
		}
	})
	if changes == 0 {
		t.Errorf("got %+v, want at least one leader change", p)
	}
	var offline, below, wantOffline, wantBelow []string
	for _, row := range p.Offline {
		if after.Has(row.Topic) {
			offline = append(offline, fmt.Sprintf("%s-%d", row.Topic, row.Partition))
		}
	}
	for _, row := range p.UnderMinISR {
		if after.Has(row.Topic) {
			below = append(below, fmt.Sprintf("%s-%d", row.Topic, row.Partition))
		}
	}
	after.EachPartition(func(now kadm.PartitionDetail) {
		id := fmt.Sprintf("%s-%d", now.Topic, now.Partition)
		if now.Leader < 0 {
			wantOffline = append(wantOffline, id)
		}
		if len(now.ISR) < 2 {
			wantBelow = append(wantBelow, id)
		}
	})
	for _, list := range [][]string{offline, below, wantOffline, wantBelow} {
		slices.Sort(list)
	}
	if !slices.Equal(offline, wantOffline) || !slices.Equal(below, wantBelow) {
		t.Errorf("got offline %v and under min ISR %v, want %v and %v", offline, below, wantOffline, wantBelow)
	}
	harness.Eventually(t, "the group has the predicted coordinator", func() (bool, string) {
		named := kadm.NewClient(harness.NewClient(t, c)).FindGroupCoordinators(t.Context(), group)[group]
		for _, change := range p.Coordinators {
			if change.Group == group && change.To != nil {
				return named.Err == nil && named.NodeID == *change.To, fmt.Sprintf("%v: %d, predicted %d", named.Err, named.NodeID, *change.To)
			}
		}
		return false, fmt.Sprintf("predicted %+v", p.Coordinators)
	})
	if p.Controller.Quorum.Kept == nil || !*p.Controller.Quorum.Kept {
		t.Errorf("got %+v, want the quorum kept with two of three voters", p.Controller)
	}
	if len(p.Controller.Candidates) == 0 || slices.Contains(p.Controller.Candidates, broker) {
		t.Errorf("broker %d is dead: got %+v, want only other candidates", broker, p.Controller)
	}
}

// checkFilters compares each filter of `topic leaders` with kadm's metadata, for topics with
// min.insync.replicas=2.
func checkFilters(t *testing.T, g harness.Groupctl, wanted ...string) kadm.TopicDetails {
	t.Helper()
	admin := kadm.NewClient(harness.NewClient(t, g.Cluster))
	var topics kadm.TopicDetails
	for flag, holds := range map[string]func(kadm.PartitionDetail) bool{
		"--not-preferred":    func(p kadm.PartitionDetail) bool { return p.Leader != p.Replicas[0] },
		"--under-replicated": func(p kadm.PartitionDetail) bool { return len(p.ISR) < len(p.Replicas) },
		"--under-min-isr":    func(p kadm.PartitionDetail) bool { return len(p.ISR) < 2 },
		"--offline":          func(p kadm.PartitionDetail) bool { return p.Leader < 0 },
	} {
		harness.Eventually(t, "groupctl topic leaders "+flag+" matches kadm", func() (bool, string) {
			var err error
			if topics, err = admin.ListTopics(harness.Uncached(t), wanted...); err != nil {
				return false, err.Error()
			}
			var want, got []string
			topics.EachPartition(func(p kadm.PartitionDetail) {
				if holds(p) {
					want = append(want, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
				}
			})
			var rows []inspect.Partition
			if _, err := g.TryJSON(t, 0, &rows, "topic", "leaders", flag); err != nil {
				return false, err.Error()
			}
			for _, p := range rows {
				if slices.Contains(wanted, p.Topic) {
					got = append(got, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
				}
			}
			slices.Sort(want)
			slices.Sort(got)
			return len(want) > 0 && slices.Equal(got, want), fmt.Sprintf("got %v, want %v", got, want)
		})
	}
	return topics
}
