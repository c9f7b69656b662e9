package metrics

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A lag poll can take many seconds, so Watch may report a group before the poll's "not found" arrives.
func TestNotFoundResetsCountersOnlyIfThePollBeganAfterTheLastChange(t *testing.T) {
	const joins = `groupkit_group_members_joined_total{group="g"}`
	joined := []watch.MemberRef{{ID: "a"}}
	notFound := inspect.Answer[[]inspect.Group]{Errors: []inspect.Problem{{Code: inspect.CodeGroupNotFound, Target: "g"}}}
	for name, change := range map[string]watch.Event{
		"creation":  {Group: &watch.GroupChange{Group: "g", To: new("Stable"), Joined: joined}},
		"rebalance": {Generation: &watch.GenerationChange{Group: "g", Joined: joined}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				e := New(nil, Options{Groups: []string{"g"}})
				began := time.Now()
				time.Sleep(time.Second)
				e.applyEvent(change)
				time.Sleep(time.Second)

				e.applyPoll(began, notFound)
				if got := valueOf(e, joins); got != "1" {
					t.Errorf("after a poll that began before the change: got %s joins, want 1", got)
				}
				e.applyPoll(time.Now(), notFound)
				if got := valueOf(e, joins); got != "0" {
					t.Errorf("after a poll that began after the change: got %s joins, want 0", got)
				}
			})
		})
	}
}
