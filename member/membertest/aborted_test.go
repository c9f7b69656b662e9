package membertest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// The aborted transaction is larger than a member's first fetch.
func TestAbortedRecordsAreNotDelivered(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		writer, err := kgo.NewClient(append(kafka.Client(), kgo.TransactionalID("writer"), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		if err := writer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			record := &kgo.Record{Topic: "t", Value: make([]byte, 100<<10)}
			if err := writer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		if err := writer.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("t", "committed")

		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}}
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
		time.Sleep(10 * time.Second)
		if got := m.Handled(); len(got) != 1 || string(got[0].Value) != "committed" {
			t.Errorf("got %d records, want only the committed one", len(got))
		}
	})
}
