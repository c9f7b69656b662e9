package main

import (
	"bytes"
	"context"
	"os"
	"os/signal"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// TestMain starts what a process has for signals: commands start it with the first signal
// that they ask for, and in virtual time it must not begin.
func TestMain(m *testing.M) {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	signal.Stop(interrupts)
	os.Exit(m.Run())
}

type ran struct {
	code           int
	stdout, stderr string
}

// runIn runs the command in an environment, to which it adds what prints and, if there
// are none, the variables.
func runIn(t *testing.T, env environment, args ...string) ran {
	t.Helper()
	var stdout, stderr bytes.Buffer
	env.stdout, env.stderr = &stdout, &stderr
	if env.getenv == nil {
		env.getenv = func(string) string { return "" }
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	code := run(ctx, args, env)
	return ran{code, stdout.String(), stderr.String()}
}

// runArgs runs the command where no broker listens at any address.
func runArgs(t *testing.T, args ...string) ran {
	t.Helper()
	return runIn(t, environment{dial: new(kafkatest.Cluster).Dial}, args...)
}

// cluster is a fake one that the command is run on.
type cluster struct{ *kafkatest.Cluster }

func (c cluster) run(t *testing.T, args ...string) ran {
	t.Helper()
	return runIn(t, environment{dial: c.Dial}, append([]string{"-b", c.address()}, args...)...)
}

func (c cluster) address() string { return strings.Join(c.ListenAddrs(), ",") }

// newCluster is a fake cluster with a classic group of one member, "workers", whose
// record is in the log.
func newCluster(t *testing.T) cluster {
	t.Helper()
	fake := cluster{kafkatest.NewCluster(t, kfake.ClusterID("fake"), kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))}
	reader := consume(t, fake, "workers", kgo.InstanceID("one"), kgo.ClientID("reader"))
	member, generation := reader.GroupMetadata()
	kafkatest.WriteLog(t, fake.Cluster, inspect.OffsetsPartition("workers", 50), kafkatest.GroupRecord("workers", member, generation))
	return fake
}

// consume has a member read "orders" until the test ends, and returns when its group is
// stable.
func consume(t *testing.T, fake cluster, group string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client := fake.NewClient(t, append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"))...)
	polling, stop := context.WithCancel(context.Background())
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for polling.Err() == nil {
			client.PollFetches(polling)
		}
	}()
	t.Cleanup(func() { stop(); <-polled })
	if _, err := fake.WaitGroupStable(t.Context(), group, 1); err != nil {
		t.Fatal(err)
	}
	return client
}

// serveQuorum makes the fake answer DescribeQuorum, which it does not know.
func serveQuorum(t *testing.T, fake *kafkatest.Cluster) {
	t.Helper()
	answer := kmsg.NewPtrDescribeQuorumResponse()
	topic := kmsg.NewDescribeQuorumResponseTopic()
	topic.Topic = "__cluster_metadata"
	partition := kmsg.NewDescribeQuorumResponseTopicPartition()
	partition.LeaderID, partition.LeaderEpoch = 1, 4
	for node, end := range []int64{90, 100, -1} {
		state := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		state.ReplicaID, state.LogEndOffset = int32(node), end
		partition.CurrentVoters = append(partition.CurrentVoters, state)
	}
	state := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
	state.ReplicaID, state.LogEndOffset = 7, 99
	partition.Observers = append(partition.Observers, state)
	topic.Partitions = append(topic.Partitions, partition)
	answer.Topics = append(answer.Topics, topic)
	kafkatest.ServeQuorum(t, fake, answer)
}
