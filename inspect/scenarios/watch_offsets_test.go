package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// An unauthorized topic's failure is cleared once no group uses the topic.
func TestWatchForgetsTheHiddenTopicOfAGroupThatIsDeleted(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const group, hidden = "workers", "secret"
		fake := newFake(t, kfake.SeedTopics(1, hidden), kfake.SeedTopics(50, offsetsTopic))
		commit(t, fake, group, hidden, 0)
		if err := fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition(group, 50), fake.CoordinatorFor(group)); err != nil {
			t.Fatal(err)
		}
		fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			r := req.(*kmsg.MetadataRequest)
			if len(r.Topics) != 1 || r.Topics[0].Topic == nil || *r.Topics[0].Topic != hidden {
				return nil, nil, false
			}
			resp := r.ResponseKind().(*kmsg.MetadataResponse)
			resp.Brokers = brokersOf(fake)
			topic := kmsg.NewMetadataResponseTopic()
			topic.Topic, topic.ErrorCode = r.Topics[0].Topic, kerr.TopicAuthorizationFailed.Code
			resp.Topics = append(resp.Topics, topic)
			return resp, nil, true
		})
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Groups: true})
		awaitSight := func(lost bool) {
			t.Helper()
			is := func(e watch.Event) bool {
				return e.Sight != nil && e.Sight.Part == "topic "+hidden && e.Sight.Lost == lost
			}
			// Offsets are polled every ten seconds.
			for deadline := time.Now().Add(90 * time.Second); w.count(is) == 0; time.Sleep(20 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("timed out waiting for a Sight event for the topic with Lost %v", lost)
				}
			}
		}
		awaitSight(true)
		req := kmsg.NewPtrDeleteGroupsRequest()
		req.Groups = []string{group}
		resp, err := req.RequestWith(t.Context(), newClient(t, fake))
		if err != nil || len(resp.Groups) != 1 || resp.Groups[0].ErrorCode != 0 {
			t.Fatalf("got error %v, response %+v; want the group deleted", err, resp)
		}
		awaitSight(false)
	})
}

func TestWatchReportsRecordAgeOfAStall(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fill(t, fake, "orders", 0, 1)
		time.Sleep(time.Hour)
		written := time.Now()
		fill(t, fake, "orders", 0, 2)
		commit(t, fake, "workers", "orders", 1)
		joinGroup(t, fake, "workers", 1, kgo.DisableAutoCommit())
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}, StallAfter: 30 * time.Second})
		time.Sleep(2 * time.Minute)
		e := w.await(t, "the group stalls", func(e watch.Event) bool { return e.Lag != nil && e.Lag.Stalled })
		want := e.At.Sub(written)
		if e.Lag.Age == nil || e.Lag.Age.Duration() < want-time.Second || e.Lag.Age.Duration() > want+time.Second {
			t.Errorf("the age is %v, want %v", e.Lag.Age, want)
		}
		if week := 7 * 24 * time.Hour; e.Lag.LostIn == nil || e.Lag.LostIn.Duration() > week-want+time.Second || e.Lag.LostIn.Duration() < week-want-time.Second {
			t.Errorf("the record is lost in %v, want %v", e.Lag.LostIn, week-want)
		}
	})
}
