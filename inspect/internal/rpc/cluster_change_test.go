package rpc

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/changetest"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

type (
	clusterState   = changetest.State
	clusterChanges = map[string]changetest.Change
)

// ledBy returns a cluster in which node coordinates group "g" and leads partition 1 of topic "a".
func ledBy(node int32) clusterState {
	leaders := []int32{0, node, 2}
	return clusterState{Offsets: leaders, Topics: map[string][]int32{"a": leaders}}
}

func without(node int32, s clusterState) clusterState {
	s.Down = []int32{node}
	return s
}

func resigned(s clusterState) *clusterState {
	s.Resigned = true
	return &s
}

func errorName(err error) string {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Message
	}
	return err.Error()
}

func TestClusterChangeDuringRequestsToCoordinators(t *testing.T) {
	slowtest.SkipIfShort(t)
	const before, after = "[0 1 2]", "[0 2 2]" // the brokers that responded for each group
	either := []string{after, before}
	offline := ledBy(changetest.None)
	unfenced := without(1, ledBy(1))
	unfenced.Unfenced = true
	concealed := func(s clusterState) clusterState {
		s.Concealed = true
		return s
	}
	for name, known := range map[string]map[string]int32{"known": {"f": 0, "g": 1, "h": 2}, "looked up": nil} {
		call := func(ctx context.Context, client *kgo.Client) string {
			results := New(client).Commits(ctx, changetest.Groups, known)
			var summary []any
			for _, group := range changetest.Groups {
				if result := results[group]; result.Err != nil {
					summary = append(summary, errorName(result.Err))
				} else {
					summary = append(summary, result.Value.ByName["a"][0].Offset)
				}
			}
			return fmt.Sprint(summary)
		}
		t.Run(name, func(t *testing.T) {
			changetest.Run(t, call, clusterChanges{
				"moves":             {Before: ledBy(1), After: ledBy(2), Want: either},
				"crashes":           {Before: ledBy(1), After: without(1, ledBy(2)), Want: either},
				"moves after a gap": {Before: ledBy(1), During: &offline, Lasts: time.Second, After: ledBy(2), Want: either},
				"metadata lags":     {Before: ledBy(1), During: resigned(ledBy(1)), Lasts: time.Second, After: ledBy(2), Want: either},
				"is fenced later":   {Before: ledBy(1), During: &unfenced, Lasts: 9 * time.Second, After: without(1, ledBy(2)), Want: either},
				"moves, concealed":  {Before: concealed(ledBy(1)), After: concealed(ledBy(2)), Want: either},
				"goes offline":      {Before: ledBy(1), After: offline, Want: []string{"[0 COORDINATOR_NOT_AVAILABLE 2]", before}},
			})
		})
	}
}

func TestClusterChangeDuringAwaitCoordinators(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) string {
		topic, named := New(client).AwaitCoordinators(ctx, &StateTopic{Kind: GroupKind, Absent: true}, []string{"g"})
		if p := named["g"].Problem; p != nil {
			return errorName(p.Cause)
		}
		return fmt.Sprintf("broker %d, %d partitions", *named["g"].Node, len(topic.Partitions))
	}
	changetest.Run(t, call, clusterChanges{
		"has no leader for a while": {Before: ledBy(1), During: new(ledBy(changetest.None)), Lasts: time.Second, After: ledBy(2), Want: []string{"broker 2, 3 partitions", "broker 1, 3 partitions"}},
		"stays without a leader":    {Before: ledBy(1), After: ledBy(changetest.None), Want: []string{"COORDINATOR_NOT_AVAILABLE", "broker 1, 3 partitions"}},
	})
}

func TestClusterChangeDuringFollowGroups(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) string {
		cluster := New(client)
		_, metadata, err := cluster.OffsetsTopicAndBrokers(ctx)
		if err != nil {
			return err.Error()
		}
		listing, _ := cluster.FollowGroups(ctx, metadata, nil)
		return fmt.Sprint(wire.SortedKeys(listing.Groups), listing.Problems)
	}
	changetest.Run(t, call, clusterChanges{
		"all groups move": {Before: ledBy(1), After: clusterState{Offsets: []int32{1, 2, 0}}, Want: []string{"[f g h] []"}},
	})
}

// The brokers announce the new coordinator three seconds before it has the group.
func TestClusterChangeBeforeTheGroupsAreLoaded(t *testing.T) {
	outdated := kmsg.MetadataResponseTopic{Topic: new(OffsetsTopicName)}
	metadata := &kmsg.MetadataResponse{}
	for node := range int32(3) {
		metadata.Brokers = append(metadata.Brokers, scripted.Broker(node))
		outdated.Partitions = append(outdated.Partitions, kmsg.MetadataResponseTopicPartition{Partition: node, Leader: node})
	}
	metadata.Topics = append(metadata.Topics, outdated)
	call := func(ctx context.Context, client *kgo.Client) string {
		listing, _ := New(client).AwaitFailover().FollowGroups(ctx, metadata, nil)
		return fmt.Sprint(wire.SortedKeys(listing.Groups), listing.Problems)
	}
	moveTo := func(after clusterState) changetest.Change {
		return changetest.Change{Before: ledBy(1), During: resigned(after), Lasts: 3 * time.Second, After: after, Want: []string{"[f g h] []"}}
	}
	changetest.Run(t, call, clusterChanges{"moves": moveTo(ledBy(2)), "crashes": moveTo(without(1, ledBy(2)))})
}

func TestClusterChangeDuringAwaitedFailover(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) string {
		impatient, err := kgo.NewClient(append(client.Opts(), kgo.RequestRetries(1))...)
		if err != nil {
			return err.Error()
		}
		defer impatient.Close()
		moving := PartitionID{Topic: "a", Partition: 1}
		topics := map[string]*TopicLeaders{"a": {Leaders: []int32{0, 1}}}
		cluster := New(impatient).AwaitFailover()
		ends, problems := cluster.LogEnds(ctx, topics, []PartitionID{moving})
		if ends[moving].End == 2 && LeaderIn(cluster.LeadersAfterFailover(ctx, topics), moving) != 2 {
			return "an outdated leader"
		}
		return fmt.Sprint(ends[moving], problems)
	}
	unfenced := without(1, ledBy(1))
	unfenced.Unfenced = true
	changetest.Run(t, call, clusterChanges{
		"a leader is fenced": {Before: ledBy(1), During: &unfenced, Lasts: 9 * time.Second, After: without(1, ledBy(2)), Want: []string{"{2 2 2} []", "{1 1 1} []"}},
	})
}

func TestClusterChangeDuringLogEnds(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) string {
		steady, moving := PartitionID{Topic: "a"}, PartitionID{Topic: "a", Partition: 1}
		ends, problems := New(client).LogEnds(ctx, map[string]*TopicLeaders{"a": {Leaders: []int32{0, 1}}}, []PartitionID{steady, moving})
		if len(problems) > 0 {
			return fmt.Sprint(ends[steady], " missing ", problems[0].Target)
		}
		return fmt.Sprint(ends[steady], ends[moving])
	}
	const before, after = "{0 0 0} {1 1 1}", "{0 0 0} {2 2 2}" // the brokers that returned each offset
	either := []string{after, before}
	offline := ledBy(changetest.None)
	changetest.Run(t, call, clusterChanges{
		"moves":               {Before: ledBy(1), After: ledBy(2), Want: either},
		"crashes":             {Before: ledBy(1), After: without(1, ledBy(2)), Want: either},
		"moves after a gap":   {Before: ledBy(1), During: &offline, After: ledBy(2), Want: either},
		"metadata lags":       {Before: ledBy(1), During: resigned(ledBy(1)), After: ledBy(2), Want: either},
		"the new leader lags": {Before: ledBy(1), During: resigned(ledBy(2)), After: ledBy(2), Want: either},
		"goes offline":        {Before: ledBy(1), After: offline, Want: []string{"{0 0 0} missing a-1", before}},
	})
}
