package member_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// places returns each value with its partition, sorted.
func places(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, fmt.Sprintf("%.2s in %d", r.Value, r.Partition))
	}
	slices.Sort(all)
	return all
}

// kgo.ManualPartitioner sees the partition of the failed record.
func TestFailedRecordsUseTheClientsPartitioner(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		kafka.CreateTopic("dead", 3)
		writer, err := kgo.NewClient(append(kafka.Client(), kgo.ProducerBatchMaxBytes(10<<20), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		for p := range int32(4) {
			value := fmt.Appendf(nil, "x%d", p)
			if p == 2 { // too large for a batch of the member's client
				value = bytes.Repeat(value, 1<<20)
			}
			if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: p, Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		var failures []member.Failure
		cfg := postponing(&failures)
		cfg.Client = append(cfg.Client, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		kafka.Start(cfg, rejectX)
		time.Sleep(5 * time.Minute)
		for topic, want := range map[string][]string{
			"t-g-retry-10000": {"x0 in 0", "x1 in 1", "x2 in 2", "x3 in 3"},
			"t-g-retry-60000": {"x0 in 0", "x1 in 1", "x2 in 2", "x3 in 3"},
			"dead":            {"x0 in 0", "x1 in 1", "x2 in 2", "x3 in 0"},
		} {
			if got := places(kafka.Records(topic)); !slices.Equal(got, want) {
				t.Errorf("%s has %q, want %q", topic, got, want)
			}
		}
	})
}

// A write waits for a missing topic, but a shutdown or revocation does not wait for that write.
func TestAMissingDeadLetterTopicBlocksNeitherShutdownNorRevocation(t *testing.T) {
	for _, order := range []member.Order{member.ByPartition, member.ByKey} {
		t.Run(fmt.Sprint("order ", order), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 0, Value: []byte("x")}, &kgo.Record{Topic: "t", Partition: 1, Value: []byte("x")})
				cfg := member.Config{
					Group: "g", Topics: []string{"t"}, Order: order, DeadLetterTopic: "dead",
					OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
					Client:    []kgo.Opt{kgo.HeartbeatInterval(time.Second)},
				}
				first := kafka.Start(cfg, rejectX)
				time.Sleep(time.Minute)
				second := kafka.Start(cfg, rejectX)
				time.Sleep(3 * time.Second)
				if n := len(second.Partitions()); n != 1 {
					t.Errorf("after three heartbeats the second member has %d partitions, want 1", n)
				}
				began := time.Now()
				if err := first.Stop(); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("the shutdown took %s, want at most 1s", took)
				}
			})
		})
	}
}

func TestARetryRecordNearTheSizeLimitIsWrittenWithoutTheErrorText(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const limit, batchOverhead, headroom = 10_000, 72, 300 + len("t") + len("g")
		for _, topic := range []string{"t", firstRetryTopic} {
			createWithConfigs(t, kafka, topic, map[string]string{"max.message.bytes": fmt.Sprint(limit)})
		}
		value := noise(limit - batchOverhead - headroom)
		kafka.ProduceRecords(&kgo.Record{Topic: "t", Value: value})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{10 * time.Second}},
			member.Each(func(_ context.Context, r *kgo.Record) error {
				if r.Partition >= 0 {
					return errors.New(base64.StdEncoding.EncodeToString(noise(1000)))
				}
				return nil
			}))
		time.Sleep(time.Minute)
		if handled := m.Handled(); len(handled) != 1 || !bytes.Equal(handled[0].Value, value) {
			t.Fatalf("got %d handled records, want the retried one", len(handled))
		}
		for _, h := range kafka.Records(firstRetryTopic)[0].Headers {
			if h.Key == "kafka_exception-message" && len(h.Value) > 0 {
				t.Errorf("got an error text of %d bytes, want none", len(h.Value))
			}
		}
	})
}
