package integration

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// A consumer is a runner that counts its records, and whose Run must return nil.
type consumer struct {
	*runner
	group   string
	handled capture.Counter[string] // by record value
}

// startConsumer starts a member. configure, if not nil, adjusts its config.
func startConsumer(t *testing.T, c *cluster.Cluster, group, topic string, configure func(*member.Config)) *consumer {
	t.Helper()
	k := &consumer{group: group}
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
	k.runner = startBatchHandler(t, c, group, topic, harness.UniqueName(t, "consumer"), withDefaults, count)
	t.Cleanup(func() { k.leave(t) })
	return k
}

// leave closes the member. It may be called repeatedly.
func (k *consumer) leave(t *testing.T) {
	t.Helper()
	k.close(t)
	k.awaitReturn(t)
	if k.failed != nil {
		t.Errorf("member of %s: Run returned %v, want nil", k.group, k.failed)
	}
}

func (k *consumer) id() string {
	id, _ := k.Client().GroupMetadata()
	return id
}

// distinct returns the number of distinct records that the consumers handled.
func distinct(consumers ...*consumer) int {
	seen := make(map[string]bool)
	for _, k := range consumers {
		for value := range k.handled.Counts() {
			seen[value] = true
		}
	}
	return len(seen)
}

// awaitLeading waits until the consumer leads its group.
func (k *consumer) awaitLeading(t *testing.T) {
	t.Helper()
	harness.Eventually(t, "the member leads group "+k.group, func() (bool, string) {
		return k.Leading(), fmt.Sprint(k.all(member.EventElected))
	})
}
