package metrics

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// While the log cannot be read, polls report a classic group's rebalances without their generation.
func TestGenerationIsSearchedAgainAfterAPolledRebalance(t *testing.T) {
	const series = `groupkit_group_generation{group="g"}`
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "__consumer_offsets"))
		fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
			resp.Groups = []kmsg.DescribeGroupsResponseGroup{{
				Group: "g", State: "Stable", ProtocolType: "consumer", Protocol: "range",
				Members: []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "a"}},
			}}
			return resp, nil, true
		})
		e := New(fake.NewClient(t), Options{})
		group := polled("g", "Stable")
		group.OffsetsPartition = new(int32(0))
		applyGroups(e, group)
		check := func(when, want string) {
			t.Helper()
			if got := valueOf(e, series); got != want {
				t.Errorf("%s: got the generation %s, want %s", when, got, want)
			}
		}
		reportPolled := func() {
			e.applyEvent(watch.Event{At: time.Now(), Generation: &watch.GenerationChange{Group: "g", Source: watch.SourcePoll}})
		}

		kafkatest.WriteLog(t, fake, 0, kafkatest.GroupRecord("g", "a", 1))
		e.readGenerations(t.Context())
		check("at the start", "1")

		kafkatest.WriteLog(t, fake, 0, kafkatest.GroupRecord("g", "a", 3))
		reportPolled()
		check("after the rebalance", "absent")
		e.readGenerations(t.Context())
		check("after the search", "3")

		reportPolled()
		fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.DropControl()
			reportPolled()
			return nil, nil, false
		})
		e.readGenerations(t.Context())
		check("after a rebalance during the search", "absent")

		e.applyEvent(watch.Event{Sight: &watch.SightChange{Part: "log", Lost: true}})
		fake.Refuse()
		e.readGenerations(t.Context())
		check("after a search in an outage", "absent")
		fake.Recover()
		e.applyEvent(watch.Event{Sight: &watch.SightChange{Part: "log"}})
		e.readGenerations(t.Context())
		check("after the outage", "3")
	})
}
