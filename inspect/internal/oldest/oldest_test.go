package oldest

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
)

func TestEstimatesReplaceOnlyDeniedAndLargeReads(t *testing.T) {
	for name, test := range map[string]struct {
		from rpc.RecordsFrom
		want []int64
	}{
		"denied":                  {rpc.RecordsFrom{At: 5, Next: 5, End: 9, Err: kerr.TopicAuthorizationFailed}, []int64{5}},
		"a large batch":           {rpc.RecordsFrom{At: 5, Next: 5, End: 9, Err: rpc.ErrBudget}, []int64{5}},
		"a marker precedes it":    {rpc.RecordsFrom{At: 5, Next: 6, End: 9, Err: rpc.ErrBudget}, []int64{6}},
		"among aborted records":   {rpc.RecordsFrom{At: 5, Next: 7, End: 9, Err: rpc.ErrBudget}, nil},
		"a single offset is left": {rpc.RecordsFrom{At: 8, Next: 8, End: 9, Err: rpc.ErrBudget}, nil},
		"a timeout":               {rpc.RecordsFrom{At: 5, Next: 5, End: 9, Err: context.DeadlineExceeded}, nil},
	} {
		unread := []rpc.RecordsFrom{test.from}
		if got := (Search{ByTime: true}).toEstimate(unread)[test.from.PartitionID]; !slices.Equal(got, test.want) {
			t.Errorf("%s: got the offsets %v, want %v", name, got, test.want)
		}
		if got := (Search{}).toEstimate(unread); len(got) > 0 {
			t.Errorf("%s, without ByTime: got the offsets %v, want none", name, got)
		}
	}
}
