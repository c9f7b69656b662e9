package features

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// failuresAreRetried fails every tenth record twice. Those records wait in retry topics that the member
// creates.
func failuresAreRetried(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	const records = 100
	delays := []time.Duration{time.Second, 1500 * time.Millisecond}
	topic, group := harness.NewTopic(t, c, 3), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	names := []string{topic + "-later-1000", topic + "-later-1500"}
	t.Cleanup(func() { _, _ = admin.DeleteTopics(context.Background(), names...) })
	var mu sync.Mutex
	failed := make(map[string][]time.Time)
	b := harness.NewRecordLog()
	b.Before = func(_ context.Context, r *kgo.Record) error {
		mu.Lock()
		defer mu.Unlock()
		value, now := string(r.Value), time.Now()
		times := failed[value]
		if n := len(times); n > 0 && now.Sub(times[n-1]) < delays[n-1] {
			t.Errorf("%s was retried %s after failure %d, want at least %s", value, now.Sub(times[n-1]), n, delays[n-1])
		}
		if value[len(value)-1] != '7' || len(times) == len(delays) {
			return nil
		}
		failed[value] = append(times, now)
		return errors.New("not now")
	}
	r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
		cfg.GroupProtocol, cfg.RetryDelays, cfg.RetrySuffix = protocol, delays, "-later"
	})
	awaitOwned(t, []int{9}, r)
	harness.Produce(t, c, topic, records)
	b.AwaitDistinct(t, records)
	if twice := b.Redelivered(); len(twice) > 0 || len(failed) != records/10 {
		t.Errorf("got %d failed records and the redeliveries %v, want 10 and none", len(failed), twice)
	}
	created, err := admin.ListTopics(t.Context(), append(names, topic)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if got, want := created[name], created[topic]; len(got.Partitions) != 3 || got.Partitions.NumReplicas() != want.Partitions.NumReplicas() {
			t.Errorf("%s has %d partitions with %d replicas, want 3 with %d like its source topic", name, len(got.Partitions), got.Partitions.NumReplicas(), want.Partitions.NumReplicas())
		}
	}
	harness.Eventually(t, "everything is committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, group)
		return sum == records+2*records/10, fmt.Sprint(sum)
	})
	r.MustClose(t)
}
