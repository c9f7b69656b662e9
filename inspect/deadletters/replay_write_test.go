package deadletters_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// withLetters writes a dead-letter record for each value, and returns a client
// with opts. The keys count from 0, and the origins cycle through the
// partitions of "orders".
func withLetters(t *testing.T, kafka *membertest.Kafka, partitions int, values [][]byte, opts ...kgo.Opt) *kgo.Client {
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
		letter := &kgo.Record{Topic: "dead", Key: []byte(strconv.Itoa(i)), Value: value, Headers: []kgo.RecordHeader{
			{Key: member.DeadLetterTopicHeader, Value: []byte("orders")}, {Key: member.DeadLetterPartitionHeader, Value: []byte(strconv.Itoa(i % partitions))},
		}}
		if err := producer.ProduceSync(t.Context(), letter).FirstErr(); err != nil {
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
		b := &billing{client: withLetters(t, kafka, 1, [][]byte{nil, nil, bytes.Repeat([]byte("x"), 2<<20), nil},
			kgo.DefaultProduceTopic("results"), kgo.DefaultProduceTopicAlways(), kgo.ManualFlushing())}
		if answer := b.replay(t, deadletters.Request{ToOrigin: true}); !answer.Data.Done {
			t.Errorf("got errors %v, want a complete replay", answer.Errors)
		}
		expectKeys(t, kafka.Records("orders"), "0", "1", "2", "3")
	})
}

func TestReplayStopsAtARecordThatIsTooLargeAndRepeatsNothing(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		large := make([]byte, 1100<<10)
		_, _ = rand.NewChaCha8([32]byte{}).Read(large)
		b := &billing{client: withLetters(t, kafka, 2, [][]byte{nil, nil, large, nil})}
		for _, want := range []int64{2, 0} {
			answer := b.replay(t, deadletters.Request{ToOrigin: true})
			if answer.Data.Sent != want || len(answer.Errors) != 1 || !strings.Contains(answer.Errors[0].Message, `0:2 is too large for topic "orders"`) {
				t.Errorf("sent %d with errors %v, want %d and an error that names the record and the topic", answer.Data.Sent, answer.Errors, want)
			}
		}
		expectKeys(t, kafka.Records("orders"), "0", "1")
	})
}
