package harness

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
)

// A Reader is a plain kgo consumer, without groupkit.
type Reader struct {
	Client *kgo.Client

	mu     sync.Mutex
	values map[string]bool
}

// StartReader consumes a topic from its start.
func StartReader(t *testing.T, c *cluster.Cluster, group, topic string, opts ...kgo.Opt) *Reader {
	t.Helper()
	r := &Reader{values: map[string]bool{}}
	r.Client = NewClient(t, c, append([]kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, opts...)...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			r.Client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.values[string(record.Value)] = true
			})
		}
	}()
	t.Cleanup(func() { cancel(); <-done; r.Leave() })
	return r
}

// Leave leaves the group, with a deadline because kgo waits forever for a missing coordinator.
func (r *Reader) Leave() {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	_ = r.Client.LeaveGroupContext(ctx) // on failure the session expires
}

// AwaitMembership waits until the reader knows its member ID and has the generation of the others, and returns
// both. Brokers may report a stable group before the members have received their responses.
func (r *Reader) AwaitMembership(t *testing.T, others ...*Reader) (id string, generation int32) {
	t.Helper()
	Eventually(t, "the reader has a member ID and the current generation", func() (bool, string) {
		id, generation = r.Client.GroupMetadata()
		seen := fmt.Sprint(id, generation)
		for _, other := range others {
			_, its := other.Client.GroupMetadata()
			seen = fmt.Sprint(seen, " ", its)
			if its != generation {
				return false, seen
			}
		}
		return id != "" && generation > 0, seen
	})
	return id, generation
}

// Count returns the number of distinct records consumed.
func (r *Reader) Count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.values)
}

// ProduceValues writes n records with distinct values, round-robin over all partitions.
func ProduceValues(t *testing.T, c *cluster.Cluster, topic, prefix string, n int) {
	t.Helper()
	client := NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = kgo.StringRecord(fmt.Sprintf("%s-%d", prefix, i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// DistinctValues returns the number of distinct records that the readers consumed.
func DistinctValues(readers ...*Reader) int {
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
