package scenarios

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

const firstRetryTopic = "t-g-retry-10000"

func clientOf(t *testing.T, kafka *membertest.Kafka, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(kafka.Client(), opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// delayFetches gives fetches a latency. kfake responds at once while one of a fetch's topics is deleted,
// which would stop the virtual clock.
func delayFetches(kafka *membertest.Kafka) {
	kafka.Fake().ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		kafka.Fake().SleepControl(func() { time.Sleep(100 * time.Millisecond) })
		return nil, nil, false
	})
}

// stamping is a hook that adds a header to produced records, and counts its other calls.
type stamping struct {
	mu    sync.Mutex
	calls map[string]int
}

func (s *stamping) count(call string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls[call]++
}

func (s *stamping) OnNewClient(*kgo.Client)                       { s.count("opened") }
func (s *stamping) OnClientClosed(*kgo.Client)                    { s.count("closed") }
func (s *stamping) OnProduceRecordUnbuffered(*kgo.Record, error)  { s.count("unbuffered") }
func (s *stamping) OnProduceRecordPartitioned(*kgo.Record, int32) { s.count("partitioned") }
func (s *stamping) OnProduceRecordBuffered(r *kgo.Record) {
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: "stamp"})
}

// Kafka limits a record's compressed size, but the client its uncompressed size.
func TestDeadLettersOfAnySizePassTheProduceHooks(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		large := &kgo.Record{Topic: "t", Value: bytes.Repeat([]byte("x"), 2<<20)}
		if err := clientOf(t, kafka, kgo.ProducerBatchMaxBytes(4<<20)).ProduceSync(t.Context(), large).FirstErr(); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("t", "x")
		var failures []member.Failure
		cfg, hook := poisoned(&failures), &stamping{calls: map[string]int{}}
		cfg.Client = []kgo.Opt{kgo.WithHooks(hook)}
		m := kafka.Start(cfg, rejectX)
		m.WaitCommitted()
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		dead := kafka.Records("dead")
		if len(dead) != 2 || !bytes.Equal(dead[0].Value, large.Value) || len(failures) != 2 {
			t.Errorf("%d records were dead-lettered after %d calls of OnFailure, want the large one and the small one after 2", len(dead), len(failures))
		}
		for _, r := range dead {
			if last := r.Headers[len(r.Headers)-2:]; last[0].Key == "stamp" || last[1].Key != "stamp" {
				t.Errorf("the headers of dead-letter record %d end with %v, want one stamp", r.Offset, last)
			}
		}
		if want := map[string]int{"opened": 1, "closed": 1, "partitioned": 2, "unbuffered": 2}; !maps.Equal(hook.calls, want) {
			t.Errorf("hook calls: got %v, want %v", hook.calls, want)
		}
	})
}

func TestADeletedRetryTopicIsCreatedAndConsumedAgain(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		var failures []member.Failure
		m := kafka.Start(postponing(&failures), rejectX)
		kafka.Produce("t", "x before")
		time.Sleep(130 * time.Second)
		delayFetches(kafka)
		if _, err := kadm.NewClient(clientOf(t, kafka)).DeleteTopic(t.Context(), firstRetryTopic); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("t", "x after")
		time.Sleep(8 * time.Second)
		expectValues(t, "the new topic", kafka.Records(firstRetryTopic), "x after")
		time.Sleep(5 * time.Minute)
		if dead := values(kafka.Records("dead")); !slices.Contains(dead, "x after") {
			t.Errorf("dead-lettered %q, want the second record among them", dead)
		}
		for _, e := range m.Events() {
			if errors.Is(e.Err, member.ErrDeadLetter) || errors.Is(e.Err, member.ErrRetryTopic) {
				t.Errorf("got event %v, want no failed write", e.Err)
			}
		}
	})
}

func TestADeletedRetryTopicThatCannotBeCreatedDoesNotBlockThePartition(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		var failures []member.Failure
		m := kafka.Start(postponing(&failures), rejectX)
		kafka.Produce("t", "x")
		time.Sleep(130 * time.Second)
		delayFetches(kafka)
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		if _, err := kadm.NewClient(clientOf(t, kafka)).DeleteTopic(t.Context(), firstRetryTopic); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("t", slices.Repeat([]string{"x"}, 20)...)
		time.Sleep(10 * time.Second)
		if n := len(kafka.Records("dead")); n != 21 {
			t.Errorf("got %d dead-letter records, want all 21 failed records", n)
		}
		if n := count(m.Events(), member.EventRetryTopic); n != 1 {
			t.Errorf("got %d EventRetryTopic, want 1", n)
		}
	})
}
