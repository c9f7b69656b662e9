package features

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

var runScenarios = map[string]func(*testing.T, *cluster.Cluster, member.GroupProtocol){
	"partitions are handed over without redelivery":     partitionsAreHandedOver,
	"a recreated topic is consumed again":               recreatedTopicIsConsumed,
	"failed records are skipped, dead-lettered or wait": failuresFollowDecisions,
	"failed records are retried later":                  failuresAreRetried,
	"failed records are retried after a rollback":       retriesSurviveARollback,
	"a commit through the client has no effect":         clientCommitHasNoEffect,
	"a sink deduplicates by topic ID":                   sinkDeduplicatesByTopicID,
	"new topics and partitions are consumed":            newPartitionsAreConsumed,
}

// TestRun consumes a real log with both protocols. Network partitions, evictions, fencing and stuck
// handlers are covered in simulate/.
func TestRun(t *testing.T) {
	t.Parallel()
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		for name, run := range runScenarios {
			t.Run(fmt.Sprintf("%s/%s", protocol, name), func(t *testing.T) {
				if protocol == member.ConsumerProtocol && strings.HasPrefix(name, "failed records") {
					cluster.Full(t) // failure handling does not depend on the protocol
				}
				t.Parallel()
				run(t, cluster.Shared(t), protocol)
			})
		}
	}
}

// partitionsAreHandedOver adds and removes members under load. A partition is drained and committed before it is
// revoked, a closing member leaves at once, and the commits match the handled records.
func partitionsAreHandedOver(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	const partitions = 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	b := harness.NewRecordLog()
	written := startWriter(t, c, topic)
	on := func(cfg *member.Config) { cfg.GroupProtocol = protocol }
	first := harness.StartRunner(t, c, group, topic, b, on)
	awaitOwned(t, []int{6}, first)
	second := harness.StartRunner(t, c, group, topic, b, on)
	awaitOwned(t, []int{3, 3}, first, second)
	third := harness.StartRunner(t, c, group, topic, b, on)
	awaitOwned(t, []int{2, 2, 2}, first, second, third)
	id, _ := first.Client().GroupMetadata()
	first.MustClose(t)
	hasLeft(t, c, group, protocol, id)
	awaitOwned(t, []int{3, 3}, second, third)
	records := written()
	b.AwaitDistinct(t, records)
	second.MustClose(t)
	third.MustClose(t)
	if twice := b.Redelivered(); len(twice) > 0 {
		t.Errorf("got %d redelivered records, want none: %.100v", len(twice), twice)
	}
	if sum := harness.CommittedSum(t, c, group); sum != int64(records) {
		t.Errorf("got %d committed offsets, want %d", sum, records)
	}
	for _, r := range []*harness.Runner{first, second, third} {
		if r.AwaitReturn(t); r.Failed != nil {
			t.Errorf("Run returned %v, want nil", r.Failed)
		}
	}
}

// hasLeft fails the test if the coordinator still lists a closed member, whose partitions would
// then wait for its session timeout.
func hasLeft(t *testing.T, c *cluster.Cluster, group string, protocol member.GroupProtocol, id string) {
	t.Helper()
	if id == "" {
		t.Fatal("the member had no ID")
	}
	admin := kadm.NewClient(harness.NewClient(t, c))
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	var members []string
	var err error
	if protocol == member.ConsumerProtocol {
		groups, failed := admin.DescribeConsumerGroups(ctx, group)
		for _, m := range groups[group].Members {
			members = append(members, m.MemberID)
		}
		err = failed
	} else {
		groups, failed := admin.DescribeGroups(ctx, group)
		for _, m := range groups[group].Members {
			members = append(members, m.MemberID)
		}
		err = failed
	}
	if err != nil || len(members) == 0 || slices.Contains(members, id) {
		t.Errorf("member %s has left, but the coordinator lists %v; error: %v", id, members, err)
	}
}

// recreatedTopicIsConsumed deletes and recreates a topic while a member consumes it.
func recreatedTopicIsConsumed(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	b := harness.NewRecordLog()
	r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
		cfg.GroupProtocol = protocol
		cfg.Client = append(cfg.Client, kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	})
	harness.Produce(t, c, topic, 50)
	b.AwaitDistinct(t, 50)
	recreateTopic(t, c, topic, 2)
	harness.Produce(t, c, topic, 80)
	b.AwaitDistinct(t, 80) // 50 of them repeat the earlier values
	harness.Eventually(t, "the member reports the recreated topic", func() (bool, string) {
		return len(r.All(member.EventRecreated)) > 0, ""
	})
	harness.Eventually(t, "the new topic is fully committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, group)
		return sum == 80, fmt.Sprint(sum)
	})
}

// recreateTopic deletes a topic, creates it again, and waits until all brokers know the new one.
func recreateTopic(t *testing.T, c *cluster.Cluster, topic string, partitions int32) {
	t.Helper()
	admin := kadm.NewClient(harness.NewClient(t, c))
	if _, err := admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	var created kadm.CreateTopicResponse
	harness.Eventually(t, "the topic is created again", func() (bool, string) {
		var err error
		created, err = admin.CreateTopic(t.Context(), partitions, -1, nil, topic)
		return err == nil, fmt.Sprint(err)
	})
	// Brokers may keep the old topic in their metadata for a while.
	for _, id := range c.NodeIDs() {
		its := kadm.NewClient(harness.NewClient(t, c, onlyNode(c, id)...))
		harness.Eventually(t, fmt.Sprintf("broker %d knows the new topic", id), func() (bool, string) {
			topics, err := its.ListTopics(harness.Uncached(t), topic)
			return err == nil && topics[topic].ID == created.ID, fmt.Sprint(err, topics[topic].ID, created.ID)
		})
	}
	harness.WaitForTopic(t, c, topic)
}
