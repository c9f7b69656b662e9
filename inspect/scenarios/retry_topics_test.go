package scenarios

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// retryDelay is the delay of retryTopics.
const retryDelay = 90 * time.Second

// retryTopics follow the naming of groupkit and of Spring Kafka.
var retryTopics = []struct {
	name     string
	readable bool
}{
	{"orders-workers-retry-90000", true},
	{"orders-workers-retry-90000", false},
	{"orders-retry-90000-1", false},
	{"orders-retry-0", true},
	{"orders-retry", true},
}

// waitInRetryTopic returns a cluster with two unprocessed records in a retry topic.
func waitInRetryTopic(t *testing.T, topic string, readable bool) *kafkatest.Cluster {
	fake := newFake(t, kfake.SeedTopics(1, topic), kfake.SeedTopics(50, offsetsTopic))
	if !readable {
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
	}
	retry := memberbytes.Retry{Attempts: 2, Due: time.Now().Add(retryDelay).UnixMilli(), Time: time.Now().Add(-time.Hour).UnixMilli(), Topic: "orders", Group: "workers"}
	for range 2 {
		if err := newClient(t, fake).ProduceSync(testContext(t), &kgo.Record{Topic: topic, Headers: retry.Headers()}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	commit(t, fake, "workers", topic, 0)
	return fake
}

func TestWatchReportsNoStallWhileARecordWaitsForItsRetry(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	for _, topic := range retryTopics {
		t.Run(fmt.Sprintf("%s, readable %t", topic.name, topic.readable), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := waitInRetryTopic(t, topic.name, topic.readable)
				joinGroup(t, fake, "workers", 1, kgo.DisableAutoCommit(), kgo.ConsumeTopics(topic.name))
				w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: []string{"workers"}, StallAfter: 30 * time.Second})
				stalls := func(e watch.Event) bool { return e.Lag != nil && e.Lag.Stalled }
				time.Sleep(retryDelay)
				if w.count(stalls) > 0 {
					t.Error("got a stall before the record is due, want none")
				}
				time.Sleep(time.Minute)
				e := w.await(t, "the group stalls", stalls)
				if lasted := e.Lag.For.Duration(); lasted < 30*time.Second || lasted > time.Minute {
					t.Errorf("got a stall of %s, want 30s to 1m", lasted)
				}
				if topic.readable && (e.Lag.Age == nil || *e.Lag.Age != e.Lag.For) {
					t.Errorf("the record is late by %v, want %v", e.Lag.Age, e.Lag.For)
				}
			})
		})
	}
}

func TestTheAgeOfARecordInARetryTopicCountsFromWhenItIsDue(t *testing.T) {
	for _, topic := range retryTopics {
		t.Run(fmt.Sprintf("%s, readable %t", topic.name, topic.readable), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := waitInRetryTopic(t, topic.name, topic.readable)
				in := inspect.New(newClient(t, fake))
				for _, late := range []time.Duration{0, retryDelay / 2} {
					time.Sleep(retryDelay / 2)
					answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
					if err != nil || answer.Err() != nil {
						t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
					}
					lag := answer.Data[0].Lag
					if lag.Age == nil || lag.Age.Duration() < late-2*time.Second || lag.Age.Duration() > late+2*time.Second {
						t.Errorf("got age %v, want %v", lag.Age, late)
					}
					if due := lag.Partitions[0].DueIn; (due != nil) != (late == 0) || due != nil && (due.Duration() > retryDelay/2 || due.Duration() < retryDelay/2-2*time.Second) {
						t.Errorf("at age %v: got DueIn %v, want about %v before the record is due and nil after", late, due, retryDelay/2)
					}
					time.Sleep(retryDelay / 2)
				}
			})
		})
	}
}
