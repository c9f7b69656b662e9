package scenarios

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// In each partition, the group has handled an hour-old record, and lags by a large batch that is a minute old.
func TestAgesAreEstimatedIfLargeBatchesUseUpTheBudget(t *testing.T) {
	slowtest.SkipIfShort(t)
	const partitions = 80
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "archive"), kfake.SeedTopics(1, offsetsTopic))
		client := newClient(t, fake, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		produce := func(values ...[]byte) {
			var records []*kgo.Record
			for p := range int32(partitions) {
				for _, value := range values {
					records = append(records, &kgo.Record{Topic: "archive", Partition: p, Value: value})
				}
			}
			if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		produce([]byte("handled"))
		time.Sleep(time.Hour)
		written := time.Now()
		produce(make([]byte, 990_000), []byte("last"))
		commit(t, fake, "behind", "archive", slices.Repeat([]int64{1}, partitions)...)
		time.Sleep(time.Minute)

		in := inspect.New(newClient(t, fake))
		for call, wantsEstimates := range []bool{true, false} { // the second call reads the remaining records
			answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "behind")
			if err != nil || len(answer.Errors)+len(answer.Warnings) > 0 {
				t.Fatalf("call %d: got %v, %v and the warnings %v, want no problem", call, err, answer.Errors, answer.Warnings)
			}
			hasEstimates := false
			for _, p := range answer.Data[0].Lag.Partitions {
				hasEstimates = hasEstimates || p.Next == nil
				if want := time.Since(written); p.Age == nil || (p.Age.Duration()-want).Abs() > 2*time.Second {
					t.Errorf("call %d, partition %d: got the age %v, want %v", call, p.Partition, p.Age, want)
				}
			}
			if hasEstimates != wantsEstimates {
				t.Errorf("call %d: got estimates = %t, want %t", call, hasEstimates, wantsEstimates)
			}
		}
	})
}
