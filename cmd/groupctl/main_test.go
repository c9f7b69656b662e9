// The tests in this directory run whole command lines. Unit tests are next to the code under internal.

package main

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/signal"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// TestMain starts the runtime's signal goroutine, which must not be started inside a synctest bubble.
func TestMain(m *testing.M) {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	signal.Stop(interrupts)
	os.Exit(m.Run())
}

const (
	passwordVariable = "GROUPCTL_PASSWORD"
	profilesVariable = "GROUPCTL_PROFILES"
)

func commandTree() *cobra.Command { return root.NewCommand(session.New(session.Environment{})) }

// runIn runs a command line and captures its output. A nil env.Getenv means an empty environment.
func runIn(t *testing.T, env session.Environment, args ...string) outcome {
	t.Helper()
	var stdout bytes.Buffer
	var stderr capture.Log // the client's goroutines write warnings too
	env.Stdout, env.Stderr = &stdout, &stderr
	env.Getenv = withoutDefaultProfiles(env.Getenv)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	code := root.Run(ctx, args, env)
	return outcome{t, args, code, stdout.String(), stderr.String()}
}

// withoutDefaultProfiles selects an empty profiles file unless getenv names one, because the default file is the
// developer's.
func withoutDefaultProfiles(getenv func(string) string) func(string) string {
	defaults := map[string]string{profilesVariable: os.DevNull}
	return func(name string) string {
		if getenv == nil {
			return defaults[name]
		}
		return cmp.Or(getenv(name), defaults[name])
	}
}

// runArgs runs a command line on a virtual network without brokers.
func runArgs(t *testing.T, args ...string) outcome {
	t.Helper()
	return runIn(t, session.Environment{Dial: new(kafkatest.Cluster).Dial}, args...)
}

// cluster is a fake cluster to run commands against.
type cluster struct{ *kafkatest.Cluster }

func (c cluster) run(t *testing.T, args ...string) outcome {
	t.Helper()
	return runIn(t, session.Environment{Dial: c.Dial}, append([]string{"-b", c.address()}, args...)...)
}

func (c cluster) address() string { return strings.Join(c.ListenAddrs(), ",") }

// newCluster returns a cluster with the classic group "workers", which has one member and a record in
// __consumer_offsets.
func newCluster(t *testing.T) cluster {
	t.Helper()
	fake := cluster{kafkatest.NewCluster(t, kfake.ClusterID("fake"), kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))}
	reader := consume(t, fake, "workers", kgo.InstanceID("one"), kgo.ClientID("reader"))
	member, generation := reader.GroupMetadata()
	kafkatest.WriteLog(t, fake.Cluster, inspect.OffsetsPartition("workers", 50), kafkatest.GroupRecord("workers", member, generation))
	return fake
}

// consume starts a member that consumes "orders" until the test ends, and waits until its group is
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

// serveQuorum adds DescribeQuorum, which kfake does not implement.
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
