package membertest_test

import (
	"testing"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestWaitCommittedFollowsTheSubscription(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("old", 1)
		kafka.CreateTopic("new", 1)
		kafka.Produce("old", "1")
		kafka.Produce("new", "2")
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"old"}}, new(sum).handle)
		wantCommitted := func(topic string) {
			t.Helper()
			m.WaitCommitted()
			if got := kafka.Committed("g", topic)[0]; got != 1 {
				t.Fatalf("got offset %d for topic %s, want 1", got, topic)
			}
		}
		wantCommitted("old")

		m.Client().AddConsumeTopics("new")
		wantCommitted("new")

		m.Client().PurgeTopicsFromConsuming("old")
		kafka.Produce("old", "3")
		wantCommitted("old")
	})
}
