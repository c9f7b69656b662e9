package member_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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

func createWithConfigs(t *testing.T, kafka *membertest.Kafka, topic string, configs map[string]string) {
	t.Helper()
	if err := kafka.Fake().CreateTopic(topic, 1, configs); err != nil {
		t.Fatal(err)
	}
}

// delayFetches gives fetches a latency. kfake responds at once while one of a fetch's topics is deleted,
// which would stop the virtual clock.
func delayFetches(kafka *membertest.Kafka) {
	kafka.Fake().ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		kafka.Fake().SleepControl(func() { time.Sleep(100 * time.Millisecond) })
		return nil, nil, false
	})
}

func expectCounts(t *testing.T, kafka *membertest.Kafka, want map[string]int) {
	t.Helper()
	for topic, n := range want {
		if got := len(kafka.Records(topic)); got != n {
			t.Errorf("topic %s has %d records, want %d", topic, got, n)
		}
	}
}

func TestFailedRecordsIgnoreProducerOptionsForOutput(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"default topic":   {kgo.DefaultProduceTopic("results"), kgo.DefaultProduceTopicAlways()},
		"manual flushing": {kgo.ManualFlushing()},
		"no acks":         {kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5)},
		"leader ack":      {kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()},
		"small buffer":    {kgo.MaxBufferedBytes(10), kgo.ProducerLinger(time.Minute)},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range []string{"t", "dead", "results"} {
					kafka.CreateTopic(topic, 1)
				}
				kafka.Produce("t", "x1", "x2")
				kafka.Fake().ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
					if acks := req.(*kmsg.ProduceRequest).Acks; acks != -1 {
						t.Errorf("a produce request has acks=%d, want -1", acks)
					}
					return nil, nil, false
				})
				var failures []member.Failure
				cfg := postponing(&failures)
				cfg.Client = opts
				kafka.Start(cfg, rejectX)
				time.Sleep(90 * time.Second)
				expectCounts(t, kafka, map[string]int{firstRetryTopic: 2, "dead": 2, "results": 0})
			})
		})
	}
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
		for _, r := range kafka.Records("dead") {
			if last := r.Headers[len(r.Headers)-2:]; last[0].Key == "stamp" || last[1].Key != "stamp" {
				t.Errorf("the headers of dead-letter record %d end with %v, want one stamp", r.Offset, last)
			}
		}
		if want := map[string]int{"opened": 1, "closed": 1, "partitioned": 2, "unbuffered": 2}; !maps.Equal(hook.calls, want) {
			t.Errorf("hook calls: got %v, want %v", hook.calls, want)
		}
	})
}

func TestFailedRecordsReachARecreatedTopic(t *testing.T) {
	for name, c := range map[string]struct {
		topic    string
		recreate bool
	}{
		"dead-letter topic":             {"dead", true},
		"retry topic":                   {firstRetryTopic, true},
		"retry topic that is only gone": {firstRetryTopic, false},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.CreateTopic("dead", 1)
				var failures []member.Failure
				cfg := postponing(&failures)
				if c.topic == "dead" {
					cfg.RetryDelays, cfg.Attempts = nil, 1
				}
				m := kafka.Start(cfg, rejectX)
				kafka.Produce("t", "x before")
				time.Sleep(130 * time.Second)
				delayFetches(kafka)
				if _, err := kadm.NewClient(clientOf(t, kafka)).DeleteTopic(t.Context(), c.topic); err != nil {
					t.Fatal(err)
				}
				if c.recreate {
					kafka.CreateTopic(c.topic, 2)
				}
				kafka.Produce("t", "x after")
				time.Sleep(8 * time.Second)
				expectValues(t, "the new topic", kafka.Records(c.topic), "x after")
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
		})
	}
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
		expectCounts(t, kafka, map[string]int{"dead": 21})
		if n := count(m.Events(), member.EventRetryTopic); n != 1 {
			t.Errorf("got %d EventRetryTopic, want 1", n)
		}
	})
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// randomText returns text of four letters, which snappy compresses far worse than gzip and zstd do.
func randomText(n int) string {
	text := randomBytes(n)
	for i := range text {
		text[i] = 'a' + text[i]%4
	}
	return string(text)
}

// zstd is left to the integration tests: kgo's decoder crashes if it is finalized outside its synctest bubble.
func TestARecordThatItsSourceAcceptedIsRetriedAndDeadLettered(t *testing.T) {
	const limit = 20_000
	for name, c := range map[string]struct {
		value   string
		codec   kgo.CompressionCodec
		headers int // of the dead-letter record
	}{
		"only with gzip":         {randomText(50_000), kgo.GzipCompression(), 7},
		"without the error text": {string(randomBytes(limit - 500)), kgo.NoCompression(), 7},
		"without headers":        {string(randomBytes(limit - 80)), kgo.NoCompression(), 0},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range []string{"t", "dead"} {
					createWithConfigs(t, kafka, topic, map[string]string{"max.message.bytes": fmt.Sprint(limit)})
				}
				producer := clientOf(t, kafka, kgo.ProducerBatchCompression(c.codec), kgo.DefaultProduceTopic("t"))
				if err := producer.ProduceSync(t.Context(), kgo.StringRecord(c.value)).FirstErr(); err != nil {
					t.Fatal(err)
				}
				var failures []member.Failure
				cfg := postponing(&failures)
				cfg.RetryDelays = cfg.RetryDelays[:1]
				kafka.Start(cfg, failWith(fmt.Errorf("%x", randomBytes(limit + 500)[limit:])))
				time.Sleep(time.Minute)
				expectCounts(t, kafka, map[string]int{firstRetryTopic: 1, "dead": 1})
				for _, r := range kafka.Records("dead") {
					if string(r.Value) != c.value || len(r.Headers) != c.headers {
						t.Errorf("the dead-letter record has %d bytes and %d headers, want the original %d and %d", len(r.Value), len(r.Headers), len(c.value), c.headers)
					}
				}
			})
		})
	}
}

func failWith(err error) member.Handler {
	return func(context.Context, []*kgo.Record) error { return err }
}

func TestRetryTopicsAreAsDurableAsTheirSource(t *testing.T) {
	const day = 24 * 60 * 60 * 1000
	source := map[string]string{"min.insync.replicas": "2", "max.message.bytes": "5000000", "cleanup.policy": "compact", "retention.ms": fmt.Sprint(30 * day)}
	for name, c := range map[string]struct {
		source, want map[string]string
		fault        *kfake.Fault
		warns        bool
	}{
		"overrides":      {source: source, want: map[string]string{"min.insync.replicas": "2", "max.message.bytes": "5004096", "cleanup.policy": "delete", "retention.ms": fmt.Sprint(30*day + 10_000)}},
		"short":          {source: map[string]string{"retention.ms": "1000"}, want: map[string]string{"retention.ms": fmt.Sprint(7*day + 10_000)}},
		"unlimited":      {source: map[string]string{"retention.ms": "-1"}, want: map[string]string{"retention.ms": "-1"}},
		"capped size":    {source: source, want: map[string]string{"min.insync.replicas": "2", "max.message.bytes": "5000000"}, fault: &kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.PolicyViolation, Count: 1}},
		"not authorized": {source: source, want: map[string]string{"min.insync.replicas": "1"}, fault: &kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: 1}, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				createWithConfigs(t, kafka, "t", c.source)
				if c.fault != nil {
					kafka.Fake().Fault(*c.fault)
				}
				var log strings.Builder
				cfg := member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{10 * time.Second}}
				cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
				m := kafka.Start(cfg, rejectX)
				time.Sleep(10 * time.Second)
				if err := m.Stop(); err != nil {
					t.Error(err)
				}
				if warns := strings.Contains(log.String(), "DESCRIBE_CONFIGS"); warns != c.warns {
					t.Errorf("warning about DESCRIBE_CONFIGS: got %t, want %t", warns, c.warns)
				}
				described, err := kadm.NewClient(clientOf(t, kafka)).DescribeTopicConfigs(t.Context(), firstRetryTopic)
				if err != nil {
					t.Fatal(err)
				}
				got := map[string]string{}
				for _, config := range described[0].Configs {
					if _, wanted := c.want[config.Key]; wanted {
						got[config.Key] = config.MaybeValue()
					}
				}
				if !maps.Equal(got, c.want) {
					t.Errorf("configs of the retry topic: got %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestRetriesWorkAsSoonAsTheSourceTopicExists(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("dead", 1)
		var failures []member.Failure
		kafka.Start(postponing(&failures), rejectX)
		time.Sleep(2 * time.Second)
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "x")
		time.Sleep(time.Minute)
		expectCounts(t, kafka, map[string]int{firstRetryTopic: 1, "dead": 0})
	})
}
