package act_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestResetToATimeInACompactedLog(t *testing.T) {
	for name, c := range map[string]struct {
		minute  time.Duration
		denied  bool
		want    int64
		warning string
	}{
		"the log is read":         {minute: 4, want: 4},
		"after all records":       {minute: 20, want: 10},
		"without READ":            {minute: 4, denied: true, want: 0, warning: `READ on the topic "orders"`},
		"the causes are named":    {minute: 4, denied: true, want: 0, warning: "after compaction, or if records with later timestamps were deleted"},
		"without READ, after all": {minute: 20, denied: true, want: 10},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake, client, from := newFilledGroup(t)
				kafkatest.EmptySegment(fake, from.Add(30*time.Minute))
				if c.denied {
					fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: -1})
				}
				plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ToTime(from.Add(c.minute*time.Minute)), inOrders(0))
				if err != nil || len(plan.Errors) > 0 {
					t.Fatal(err, plan.Errors)
				}
				if got := plan.Data.Partitions[0].To.Offset; got != c.want {
					t.Errorf("got the offset %d, want %d", got, c.want)
				}
				if warns(plan, act.CodeOutOfRange) != (c.warning != "") || !strings.Contains(fmt.Sprint(plan.Warnings), c.warning) {
					t.Errorf("got the warnings %v, want %q", plan.Warnings, c.warning)
				}
			})
		})
	}
}
