package offsetslog

import (
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// readWarmUps returns the warm-ups in the user data of an assignment. The leader's list decides which
// there are, because it may have canceled some that the subscription reports.
func readWarmUps(subscription, userData []byte) (all []watch.WarmUp) {
	listed := memberbytes.ParseAssignmentNote(userData).WarmUp
	if len(listed) == 0 {
		return nil
	}
	var note memberbytes.JoinNote
	if metadata, err := memberbytes.Subscription(subscription); err == nil {
		note = memberbytes.ParseJoinNote(metadata.UserData)
	}
	reports, timeout := note.Warming, watch.Millis(time.Duration(max(note.WarmUpMillis, 0))*time.Millisecond)
	for _, fromOneOwner := range listed {
		byReport := map[int]wire.Partitions{} // -1 for those that are not reported yet
		for topic, numbers := range fromOneOwner {
			for _, n := range numbers {
				i := slices.IndexFunc(reports, func(r memberbytes.WarmUp) bool { return slices.Contains(r.Partitions[topic], n) })
				if byReport[i] == nil {
					byReport[i] = wire.Partitions{}
				}
				byReport[i].Add(topic, n)
			}
		}
		for _, i := range slices.Sorted(maps.Keys(byReport)) {
			w := watch.WarmUp{Partitions: byReport[i].Sorted(), Timeout: timeout}
			if i >= 0 {
				w.Since = wire.TimeOf(reports[i].Since)
				w.Ready = reports[i].Ready
				w.Failing = reports[i].Failing
			}
			all = append(all, w)
		}
	}
	return all
}
