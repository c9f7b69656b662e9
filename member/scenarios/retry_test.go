package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// postponing configures a member with two retry delays, which dead-letters records that fail after both.
func postponing(failures *[]member.Failure) member.Config {
	cfg := poisoned(failures)
	cfg.Attempts, cfg.RetryDelays = 0, []time.Duration{10 * time.Second, time.Minute}
	return cfg
}

// failedIn returns when and in which topics the handler failed.
func failedIn(m *membertest.Member, began time.Time) (all []string) {
	for _, e := range m.Events() {
		if e.Kind == member.EventHandlerFailed {
			all = append(all, fmt.Sprintf("%s after %s", e.Topic, e.Time.Sub(began).Round(time.Second)))
		}
	}
	return slices.Compact(all) // a batch fails, and then its record alone
}

func TestAFailingRecordPassesTheRetryTopicsAndIsDeadLettered(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, handle := range map[string]member.Handler{
		"one by one": rejectX,
		"in batches": func(_ context.Context, records []*kgo.Record) error {
			if slices.Contains(values(records), "x") {
				return errBad
			}
			return nil
		},
	} {
		for _, order := range []member.Order{member.ByPartition, member.ByKey} {
			t.Run(fmt.Sprintf("%s, order %d", name, order), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 3)
					kafka.CreateTopic("dead", 1)
					var failures []member.Failure
					cfg := postponing(&failures)
					cfg.Order, cfg.StallTimeout = order, 3*time.Second
					m := kafka.Start(cfg, handle)
					time.Sleep(10 * time.Second)
					began := time.Now()
					kafka.Produce("t", "x")
					kafka.Produce("t", "1", "2")
					time.Sleep(5 * time.Second)
					if at := kafka.Committed("g", "t")[0]; len(m.Handled()) != 2 || at != 3 {
						t.Errorf("while a record waits, %d others were handled and %d is committed; want 2 and 3", len(m.Handled()), at)
					}
					time.Sleep(150 * time.Second)
					if got := failedIn(m, began); !slices.Equal(got, []string{"t after 0s", "t-g-retry-10000 after 10s", "t-g-retry-60000 after 1m10s"}) {
						t.Errorf("the record failed in %q, want t at once, and the retry topics after 10s and 1m10s", got)
					}
					if len(failures) != 1 || failures[0].Attempts != 1 {
						t.Errorf("OnFailure got %v, want one failure after 1 attempt", failures)
					}
					dead := kafka.Records("dead")
					if len(dead) != 1 {
						t.Fatalf("got %d dead-letter records, want 1", len(dead))
					}
					var headers []string
					for _, h := range dead[0].Headers {
						headers = append(headers, h.Key+"="+string(h.Value))
					}
					if want := []string{"groupkit.dead-letter.topic=t", "groupkit.dead-letter.partition=0", "groupkit.dead-letter.offset=0", "groupkit.dead-letter.error=bad record",
						"groupkit.dead-letter.group=g", "groupkit.dead-letter.attempts=3", fmt.Sprintf("groupkit.dead-letter.time=%d", began.UnixMilli())}; !slices.Equal(headers, want) {
						t.Errorf("the dead-letter record has the headers %q, want %q", headers, want)
					}
					if n := len(kafka.Fake().PartitionInfos("t-g-retry-10000")); n != 3 {
						t.Errorf("the retry topic has %d partitions, want its source's 3", n)
					}
					if count(m.Events(), member.EventStalled) > 0 || count(m.Events(), member.EventRetryTopic) > 0 || !m.Health().Ready() {
						t.Errorf("health is %s, want ready and no Stalled or RetryTopic event", m.Health())
					}
				})
			})
		}
	}
}

// A retried record has its original topic and timestamp, and a Partition that Pause and Seek accept.
func TestARecordFromARetryTopicHasItsOrigin(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		written := time.Now().Add(-time.Hour)
		kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 3, Value: []byte("0")}, &kgo.Record{Topic: "t", Partition: 3, Value: []byte("late"), Timestamp: written, Headers: []kgo.RecordHeader{{Key: "own"}}})
		var m *membertest.Member
		var calls atomic.Int32
		began := make(chan struct{})
		m = kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second}}, member.Each(func(_ context.Context, r *kgo.Record) error {
			<-began
			if string(r.Value) != "late" {
				return nil
			}
			switch calls.Add(1) {
			case 1:
				return errBad
			case 2:
				if topic, partition, offset := member.Origin(r); topic != "t" || partition != 3 || offset != 1 {
					t.Errorf("the origin is %s[%d] at %d, want t[3] at 1", topic, partition, offset)
				}
				if r.Topic != "t" || r.Partition >= 0 || r.Timestamp.UnixMilli() != written.UnixMilli() || r.Headers[0].Key != "own" {
					t.Errorf("the handler got %+v, want the original topic, timestamp and headers, and a negative partition", r)
				}
				if !m.Pause(r.Topic, r.Partition) {
					t.Errorf("Pause(%s, %d) = false, want true", r.Topic, r.Partition)
				}
				return m.Seek(r.Topic, r.Partition, r.Offset)
			}
			return nil
		}))
		close(began)
		time.Sleep(time.Minute)
		if n := calls.Load(); n != 2 {
			t.Errorf("got %d attempts before Resume, want 2", n)
		}
		for _, r := range m.Handled() {
			if r.Partition < 0 && !m.Resume(r.Topic, r.Partition) {
				t.Errorf("Resume(%s, %d) = false, want true", r.Topic, r.Partition)
			}
		}
		time.Sleep(time.Minute)
		if n := calls.Load(); n != 3 {
			t.Errorf("got %d attempts in total, want 3", n)
		}
	})
}

// Retry topics that cannot be created are reported before a record fails. Until they exist, failed records go
// to OnFailure.
func TestMissingRetryTopicsAreReportedAndUsedOnceTheyExist(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		var failures []member.Failure
		m := kafka.Start(postponing(&failures), rejectX)
		time.Sleep(150 * time.Second)
		var missing []string
		for _, e := range m.Events() {
			if e.Kind == member.EventRetryTopic {
				if missing = append(missing, e.Topic); !errors.Is(e.Err, kerr.TopicAuthorizationFailed) || !strings.Contains(e.Err.Error(), "create it") {
					t.Errorf("got %v, want TOPIC_AUTHORIZATION_FAILED and the advice to create the topic", e.Err)
				}
			}
		}
		slices.Sort(missing)
		if !slices.Equal(missing, []string{"t-g-retry-10000", "t-g-retry-60000"}) {
			t.Errorf("%q were reported, want both retry topics", missing)
		}
		kafka.Produce("t", "x")
		time.Sleep(time.Second)
		if at := kafka.Committed("g", "t")[0]; at != 1 {
			t.Errorf("committed %d a second after the failure, want 1", at)
		}
		m.WaitCommitted()
		if len(failures) != 1 || !errors.Is(failures[0].Err, member.ErrRetryTopic) || !errors.Is(failures[0].Err, errBad) || len(kafka.Records("dead")) != 1 {
			t.Errorf("OnFailure got %v, want one failure with ErrRetryTopic that is dead-lettered", failures)
		}
		kafka.CreateTopic("t-g-retry-10000", 1)
		kafka.CreateTopic("t-g-retry-60000", 1)
		time.Sleep(150 * time.Second)
		kafka.Produce("t", "x")
		time.Sleep(150 * time.Second)
		synctest.Wait()
		if len(failures) != 2 || errors.Is(failures[1].Err, member.ErrRetryTopic) || len(kafka.Records("t-g-retry-60000")) != 1 {
			t.Errorf("OnFailure got %v once the topics exist, want a second failure after the last retry topic", failures)
		}
	})
}

// bySpring is a record as Spring Kafka's DeadLetterPublishingRecovererFactory writes it to a retry topic.
func bySpring(topic, group, value string, attempts byte, due time.Time) *kgo.Record {
	ms := due.UnixMilli()
	return &kgo.Record{Topic: topic, Value: []byte(value), Headers: []kgo.RecordHeader{
		{Key: "kafka_original-topic", Value: []byte("t")},
		{Key: "kafka_original-partition", Value: []byte{0, 0, 0, 5}},
		{Key: "kafka_original-offset", Value: []byte{0, 0, 0, 0, 0, 0, 5, 0xdc}},
		{Key: "kafka_original-timestamp", Value: []byte{0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0x7b}},
		{Key: "kafka_original-timestamp-type", Value: []byte("CreateTime")},
		{Key: "kafka_dlt-original-consumer-group", Value: []byte(group)},
		{Key: "kafka_exception-fqcn", Value: []byte("org.springframework.kafka.listener.ListenerExecutionFailedException")},
		{Key: "retry_topic-original-timestamp", Value: []byte{1, 0x8b, 0xcf, 0xe5, 0x68, 0x7b}},
		{Key: "retry_topic-attempts", Value: []byte{0, 0, 0, attempts}},
		{Key: "retry_topic-backoff-timestamp", Value: []byte{byte(ms >> 40), byte(ms >> 32), byte(ms >> 24), byte(ms >> 16), byte(ms >> 8), byte(ms)}},
	}}
}

// A group continues where it stopped under Spring Kafka. Spring's default retry topic names omit the group,
// so those topics may hold other groups' records.
func TestAGroupOfSpringKafkaKeepsItsRetryTopics(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		for _, topic := range []string{"t", "t-retry-1000", "t-retry-2000", "t-retry", "t-retry-0", "t-retry-x", "dead"} {
			kafka.CreateTopic(topic, 1)
		}
		due := time.Now().Add(2 * time.Minute)
		kafka.ProduceRecords(bySpring("t-retry-1000", "g", "too late", 2, time.Now().Add(-time.Hour)), bySpring("t-retry-1000", "other", "not ours", 2, due),
			bySpring("t-retry-1000", "g", "mine", 2, due), bySpring("t-retry", "g", "of one topic for all", 3, due), bySpring("t-retry-0", "g", "of the first topic", 2, due), bySpring("t-retry-2000", "g", "x last", 3, due), bySpring("t-retry-x", "g", "no retry topic", 2, due), bySpring("t-retry-1000", "other", "not ours", 2, due))
		var failures []member.Failure
		cfg := postponing(&failures)
		cfg.RetryDelays, cfg.RetrySuffix = []time.Duration{time.Second, 2 * time.Second}, "-retry"
		m := kafka.Start(cfg, rejectX)
		time.Sleep(119 * time.Second)
		if all := m.Handled(); len(all) != 1 || string(all[0].Value) != "too late" || all[0].Timestamp.UnixMilli() != 1_700_000_000_123 {
			t.Errorf("%d records were handled before the due time, want only the overdue one, with its original timestamp", len(all))
		}
		time.Sleep(10 * time.Second)
		m.WaitCommitted()
		got := values(m.Handled())
		if slices.Sort(got); !slices.Equal(got, []string{"mine", "of one topic for all", "of the first topic", "too late"}) {
			t.Errorf("handled %q, want this group's four good records", got)
		}
		if dead := kafka.Records("dead"); len(dead) != 1 || slices.ContainsFunc(dead[0].Headers, func(h kgo.RecordHeader) bool { return !memberbytes.IsOfLetter(h.Key) }) {
			t.Errorf("dead-lettered %v, want one record with only dead-letter headers", dead)
		}
	})
}

// Waiting records are handled after RetryDelays changes, and even if the member starts at the end of its
// topics.
func TestRecordsInTheRetryTopicOfARemovedDelayAreHandled(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("t-g-retry-5000", 1)
		kafka.CreateTopic("t-g-retry-10000", 1)
		due := time.Now().Add(5 * time.Second)
		kafka.ProduceRecords(bySpring("t-g-retry-5000", "g", "former", 2, due), bySpring("t-g-retry-10000", "g", "first", 2, due))
		var failures []member.Failure
		cfg := postponing(&failures)
		cfg.Client = []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())}
		m := kafka.Start(cfg, rejectX)
		time.Sleep(time.Minute)
		got := values(m.Handled())
		if slices.Sort(got); !slices.Equal(got, []string{"first", "former"}) {
			t.Errorf("handled %q, want first and former", got)
		}
	})
}

// Some assignors balance only the total over all topics, which could give one member the whole source topic.
func TestEachMemberGetsItsShareOfATopicWithRetries(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		var failures []member.Failure
		cfg := postponing(&failures)
		members := []*membertest.Member{kafka.Start(cfg, rejectX)}
		time.Sleep(time.Minute)
		members = append(members, kafka.Start(cfg, rejectX))
		time.Sleep(time.Minute)
		for i, m := range members {
			n := 0
			for _, p := range m.Partitions() {
				if p.Topic == "t" {
					n++
				}
			}
			if n != 2 {
				t.Errorf("member %d has %d of the four partitions, want 2", i, n)
			}
		}
	})
}
