package membertest_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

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

func TestDeletingOneOfTwoTopicsLetsTimePass(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const mostFetches = 1000
		var fetches atomic.Int32
		kafka.Fake().ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			if fetches.Add(1) > mostFetches { // fail instead of hanging
				kafka.Fake().SleepControl(func() { time.Sleep(time.Second) })
			}
			return nil, nil, false
		})
		for _, topic := range []string{"kept", "deleted"} {
			kafka.CreateTopic(topic, 1)
			kafka.Produce(topic, "1")
		}
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"kept", "deleted"}}, new(sum).handle)
		m.WaitCommitted()
		if err := kafka.Fake().DeleteTopic("deleted"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		kafka.Produce("kept", "2")
		time.Sleep(5 * time.Second)
		if handled := len(m.Handled()); fetches.Load() > mostFetches || handled != 3 {
			t.Errorf("got %d fetches and %d handled records, want at most %d and 3", fetches.Load(), handled, mostFetches)
		}
	})
}
