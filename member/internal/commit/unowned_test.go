package commit

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/membership"
)

// The coordinator writes a commit as one batch of at most 1 MiB, with the group in each record.
func TestCommitStartsSplitsBySize(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t, newCluster(t))
		r.settings.Group = strings.Repeat("g", 3000)
		got := make(map[int32]int64)
		r.cluster.ControlKey(int16(kmsg.OffsetCommit), func(request kmsg.Request) (kmsg.Response, error, bool) {
			r.cluster.KeepControl()
			req := request.(*kmsg.OffsetCommitRequest)
			partitions := req.Topics[0].Partitions
			if size := len(partitions) * len(req.Group); size > 1<<20 {
				t.Errorf("got a commit whose records take over %d bytes, want at most 1 MiB", size)
			}
			for _, p := range partitions {
				got[p.Partition] = p.Offset
			}
			return req.ResponseKind(), nil, true
		})
		want := make(map[int32]int64)
		for n := range int32(600) {
			want[n] = int64(n) + 7
		}
		err := r.CommitStarts(t.Context(), membership.Identity{Member: r.member, Generation: r.generation}, "t", want)
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("got %d offsets and the error %v, want the %d given ones", len(got), err, len(want))
		}
	})
}
