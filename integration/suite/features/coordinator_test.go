package features

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestComputedOffsetsPartitionStoresTheGroup(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic := harness.NewTopic(t, c, 1)
	suffix := harness.UniqueName(t, "")
	// Names that hash to MinInt32 cannot be made unique. On a reused cluster they already exist, in
	// the same partition.
	names := []string{"polygenelubricants", "GydZG_", "DESIGNING WORKHOUSES"}
	for _, name := range []string{"orders", "日本", "😀🦜", strings.Repeat("z", 150)} {
		for i := range 5 {
			names = append(names, fmt.Sprintf("%s%d%s", name, i, suffix))
		}
	}
	client := harness.NewClient(t, c)
	admin := kadm.NewClient(client)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	t.Cleanup(func() { _, _ = admin.DeleteGroups(context.Background(), names...) })
	for _, name := range names {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: topic, Partition: 0, At: 1, LeaderEpoch: -1})
		harness.Eventually(t, "an offset of "+name+" is committed", func() (bool, string) {
			err := admin.CommitAllOffsets(ctx, name, offsets)
			return err == nil, fmt.Sprint(err)
		})
	}
	var answer inspect.Answer[[]inspect.Coordinator]
	harness.Eventually(t, "all groups have a coordinator", func() (bool, string) {
		var err error
		answer, err = inspect.New(client).Coordinators(ctx, names...)
		return err == nil && answer.Err() == nil, fmt.Sprint(err, answer.Err())
	})
	want := map[string]int32{}
	for _, row := range answer.Data {
		want[row.Name] = *row.Partition
	}
	reader := harness.NewClient(t, c, kgo.ConsumeTopics("__consumer_offsets"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for len(want) > 0 {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			t.Fatalf("%v; groups not yet seen: %v", err, want)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			key := kmsg.NewOffsetCommitKey()
			if key.ReadFrom(r.Key) != nil || key.Version > 1 || key.Topic != topic {
				return
			}
			partition, ok := want[key.Group]
			if ok && partition != r.Partition {
				t.Errorf("group %q is stored in partition %d, want the computed %d", key.Group, r.Partition, partition)
			}
			delete(want, key.Group)
		})
	}
}

// offsetsTopicIsCreatedOnRequest looks up a coordinator in a cluster without the offsets topic.
func offsetsTopicIsCreatedOnRequest(t *testing.T, c *cluster.Cluster) {
	client := harness.NewClient(t, c)
	harness.DeleteOffsetsTopic(t, c)
	exists := func() bool {
		answer, err := inspect.New(client).Partitions(t.Context(), "__consumer_offsets")
		return err == nil && len(answer.Data) > 0
	}

	answer, err := inspect.New(client).Coordinators(t.Context(), "orders")
	if err != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeOffsetsTopicAbsent || len(answer.Data) != 1 {
		t.Fatalf("got %v, %+v; want one row and the error that the offsets topic is absent", err, answer)
	}
	if row := answer.Data[0]; row.Hash != inspect.Hash("orders") || row.Partition != nil || row.Coordinator != nil {
		t.Errorf("got %+v, want a hash but no partition or coordinator", row)
	}
	groups, err := inspect.New(client).Groups(t.Context(), "orders")
	if err != nil || len(groups.Errors) != 1 || groups.Errors[0].Code != inspect.CodeGroupNotFound {
		t.Errorf("got %v, %+v; want group not found", err, groups)
	}
	if exists() {
		t.Fatal("the offsets topic was created without CreateInternalTopics")
	}

	harness.Eventually(t, "the topic is created, and has a coordinator", func() (bool, string) {
		answer, err = inspect.New(client, inspect.CreateInternalTopics()).Coordinators(t.Context(), "orders")
		if err != nil || answer.Err() != nil {
			return false, fmt.Sprint(err, answer.Err())
		}
		row := answer.Data[0]
		return row.Partition != nil && *row.PartitionCount == 50 && row.Agrees != nil && *row.Agrees, fmt.Sprintf("%+v", row)
	})
}

// coordinatorIsReplaced kills the broker that coordinates a group.
func coordinatorIsReplaced(t *testing.T, c *cluster.Cluster) {
	const partitions, batch = 6, 300
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	in := inspect.New(harness.NewClient(t, c))
	first, second := harness.StartReader(t, c, group, topic), harness.StartReader(t, c, group, topic)
	harness.WaitStable(t, c, group, topic, 2, partitions) // or the first reads everything before the second joins
	harness.ProduceValues(t, c, topic, "before", batch)
	harness.Eventually(t, "both readers read", func() (bool, string) {
		return first.Count()+second.Count() >= batch && first.Count() > 0 && second.Count() > 0, fmt.Sprint(first.Count(), second.Count())
	})

	before := coordinatorOf(t, in, group)
	replicas := partitionOf(t, in, "__consumer_offsets", *before.Partition)
	killed := *before.Coordinator
	if *before.Leader != killed || !*before.Agrees {
		t.Fatalf("got %+v, want the partition leader as the coordinator", before)
	}
	want := harness.NextLeader(replicas, killed)
	harness.Kill(t, c, killed)

	var after inspect.Coordinator
	harness.Eventually(t, "another broker coordinates the group", func() (bool, string) {
		answer, err := in.Coordinators(t.Context(), group)
		if err != nil {
			return false, err.Error()
		}
		after = answer.Data[0]
		return after.Agrees != nil && *after.Agrees && *after.Leader != killed, fmt.Sprintf("%s %v", harness.Show(after.Leader), answer.Errors)
	})
	if *after.Leader != want || *after.Partition != *before.Partition || *after.LeaderEpoch <= *before.LeaderEpoch {
		t.Errorf("partition %d moved from broker %d in epoch %d to %d in epoch %d, want %d: replicas %v, ISR %v",
			*after.Partition, *before.Leader, *before.LeaderEpoch, *after.Leader, *after.LeaderEpoch, want, replicas.Replicas, replicas.ISR)
	}
	harness.ProduceValues(t, c, topic, "after", batch)
	harness.Eventually(t, "the members read every record", func() (bool, string) {
		n := harness.DistinctValues(first, second)
		return n == 2*batch, fmt.Sprintf("%d of %d", n, 2*batch)
	})
	harness.Eventually(t, "the new coordinator describes the group", func() (bool, string) {
		answer, err := in.Groups(t.Context(), group)
		return err == nil && answer.Err() == nil && len(answer.Data) == 1 && *answer.Data[0].Coordinator == want && len(answer.Data[0].Members) == 2,
			fmt.Sprintf("%v %+v", err, answer)
	})
}

func coordinatorOf(t *testing.T, in *inspect.Inspector, group string) inspect.Coordinator {
	t.Helper()
	var row inspect.Coordinator
	harness.Eventually(t, "the group "+group+" has a coordinator", func() (bool, string) {
		answer, err := in.Coordinators(t.Context(), group)
		if err != nil {
			return false, err.Error()
		}
		row = answer.Data[0]
		return row.Agrees != nil && *row.Agrees, fmt.Sprint(answer.Errors, answer.Warnings)
	})
	return row
}
