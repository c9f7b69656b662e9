package features

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// sarama keeps an assignment's user data, and sends it back as its state for "sticky". The group returns to that
// protocol when the last groupkit member leaves, as in the rollback of a migration.
func TestAnnouncementDoesNotStopSaramaAfterARollback(t *testing.T) {
	t.Parallel()
	const partitions, records = 4, 20
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	us := startHooked(t, c, group, []string{topic}, withLead(withProtocols("range")))
	us.awaitLeading(t)
	other := startSarama(t, c, group, topic, "sticky", "range")
	awaitEven(t, topic, partitions, []*hooked{us}, other)
	checkStaysClassic(t, c, group, topic)

	us.close()
	awaitEven(t, topic, partitions, nil, other)
	checkHandledOnce(t, c, topic, 0, records, nil, other)
}
