package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/leadtest"
)

// TestLeadContract runs the same tests on membertest.
func TestLeadContractOnRealKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic := harness.NewTopic(t, c, 4)
	for name, test := range leadtest.Contract {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(leadtest.NewGroup(t, []kgo.Opt{kgo.SeedBrokers(c.Seeds()...)}, harness.UniqueName(t, "group"), topic))
		})
	}
}
