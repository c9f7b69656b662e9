package deadletters_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// withDeadLetters writes a dead-letter record for each value, and returns a client
// with opts. The keys count from 0, and the origins cycle through the
// partitions of "orders".
func withDeadLetters(t *testing.T, kafka *membertest.Kafka, partitions int, values [][]byte, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	if err := kafka.Fake().CreateTopic("dead", 1, map[string]string{"max.message.bytes": "5000000"}); err != nil {
		t.Fatal(err)
	}
	kafka.CreateTopic("orders", partitions)
	producer, err := kgo.NewClient(append(kafka.Client(), kgo.ProducerBatchMaxBytes(4<<20))...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for i, value := range values {
		record := &kgo.Record{Topic: "dead", Key: []byte(strconv.Itoa(i)), Value: value, Headers: []kgo.RecordHeader{
			{Key: member.DeadLetterTopicHeader, Value: []byte("orders")}, {Key: member.DeadLetterPartitionHeader, Value: []byte(strconv.Itoa(i % partitions))},
		}}
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	client, err := kgo.NewClient(append(kafka.Client(), opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func expectKeys(t *testing.T, records []*kgo.Record, want ...string) {
	t.Helper()
	var got []string
	for _, r := range records {
		got = append(got, string(r.Key))
	}
	if !slices.Equal(got, want) {
		t.Errorf("replayed keys: got %q, want %q", got, want)
	}
}

func TestReplayKeepsOrderAndTopicWhateverTheProducerOptions(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("results", 1)
		b := &billing{client: withDeadLetters(t, kafka, 1, [][]byte{nil, nil, bytes.Repeat([]byte("x"), 2<<20), nil},
			kgo.DefaultProduceTopic("results"), kgo.DefaultProduceTopicAlways(), kgo.ManualFlushing())}
		if answer := b.replay(t, deadletters.Request{ToOrigin: true}); !answer.Data.Done {
			t.Errorf("got errors %v, want a complete replay", answer.Errors)
		}
		expectKeys(t, kafka.Records("orders"), "0", "1", "2", "3")
	})
}

// Even keys go to the partition that rejects record 2, and odd keys to one that accepts all.
func TestReplayStopsAtARejectedRecordAndRepeatsNothing(t *testing.T) {
	large := make([]byte, 1100<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := &billing{client: withDeadLetters(t, kafka, 2, [][]byte{nil, nil, large, nil, nil, nil})}
		for _, want := range []int64{4, 0} {
			answer := b.replay(t, deadletters.Request{ToOrigin: true})
			if answer.Data.Sent != want || answer.Data.Letters != want+2 || len(answer.Errors) != 1 ||
				!strings.Contains(answer.Errors[0].Message, `0:2 is too large for topic "orders"`) || !strings.Contains(answer.Errors[0].Message, "--skip 0:2") {
				t.Errorf("sent %d of %d with errors %v, want %d of %d and an error that names the record, the topic and --skip", answer.Data.Sent, answer.Data.Letters, answer.Errors, want, want+2)
			}
		}
		at := func(offset int64) []deadletters.Place { return []deadletters.Place{{Offset: &offset}} }
		sentBefore := func(offset int64) bool {
			return slices.Contains(codes(b.plan(t, deadletters.Request{ToOrigin: true, Filter: deadletters.Filter{At: at(offset)}}).Warnings), "SENT_BEFORE")
		}
		if !sentBefore(3) || sentBefore(4) {
			t.Errorf("got SENT_BEFORE %v for record 3 and %v for record 4, want it only for 3", sentBefore(3), sentBefore(4))
		}
		answer := b.replay(t, deadletters.Request{ToOrigin: true, Skip: at(2)})
		if !answer.Data.Done || answer.Data.Sent != 1 || !slices.Equal(codes(answer.Warnings), []string{"SKIPPED"}) {
			t.Errorf("with Skip: got %+v, %v, %v, want 1 record sent and the warning SKIPPED", answer.Data, answer.Warnings, answer.Errors)
		}
		if left := b.plan(t, deadletters.Request{ToOrigin: true}).Data.Letters; left != 0 || sentBefore(2) {
			t.Errorf("after Skip: got %d records left and SENT_BEFORE %v for the skipped one, want 0 and false", left, sentBefore(2))
		}
		replayed := kafka.Records("orders")
		slices.SortStableFunc(replayed, func(a, b *kgo.Record) int { return int(a.Partition - b.Partition) })
		expectKeys(t, replayed, "0", "4", "1", "3", "5")
	})
}

func TestAPlanLooksUpNoCoordinatorOnAClusterWithoutGroups(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := &billing{client: withDeadLetters(t, kafka, 1, [][]byte{nil})}
		kafka.Fake().ControlKey(int16(kmsg.FindCoordinator), func(kmsg.Request) (kmsg.Response, error, bool) {
			t.Error("got a FindCoordinator request, which creates __consumer_offsets; want none")
			return nil, nil, false
		})
		if plan := b.plan(t, deadletters.Request{ToOrigin: true}); plan.Data.Letters != 1 || len(plan.Errors) > 0 {
			t.Errorf("got %+v, %v, want a plan for 1 record", plan.Data, plan.Errors)
		}
	})
}

func TestAGroupWhoseReplayTopicCannotExist(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := &billing{client: withDeadLetters(t, kafka, 1, [][]byte{nil})}
		if plan := b.plan(t, deadletters.Request{Group: "../up/x"}); len(plan.Errors) != 1 || !strings.Contains(plan.Errors[0].Message, "--replay-topic") {
			t.Errorf("got errors %v, want one that names --replay-topic", plan.Errors)
		}
	})
}

func TestTheGroupOfAConnectorCanBeOverridden(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 0, "billing.replay")
		kafka.ProduceRecords(&kgo.Record{Topic: "dead", Headers: letterWith("__connect.errors.topic", "orders", "__connect.errors.connector.name", "archive").Headers})
		if plan := b.plan(t, deadletters.Request{ToOrigin: true}); len(plan.Errors) != 1 || !strings.Contains(plan.Errors[0].Message, "--unnamed-to") {
			t.Errorf("got errors %v, want one that names --unnamed-to", plan.Errors)
		}
		if plan := b.plan(t, deadletters.Request{ToOrigin: true, Group: "billing"}); len(plan.Errors) > 0 || plan.Data.Letters != 1 {
			t.Errorf("with the group: got %+v, %v, want a plan for 1 record", plan.Data, plan.Errors)
		}
	})
}

// The client has groupctl's short retries, and KRaft takes about 10 s to replace a lost broker.
func TestReplayOutlastsABrokerFailover(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.Produce, kmsg.OffsetFetch, kmsg.OffsetCommit} {
		for outage, completes := range map[time.Duration]bool{15 * time.Second: true, time.Hour: false} {
			t.Run(key.Name()+" "+outage.String(), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					b := &billing{client: withDeadLetters(t, kafka, 1, make([][]byte, 3), kgo.RetryTimeout(2*time.Second), kgo.RequestRetries(4))}
					plan := b.plan(t, deadletters.Request{ToOrigin: true})
					began := time.Now()
					kafka.Fake().ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
						kafka.Fake().KeepControl()
						return nil, errors.New("connection closed"), time.Since(began) < outage
					})
					answer, err := deadletters.In(b.client, "dead").Replay(t.Context(), plan, 1)
					if took := time.Since(began); err != nil || answer.Data.Done != completes || took > time.Minute {
						t.Fatalf("got %v and %v after %s, want Done to be %t within a minute", err, answer.Errors, took, completes)
					}
					if completes {
						expectKeys(t, kafka.Records("orders"), "0", "1", "2")
					}
				})
			})
		}
	}
}
