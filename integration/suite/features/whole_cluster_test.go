package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/soak"
)

// TestElections runs the tests that kill brokers, one at a time on one cluster. Each broker is
// restarted before the next is killed. The last tests change the dynamic quorum.
func TestElections(t *testing.T) {
	t.Parallel() // Go resumes the last file's tests first, and this one takes longest
	runOnOwnCluster(t, []clusterTest{
		{"inspecting a topic does not create it", topicIsNotCreated},
		{"the manual shows the real output", electionsAreDocumented},
		{"a killed coordinator is replaced and members continue", coordinatorIsReplaced},
		{"terms outlive their coordinator", termsOutliveTheirCoordinator},
		{"members and their coordinator fail together", soak.CrashWithCoordinator},
		{"a preferred election restores leaders", preferredLeadersAreRestored},
		{"a preferred election is watched", preferredElectionIsWatched},
		{"the transactions topic is created on request only", transactionsTopicIsCreatedOnRequest},
		{"output is exactly once", outputIsExactlyOnce},
		{"the offsets topic is created on request only", offsetsTopicIsCreatedOnRequest},
		{"a removed voter becomes an observer", controllerObserves},
		{"a voter whose broker is fenced still votes", fencedBrokerVotes},
	})
}

// A clusterTest has a cluster to itself, and restarts the brokers that it kills.
type clusterTest struct {
	name string
	run  func(*testing.T, *cluster.Cluster)
}

// runOnOwnCluster starts a cluster, and runs the tests on it in order until one fails.
func runOnOwnCluster(t *testing.T, tests []clusterTest) {
	c := cluster.Start(t, cluster.WithDynamicQuorum(), cluster.WithProperty("auto.create.topics.enable", "true"),
		// Otherwise the controller moves leaders back every 5 minutes.
		cluster.WithProperty("auto.leader.rebalance.enable", "false"))
	for _, test := range tests {
		if !t.Run(test.name, func(t *testing.T) { test.run(t, c) }) {
			return // the cluster may be in any state
		}
	}
}

// kill kills a node, and returns a function that restarts it. Otherwise it is restarted when the
// test ends.
func kill(t *testing.T, c *cluster.Cluster, id int32) (restart func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	if err := c.Kill(ctx, id); err != nil {
		t.Fatal(err)
	}
	dead := true
	restart = func() {
		t.Helper()
		if !dead {
			return
		}
		dead = false
		ctx, cancel := context.WithTimeout(context.Background(), 2*harness.Patience)
		defer cancel()
		if err := c.Restart(ctx, id); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		if !t.Failed() {
			restart()
		}
	})
	return restart
}

// A reader is a plain kgo consumer, without groupkit.
type reader struct {
	client *kgo.Client

	mu     sync.Mutex
	values map[string]bool
}

func startReader(t *testing.T, c *cluster.Cluster, group, topic string, opts ...kgo.Opt) *reader {
	t.Helper()
	r := &reader{values: map[string]bool{}}
	r.client = harness.NewClient(t, c, append([]kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, opts...)...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			r.client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.values[string(record.Value)] = true
			})
		}
	}()
	t.Cleanup(func() { cancel(); <-done; r.leave() })
	return r
}

// leave leaves the group, with a deadline because kgo waits forever for a missing coordinator.
func (r *reader) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	_ = r.client.LeaveGroupContext(ctx) // on failure the session expires
}

// awaitMembership waits until the reader knows its member ID and has the generation of the others, and returns
// both. Brokers may report a stable group before the members have received their responses.
func (r *reader) awaitMembership(t *testing.T, others ...*reader) (id string, generation int32) {
	t.Helper()
	harness.Eventually(t, "the reader has a member ID and the current generation", func() (bool, string) {
		id, generation = r.client.GroupMetadata()
		seen := fmt.Sprint(id, generation)
		for _, other := range others {
			_, its := other.client.GroupMetadata()
			if seen = fmt.Sprint(seen, " ", its); its != generation {
				return false, seen
			}
		}
		return id != "" && generation > 0, seen
	})
	return id, generation
}

func (r *reader) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.values)
}

// distinctValues returns the number of distinct records that the readers consumed.
func distinctValues(readers ...*reader) int {
	all := map[string]bool{}
	for _, r := range readers {
		r.mu.Lock()
		for value := range r.values {
			all[value] = true
		}
		r.mu.Unlock()
	}
	return len(all)
}

// produceValues writes n records with distinct values, round-robin over all partitions.
func produceValues(t *testing.T, c *cluster.Cluster, topic, prefix string, n int) {
	t.Helper()
	client := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = kgo.StringRecord(fmt.Sprintf("%s-%d", prefix, i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
