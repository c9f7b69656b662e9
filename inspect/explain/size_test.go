package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/growthtest"
)

// Up to 200 members with 5,000 partitions restart at once; then some crash and
// one is slow.
func TestTenTimesTheMembersTakeTenTimesTheWork(t *testing.T) {
	growthtest.TenTimes(t, 5, 20, func(t *testing.T, members int, work *growthtest.Work) {
		var names []string
		for n := range members {
			names = append(names, fmt.Sprint("orders-", n))
		}
		all, some := strings.Join(names, " "), strings.Join(names[:members/5], " ")
		d := newDay(t, strings.Fields("group orders range"))
		d.partitions = int32(25 * members)
		for _, line := range []string{
			"09:00 start " + all,
			"09:01 restart " + all,
			"09:03 kill " + some,
			"09:05 start " + some,
			"09:06 slow orders-1 for 25s",
			"09:06 rebalance",
			"09:07 explain",
		} {
			d.perform(strings.Fields(line))
		}
		seen := slices.Clone(d.seen)
		work.During(func() {
			found := Replay(d.group, seen, Limits{}, Period{})
			work.Add("rebalances", found.Rebalances)
			if causes := causesOf(found); !slices.Contains(causes, SessionExpired) {
				t.Errorf("got causes %v, want SessionExpired among them", causes)
			}
		})
	})
}
