package transact

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

func TestAPositionCoversOnlyTheRecordsThatItWasCommittedFor(t *testing.T) {
	for name, test := range map[string]struct {
		stored position
		record kgo.Record
		want   bool
	}{
		"no commit":                 {position{Epoch: -1, Offset: -1}, kgo.Record{}, false},
		"the last record":           {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 3, Offset: 9}, true},
		"an earlier leader's":       {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 2, Offset: 5}, true},
		"the next record":           {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 3, Offset: 10}, false},
		"after an unclean election": {position{Epoch: 3, Offset: 10}, kgo.Record{LeaderEpoch: 4, Offset: 5}, false},
		"committed by a tool":       {position{Epoch: -1, Offset: 10}, kgo.Record{LeaderEpoch: 4, Offset: 5}, true},
	} {
		if got := test.stored.covers(&test.record); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
