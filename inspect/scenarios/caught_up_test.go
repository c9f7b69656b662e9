package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A backlog is a cluster whose topic "orders" has 10 records in partition 0, and none in partition 1.
type backlog struct {
	*kafkatest.Cluster
	t      *testing.T
	client *kgo.Client
}

func newBacklog(t *testing.T) *backlog {
	b := &backlog{t: t, Cluster: kafkatest.NewCluster(t, kfake.ClusterID("c"), kfake.SeedTopics(2, "orders", "__consumer_offsets"))}
	b.client = b.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	b.write(b.client, "orders", 0, 10)
	return b
}

func (b *backlog) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *backlog) write(client *kgo.Client, topic string, partition int32, n int) {
	for range n {
		b.must(client.ProduceSync(b.t.Context(), &kgo.Record{Topic: topic, Partition: partition}).FirstErr())
	}
}

// begin writes two records to partition 0 in a transaction, and returns a function that ends it.
func (b *backlog) begin() (end func(kgo.TransactionEndTry)) {
	producer := b.NewClient(b.t, kgo.TransactionalID("p"), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	b.must(producer.BeginTransaction())
	b.write(producer, "orders", 0, 2)
	return func(try kgo.TransactionEndTry) { b.must(producer.EndTransaction(b.t.Context(), try)) }
}

func (b *backlog) commit(topic string, offset int64, metadata memberbytes.OffsetMetadata) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: string(metadata)})
	b.must(kadm.NewClient(b.client).CommitAllOffsets(b.t.Context(), "billing", offsets))
}

func (b *backlog) deny(key kmsg.Key, err *kerr.Error) {
	b.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: "orders", Err: err, Count: -1})
}

// wait calls during after the third check.
func (b *backlog) wait(during func()) (inspect.Answer[inspect.CatchUp], error) {
	ctx, cancel := context.WithTimeout(b.t.Context(), 30*time.Second)
	defer cancel()
	checks := 0
	return inspect.New(b.NewClient(b.t)).WaitCaughtUp(ctx, "billing", func(inspect.CatchUp) {
		checks++
		if checks == 3 && during != nil {
			during()
		}
	})
}

func verdictOf(answer inspect.Answer[inspect.CatchUp], err error) string {
	isBehind := func(p inspect.PartitionCatchUp) bool { return p.CaughtUp != nil && !*p.CaughtUp }
	switch {
	case err == nil && answer.Data.CaughtUp && len(answer.Errors) == 0:
		return "caught up"
	case !errors.Is(err, context.DeadlineExceeded):
		return "fails"
	case slices.ContainsFunc(answer.Data.Partitions, isBehind):
		return "behind"
	case len(answer.Errors) > 0:
		return "unknown"
	}
	return "timed out without a reason"
}

func TestCaughtUpJudgesAnyClientsCommits(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		prepare func(*backlog) (during func())
		want    string
		text    string // in the error
	}{
		"at the end": {want: "caught up", prepare: func(b *backlog) func() {
			b.commit("orders", 10, "")
			return nil
		}},
		"one record short": {want: "behind", text: "orders[0]: the group was at offset 9 of 10", prepare: func(b *backlog) func() {
			b.commit("orders", 9, "")
			return nil
		}},
		"later records": {want: "caught up", prepare: func(b *backlog) func() {
			b.commit("orders", 5, "")
			return func() {
				b.write(b.client, "orders", 0, 10)
				b.write(b.client, "orders", 1, 10)
				b.commit("orders", 10, "")
			}
		}},
		"a partition without a commit": {want: "behind", text: "orders[1]: the group has no committed offset", prepare: func(b *backlog) func() {
			b.write(b.client, "orders", 1, 1)
			b.commit("orders", 10, "")
			return nil
		}},
		"a marker": {want: "caught up", prepare: func(b *backlog) func() {
			b.begin()(kgo.TryCommit)
			b.commit("orders", 12, "")
			return nil
		}},
		"many aborted records": {want: "caught up", prepare: func(b *backlog) func() {
			abortMegabytes(b.t, b.Cluster, 10)
			b.commit("orders", 10, "")
			return nil
		}},
		"a record after many aborted ones": {want: "behind", prepare: func(b *backlog) func() {
			abortMegabytes(b.t, b.Cluster, 10)
			b.write(b.client, "orders", 0, 1)
			b.commit("orders", 10, "")
			return nil
		}},
		"a marker without READ": {want: "unknown", prepare: func(b *backlog) func() {
			b.begin()(kgo.TryCommit)
			b.commit("orders", 12, "")
			b.deny(kmsg.Fetch, kerr.TopicAuthorizationFailed)
			return nil
		}},
		"an open transaction": {want: "behind", text: "transaction that is open since offset 10", prepare: func(b *backlog) func() {
			b.begin()
			b.commit("orders", 10, "")
			return nil
		}},
		"a transaction that aborts": {want: "caught up", prepare: func(b *backlog) func() {
			end := b.begin()
			b.commit("orders", 10, "")
			return func() { end(kgo.TryAbort) }
		}},
		"a transaction that commits": {want: "behind", prepare: func(b *backlog) func() {
			end := b.begin()
			b.commit("orders", 10, "")
			return func() { end(kgo.TryCommit) }
		}},
		"deleted records": {want: "caught up", prepare: func(b *backlog) func() {
			b.commit("orders", 5, "")
			return func() { b.must(b.DeleteRecords("orders", 0, 10)) }
		}},
		"pending retries": {want: "caught up", prepare: func(b *backlog) func() {
			b.must(b.CreateTopic("orders-billing-retry-60000", 1, nil))
			b.write(b.client, "orders-billing-retry-60000", 0, 3)
			b.commit("orders-billing-retry-60000", 0, "")
			b.commit("orders", 10, "")
			return nil
		}},
		"past the end": {want: "unknown", text: "past the log's end", prepare: func(b *backlog) func() {
			b.commit("orders", 50, "")
			return nil
		}},
		"a commit from a deleted topic": {want: "behind", text: "deleted topic", prepare: func(b *backlog) func() {
			b.commit("orders", 10, memberbytes.OffsetMetadata("m").WithTopicID(memberbytes.TopicOffset{Cluster: "c", TopicID: [16]byte{1}, Offset: 10}))
			return nil
		}},
		"no leader": {want: "unknown", text: "cannot list its offsets", prepare: func(b *backlog) func() {
			b.commit("orders", 10, "")
			b.deny(kmsg.ListOffsets, kerr.LeaderNotAvailable)
			return nil
		}},
		"an isolated leader": {want: "behind", text: "offset 10 of 20", prepare: func(b *backlog) func() {
			b.commit("orders", 10, "")
			b.Isolate(b.t, b.LeaderFor("orders", 0))
			b.write(b.client, "orders", 0, 10)
			return nil
		}},
		"no group": {want: "unknown", text: "does not exist", prepare: func(*backlog) func() { return nil }},
		"a group that appears": {want: "caught up", prepare: func(b *backlog) func() {
			return func() { b.commit("orders", 10, "") }
		}},
		"a deleted topic": {want: "fails", text: "deleted during the wait", prepare: func(b *backlog) func() {
			b.commit("orders", 5, "")
			return func() { b.must(b.DeleteTopic("orders")) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				b := newBacklog(t)
				answer, err := b.wait(c.prepare(b))
				if got := verdictOf(answer, err); got != c.want || (err != nil && !strings.Contains(err.Error(), c.text)) {
					t.Errorf("got %q with the error %v and %v, want %q and %q", got, err, answer.Errors, c.want, c.text)
				}
			})
		})
	}
}
