package scenarios

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestLogProgressCountsRecords(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := fakeWorkers(t)
		writeOldLog(t, fake)
		var reports []int64
		describeOne(t, fake, "workers", inspect.LogProgress(func(records int64) { reports = append(reports, records) }))
		if len(slices.Compact(slices.Clone(reports))) < 2 || !slices.IsSorted(reports) {
			t.Errorf("got reports %v, want several increasing counts", reports)
		}
	})
}
