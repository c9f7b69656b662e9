package integration

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestRun has members handle the records of a real log, on both protocols. What Run does
// when members are cut off, removed, fenced or hang is simulated; see simulate/.
func TestRun(t *testing.T) {
	t.Parallel()
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		for name, see := range map[string]func(*testing.T, *cluster.Cluster, member.GroupProtocol){
			"partitions are handed over without a record twice": handedOver,
			"a topic that was created again is consumed again":  createdAgain,
			"what fails is skipped, set aside or waits":         failing,
			"what fails is tried again later":                   retrying,
			"topics and partitions that come later are handled": growing,
		} {
			t.Run(fmt.Sprintf("%s/%s", protocol, name), func(t *testing.T) {
				t.Parallel()
				see(t, cluster.Shared(t), protocol)
			})
		}
	}
}

// handedOver has members come and go while they work: a partition is drained and committed
// before it is given up, a member that closes hands over at once, and what it handled is what
// it committed.
func handedOver(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	const partitions = 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	b := newBook()
	written := startWriter(t, c, topic)
	on := func(cfg *member.Config) { cfg.GroupProtocol = protocol }
	first := startRunner(t, c, group, topic, b, on)
	own(t, []int{6}, first)
	second := startRunner(t, c, group, topic, b, on)
	own(t, []int{3, 3}, first, second)
	third := startRunner(t, c, group, topic, b, on)
	own(t, []int{2, 2, 2}, first, second, third)
	id, _ := first.Client().GroupMetadata()
	first.close(t)
	hasLeft(t, c, group, protocol, id)
	own(t, []int{3, 3}, second, third)
	records := written()
	b.complete(t, records)
	second.close(t)
	third.close(t)
	if twice := b.twice(); len(twice) > 0 {
		t.Errorf("%d records were handled twice: %.100v", len(twice), twice)
	}
	if sum := harness.CommittedSum(t, c, group); sum != int64(records) {
		t.Errorf("%d offsets are committed, %d records were handled", sum, records)
	}
	for _, r := range []*runner{first, second, third} {
		if r.ended(t); r.failed != nil {
			t.Errorf("Run returned %v", r.failed)
		}
	}
}

// hasLeft fails the test if the coordinator counts a member that has just left to the group,
// and would hand its partitions over when its session ends.
func hasLeft(t *testing.T, c *cluster.Cluster, group string, protocol member.GroupProtocol, id string) {
	t.Helper()
	if id == "" {
		t.Fatal("the member had no id")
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
		t.Errorf("member %s has left, and the coordinator shows %v: %v", id, members, err)
	}
}

// createdAgain deletes a topic under a member and
// creates it again.
func createdAgain(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	b := newBook()
	r := startRunner(t, c, group, topic, b, func(cfg *member.Config) {
		cfg.GroupProtocol = protocol
		cfg.Client = append(cfg.Client, kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	})
	harness.Produce(t, c, topic, 50)
	b.complete(t, 50)
	admin := kadm.NewClient(harness.NewClient(t, c))
	if _, err := admin.DeleteTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	var created kadm.CreateTopicResponse
	harness.Eventually(t, "the topic is created again", func() (bool, string) {
		var err error
		created, err = admin.CreateTopic(t.Context(), 2, -1, nil, topic)
		return err == nil, fmt.Sprint(err)
	})
	// Brokers may know the one before for a while.
	for _, id := range c.NodeIDs() {
		its := kadm.NewClient(harness.NewClient(t, c, onlyNode(c, id)...))
		harness.Eventually(t, fmt.Sprintf("broker %d knows the new topic", id), func() (bool, string) {
			topics, err := its.ListTopics(fresh(t), topic)
			return err == nil && topics[topic].ID == created.ID, fmt.Sprint(err, topics[topic].ID, created.ID)
		})
	}
	harness.WaitForTopic(t, c, topic)
	harness.Produce(t, c, topic, 80)
	b.complete(t, 80) // 50 of them have the values of the first
	harness.Eventually(t, "the event tells", func() (bool, string) {
		return len(r.all(member.EventRecreated)) > 0, ""
	})
	harness.Eventually(t, "all of the new topic is committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, group)
		return sum == 80, fmt.Sprint(sum)
	})
}
