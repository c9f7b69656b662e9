package membertest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/membertest"
)

func TestProduceStoresEachRecordOnceAfterATopicGrows(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		client, err := kgo.NewClient(kafka.Client()...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		kafka.CreateTopic("orders", 1)
		kafka.Produce("orders", "before")
		if _, err := kadm.NewClient(client).CreatePartitions(t.Context(), 1, "orders"); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("orders", "after")
		kafka.ProduceRecords(&kgo.Record{Topic: "orders", Partition: 1, Value: []byte("new")})

		var got []string
		for _, r := range kafka.Records("orders") {
			got = append(got, string(r.Value))
			if r.ProducerID < 0 {
				t.Errorf("got no producer ID for %q, want an idempotent write", r.Value)
			}
		}
		if want := []string{"before", "after", "new"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
