package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestReadCommittedFromTheEndGetsAllOfAnOpenTransaction(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "earlier")
		producer, err := kgo.NewClient(append(kafka.Client(), kgo.TransactionalID("p"), kgo.DefaultProduceTopic("t"))...)
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		check(err)
		defer producer.Close()
		check(producer.BeginTransaction())
		check(producer.ProduceSync(t.Context(), kgo.StringRecord("first half")).FirstErr())
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
		}}, rejectX)
		time.Sleep(10 * time.Second)
		check(producer.ProduceSync(t.Context(), kgo.StringRecord("second half")).FirstErr())
		check(producer.EndTransaction(t.Context(), kgo.TryCommit))
		m.WaitCommitted()
		expectValues(t, "handled", m.Handled(), "first half", "second half")
	})
}
