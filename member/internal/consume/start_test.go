package consume

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/start"
)

func TestALateStartOffsetDoesNotSkipPolledRecords(t *testing.T) {
	for _, polled := range []bool{false, true} {
		p := &partition{offsets: newOffsetTracker()}
		first := &startQuery{of: p, committed: unknownOffset}
		first.register()
		want := int64(9)
		if polled {
			want = 5
			p.offsets.position, p.offsets.unresolved = kgo.EpochOffset{Epoch: -1, Offset: want}, nil
		}
		late := &startQuery{of: p, committed: unknownOffset, repeats: first}
		late.apply(start.Result{Outcome: start.Resolved, Offset: kgo.EpochOffset{Epoch: -1, Offset: 9}, End: 9}, false)
		if p.offsets.position.Offset != want {
			t.Errorf("polled %t: the position is %d, want %d", polled, p.offsets.position.Offset, want)
		}
	}
}
