package harness

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// A Consumer is a runner that counts its records, and whose Run must return nil.
type Consumer struct {
	*Runner
	group   string
	handled capture.Counter[string] // by record value
}

// StartConsumer starts a member. configure, if not nil, adjusts its config.
func StartConsumer(t *testing.T, c *cluster.Cluster, group, topic string, configure func(*member.Config)) *Consumer {
	t.Helper()
	k := &Consumer{group: group}
	withDefaults := func(cfg *member.Config) {
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{}}}
		cfg.CommitInterval = 0 // the library's default
		cfg.Client = append(cfg.Client, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if configure != nil {
			configure(cfg)
		}
	}
	count := func(_ context.Context, records []*kgo.Record) error {
		for _, r := range records {
			k.handled.Add(string(r.Value))
		}
		return nil
	}
	k.Runner = StartBatchHandler(t, c, group, topic, UniqueName(t, "consumer"), withDefaults, count)
	t.Cleanup(func() { k.Leave(t) })
	return k
}

// Leave closes the member. It may be called repeatedly.
func (k *Consumer) Leave(t *testing.T) {
	t.Helper()
	k.MustClose(t)
	k.AwaitReturn(t)
	if k.Failed != nil {
		t.Errorf("member of %s: Run returned %v, want nil", k.group, k.Failed)
	}
}

// ID returns the current member ID.
func (k *Consumer) ID() string {
	id, _ := k.Client().GroupMetadata()
	return id
}

// Distinct returns the number of distinct records that the consumers handled.
func Distinct(consumers ...*Consumer) int {
	seen := make(map[string]bool)
	for _, k := range consumers {
		for value := range k.handled.Counts() {
			seen[value] = true
		}
	}
	return len(seen)
}

// AwaitLeading waits until the consumer leads its group.
func (k *Consumer) AwaitLeading(t *testing.T) {
	t.Helper()
	Eventually(t, "the member leads group "+k.group, func() (bool, string) {
		return k.Leading(), fmt.Sprint(k.All(member.EventElected))
	})
}
