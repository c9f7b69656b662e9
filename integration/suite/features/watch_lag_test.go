package features

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A member reads a partition, and commits only after the watch has reported a stall.
func TestWatchReportsStallAndRecovery(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	none := kadm.Offsets{}
	none.AddOffset(topic, 0, 0, -1)
	if err := harness.CommitOffsets(t.Context(), admin, group, none); err != nil {
		t.Fatal(err)
	}
	if err := harness.NewClient(t, c).ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("left")}, &kgo.Record{Topic: topic, Value: []byte("lying")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	lazy := harness.StartReader(t, c, group, topic, kgo.ClientID("lazy"), kgo.DisableAutoCommit())
	harness.Eventually(t, "the member has read all records", func() (bool, string) { return lazy.Count() == 2, "" })

	w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{group}, StallAfter: 5 * time.Second})
	stalled := func(is bool) func(watch.Event) bool {
		return func(e watch.Event) bool { return e.Lag != nil && e.Lag.Stalled == is }
	}
	e := w.Await(t, "the partition stalls", stalled(true)).Lag
	if e.Group != group || e.Topic != topic || e.Partition != 0 || e.Committed != 0 || e.End != 2 || e.Lag != 2 || e.For.Duration() < 5*time.Second || e.Owner == nil || e.Owner.ClientID != "lazy" {
		t.Errorf("got %+v, want a stall of at least 5s with lag 2, owned by lazy", e)
	}
	if err := lazy.Client.CommitUncommittedOffsets(t.Context()); err != nil {
		t.Fatal(err)
	}
	e = w.Await(t, "the partition recovers", stalled(false)).Lag
	if e.Committed != 2 || e.Lag != 0 || e.For.Duration() < 5*time.Second || e.Owner == nil || e.Owner.ClientID != "lazy" {
		t.Errorf("got %+v, want a recovery after at least 5s with lag 0, owned by lazy", e)
	}
	if n := len(w.All(func(e watch.Event) bool { return e.Lag != nil })); n != 2 {
		t.Errorf("got %d lag events, want 2", n)
	}
}
