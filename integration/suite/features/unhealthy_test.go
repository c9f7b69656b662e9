package features

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

const consumerOffsets = "__consumer_offsets"

// TestGroupctlInAnUnhealthyCluster damages one cluster step by step, until it has no quorum.
func TestGroupctlInAnUnhealthyCluster(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithControllersPublished())
	g := harness.BuildGroupctl(t, c)
	for _, step := range []struct {
		name string
		run  func(*testing.T, harness.Groupctl)
	}{
		{"a controller's address is recognized", controllerAddressIsRecognized},
		{"a reassignment is not under-replication", reassignmentIsNotUnderReplication},
		{"groups are found in a resized offsets topic", resizedOffsetsTopicIsFollowed},
		{"a coordinator under min ISR is reported", coordinatorUnderMinISRIsReported},
		{"brokers that disagree are reported", disagreementIsReported},
		{"monitors fail without a quorum", monitorsFailWithoutAQuorum},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(t, g) }) {
			return
		}
	}
}

func hasCode(problems []inspect.Problem, code inspect.Code) bool {
	return slices.ContainsFunc(problems, func(p inspect.Problem) bool { return p.Code == code })
}

func setTopicConfig(t *testing.T, admin *kadm.Client, topic, name, value string) {
	t.Helper()
	altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	if err != nil || altered[0].Err != nil {
		t.Fatalf("set %s of %s: %v, %+v", name, topic, err, altered)
	}
}

func controllerAddressIsRecognized(t *testing.T, g harness.Groupctl) {
	a := g.Run(t, 1, nil, "cluster", "controller", "-b", g.Cluster.ListenerSeeds("CONTROLLER")[0])
	if want := "belongs to a KRaft controller"; !strings.Contains(a.Errors[0].Message, want) {
		t.Errorf("errors %v, want %q", a.Errors, want)
	}
}

func reassignmentIsNotUnderReplication(t *testing.T, g harness.Groupctl) {
	topic := harness.NewPlacedTopic(t, g.Cluster, [][]int32{{1, 2}})
	client := harness.NewClient(t, g.Cluster, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 20 {
		if err := client.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, 900_000))).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	admin := kadm.NewClient(client)
	setTopicConfig(t, admin, topic, "follower.replication.throttled.replicas", "0:3")
	throttled, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "follower.replication.throttled.rate", Value: new("1000")}}, 3)
	if err != nil || throttled[0].Err != nil {
		t.Fatal(err, throttled)
	}
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign(topic, 0, []int32{1, 3})
	if moved, err := admin.AlterPartitionAssignments(t.Context(), move); err != nil || moved.Error() != nil {
		t.Fatal(err, moved)
	}
	harness.Eventually(t, "the partition is reassigning and not under-replicated", func() (bool, string) {
		var rows []inspect.Partition
		_, err := g.TryJSON(t, 0, &rows, "topic", "leaders", topic)
		return err == nil && slices.Equal(rows[0].AddingReplicas, []int32{3}) && len(rows[0].ISR) == 2 && !rows[0].UnderReplicated, fmt.Sprintf("%v %+v", err, rows)
	})
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	out, err := g.Cluster.Tool(ctx, 1, "TopicCommand",
		"--bootstrap-server", g.Cluster.InternalSeeds()[0], "--describe", "--under-replicated-partitions", "--topic", topic)
	if err != nil || strings.Contains(out, topic) {
		t.Errorf("Kafka's tool: %v, %q; want no partition", err, out)
	}
	groupctlShow(t, g, "topic", "leaders", topic)
}

func resizedOffsetsTopicIsFollowed(t *testing.T, g harness.Groupctl) {
	client := harness.NewClient(t, g.Cluster)
	admin := kadm.NewClient(client)
	coordinatorOf(t, inspect.New(client, inspect.CreateInternalTopics()), "billing")
	if grown, err := admin.CreatePartitions(t.Context(), 11, consumerOffsets); err != nil || grown.Error() != nil {
		t.Fatal(err, grown)
	}
	leadersOfAll(t, g.Cluster, consumerOffsets, func(rows []inspect.Partition) bool { return len(rows) == 61 })
	topic := harness.NewTopic(t, g.Cluster, 1)
	member := harness.StartReader(t, g.Cluster, "billing", topic)
	id, _ := member.AwaitMembership(t)

	harness.Eventually(t, "the group is placed modulo 50, with a warning", func() (bool, string) {
		var rows []inspect.Coordinator
		a, err := g.TryJSON(t, 0, &rows, "group", "coordinator", "billing")
		return err == nil && *rows[0].Partition == inspect.OffsetsPartition("billing", 50) && *rows[0].Agrees && hasCode(a.Warnings, inspect.CodeStateTopicResized),
			fmt.Sprintf("%v %s %v", err, a.Data, a.Warnings)
	})
	harness.Eventually(t, "the leader is found in the log", func() (bool, string) {
		var rows []inspect.Group
		a, err := g.TryJSON(t, 0, &rows, "group", "describe", "billing")
		return err == nil && rows[0].Leader != nil && *rows[0].Leader == id, fmt.Sprintf("%v %v", err, a.Warnings)
	})
	groupctlShow(t, g, "offsets", "dump", "billing")
	member.Leave()
}

// coordinatorUnderMinISRIsReported restarts broker 3, which then hashes with the new count.
func coordinatorUnderMinISRIsReported(t *testing.T, g harness.Groupctl) {
	setTopicConfig(t, kadm.NewClient(harness.NewClient(t, g.Cluster)), consumerOffsets, "min.insync.replicas", "3")
	harness.Kill(t, g.Cluster, 3)
	harness.Eventually(t, "group coordinator reports too few in-sync replicas", func() (bool, string) {
		a, err := g.TryJSON(t, 5, nil, "--timeout", "15s", "group", "coordinator", "billing")
		return hasCode(a.Errors, inspect.CodeUnderMinISR), fmt.Sprint(err, a.Errors)
	})
}

func disagreementIsReported(t *testing.T, g harness.Groupctl) {
	args := []string{"group", "coordinator"}
	for i := range 20 {
		args = append(args, fmt.Sprintf("billing-%d", i))
	}
	harness.Eventually(t, "broker 3 is reported to disagree", func() (bool, string) {
		a, err := g.TryJSON(t, 0, nil, args...)
		warnings := fmt.Sprint(a.Warnings)
		return strings.Contains(warnings, "modulo 50 on brokers 1, 2, and modulo 61 on broker 3") && strings.Contains(warnings, "the brokers disagree on the coordinator"), fmt.Sprint(err, warnings)
	})
}

func monitorsFailWithoutAQuorum(t *testing.T, g harness.Groupctl) {
	for _, node := range []int32{2, 3} {
		if err := g.Cluster.Pause(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range [][]string{{"topic", "leaders", "--offline", "--under-min-isr"}, {"cluster", "brokers"}} {
		harness.Eventually(t, fmt.Sprint(command, " reports the frozen broker and the missing controller"), func() (bool, string) {
			a, err := g.TryJSON(t, 5, nil, append([]string{"--timeout", "15s", "-b", g.Cluster.Address(1)}, command...)...)
			return hasCode(a.Errors, inspect.CodeNotResponding) && hasCode(a.Errors, inspect.CodeNoController), fmt.Sprint(err, a.Errors)
		})
	}
}
