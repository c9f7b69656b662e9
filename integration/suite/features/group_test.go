package features

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestMembersOfOneGroupShareTheRecordsAndEveryGroupReadsThemAll(t *testing.T) {
	t.Parallel()
	const records = 600
	c := cluster.Shared(t)
	topic, one, other := harness.NewTopic(t, c, 6), harness.UniqueName(t, "group"), harness.UniqueName(t, "group")
	a, b := harness.StartConsumer(t, c, one, topic, nil), harness.StartConsumer(t, c, one, topic, nil)
	x := harness.StartConsumer(t, c, other, topic, nil)
	harness.WaitStable(t, c, one, topic, 2, 6)
	harness.WaitStable(t, c, other, topic, 1, 6)
	harness.Produce(t, c, topic, records)

	harness.Eventually(t, "both groups handled every record", func() (bool, string) {
		shared, alone := harness.Distinct(a, b), harness.Distinct(x)
		return shared == records && alone == records, fmt.Sprintf("%d and %d of %d", shared, alone, records)
	})
	if n := harness.Distinct(a) + harness.Distinct(b); n != records {
		t.Errorf("the two members handled %d records together, want %d", n, records)
	}
	if harness.Distinct(a) == 0 || harness.Distinct(b) == 0 {
		t.Errorf("the members handled %d and %d records, want some each", harness.Distinct(a), harness.Distinct(b))
	}
}
