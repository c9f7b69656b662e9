package scenarios

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func count(events []member.Event, kind member.EventKind) (n int) {
	for _, e := range events {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

// A persistent error is reported once and then every five minutes. Health names it, and the member continues
// once it is gone.
func TestAPersistentFetchErrorIsReportedPeriodically(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, keys := range map[string][]kmsg.Key{
		"in fetches":              {kmsg.Fetch},
		"in fetches and metadata": {kmsg.Fetch, kmsg.Metadata},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
				time.Sleep(10 * time.Second)
				fault := kafka.Fake().Fault(kfake.Fault{Keys: keys, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
				time.Sleep(14 * time.Minute)
				failures := count(m.Events(), member.EventFetchFailed)
				if want := 3 * len(keys); failures != want { // for the partition, and for the topic
					t.Errorf("the error was reported %d times in 14 minutes, want %d", failures, want)
				}
				if tried := fault.Hits(); tried > 14*60*len(keys) { // one a second
					t.Errorf("got %d requests in 14 minutes, want at most one of each kind per second", tried)
				}
				health := m.Health()
				if health.Ready() || health.State != member.HealthStalled || !errors.Is(health.Err, kerr.TopicAuthorizationFailed) {
					t.Errorf("health is %s, want stalled with TOPIC_AUTHORIZATION_FAILED", health)
				}
				fault.Remove()
				kafka.Produce("t", "x")
				time.Sleep(6 * time.Second)
				if health := m.Health(); !health.Ready() || len(m.Handled()) != 1 {
					t.Errorf("after the error %d records were handled and health is %s, want 1 and ready", len(m.Handled()), health)
				}
				if n := count(m.Events(), member.EventRecovered); n != 1 {
					t.Errorf("the recovery was reported %d times, want once", n)
				}
			})
		})
	}
}

// The member becomes ready again even if no record arrives after the error.
func TestAFetchErrorExpiresIfItDoesNotRecur(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
		time.Sleep(10 * time.Second)
		fault := kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: 1}
		kafka.Fake().Fault(fault)
		time.Sleep(time.Second)
		if health := m.Health(); !health.Ready() {
			t.Errorf("health after one error is %s, want ready", health)
		}
		fault.Count = 5
		kafka.Fake().Fault(fault)
		time.Sleep(10 * time.Second)
		if m.Health().Ready() {
			t.Error("the member is ready while fetches fail, want unready")
		}
		time.Sleep(20 * time.Second)
		if health := m.Health(); !health.Ready() {
			t.Errorf("health 20 s after the last error is %s, want ready", health)
		}
	})
}

func TestAnOffsetOutOfRangeIsReportedWithNoResetOffset(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "1", "2")
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.ConsumeResetOffset(kgo.NoResetOffset())}}
		first := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
		first.WaitCommitted()
		if err := first.Stop(); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("t", "3", "4", "5")
		if err := kafka.Fake().DeleteRecords("t", 0, 4); err != nil {
			t.Fatal(err)
		}
		m := kafka.Start(cfg, ignore)
		time.Sleep(time.Minute)
		if health := m.Health(); health.Ready() || !errors.Is(health.Err, kerr.OffsetOutOfRange) {
			t.Errorf("health is %s, want unready with OFFSET_OUT_OF_RANGE", health)
		}
		if n := count(m.Events(), member.EventFetchFailed); n != 1 {
			t.Errorf("the error was reported %d times in a minute, want once", n)
		}
	})
}

// kgo never fetches a partition whose committed offset it could not read. The member makes it try again.
func TestAPartitionThatKgoDroppedIsFetchedAgain(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 3)
		kafka.Produce("t", "x")
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
		time.Sleep(2 * time.Second)
		described := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
		time.Sleep(time.Minute)
		if health := m.Health(); health.Ready() || !errors.Is(health.Err, kerr.TopicAuthorizationFailed) {
			t.Errorf("health is %s, want unready with TOPIC_AUTHORIZATION_FAILED", health)
		}
		described.Remove()
		time.Sleep(3 * time.Minute)
		if n := count(m.Events(), member.EventAssigned); n > 12 {
			t.Errorf("got %d rebalances while the error lasted, want at most 12", n)
		}
		fault.Remove()
		time.Sleep(70 * time.Second)
		if health := m.Health(); !health.Ready() || len(m.Handled()) != 1 {
			t.Errorf("70 s later %d records were handled and health is %s, want 1 and ready", len(m.Handled()), health)
		}
	})
}

// The error occurs during an earlier Run.
func TestAPartitionThatKgoDroppedIsFetchedByTheNextRun(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "x")
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: kafka.Client()})
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range []time.Duration{5 * time.Second, 2 * time.Minute} {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			if err := m.Run(ctx, ignore); err != nil {
				t.Error(err)
			}
			cancel()
			fault.Remove()
		}
		if at := kafka.Committed("g", "t"); at[0] != 1 {
			t.Errorf("committed %v after the second Run, want 1", at)
		}
		if err := m.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// The member's default is shorter than kgo's, and the user's option overrides it.
func TestFetchMaxWait(t *testing.T) {
	for _, test := range []struct {
		opts []kgo.Opt
		want time.Duration
	}{
		{nil, 500 * time.Millisecond},
		{[]kgo.Opt{kgo.FetchMaxWait(2 * time.Second)}, 2 * time.Second},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: append([]kgo.Opt{kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(refuse)}, test.opts...)})
			if err != nil {
				t.Fatal(err)
			}
			if got := m.Client().OptValue(kgo.FetchMaxWait); got != test.want {
				t.Errorf("with %d options got %s, want %s", len(test.opts), got, test.want)
			}
			if err := m.Close(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}
