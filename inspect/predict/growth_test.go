package predict_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/groupkit/groupkit/inspect/predict"
)

// BenchmarkGrowthOfRoll restarts every broker of a cluster with 3,000 partitions per broker. It reports the memory
// that the result keeps, and the part of it that is the rounds' copies of the partitions.
func BenchmarkGrowthOfRoll(b *testing.B) {
	for _, brokers := range []int32{11, 33} {
		b.Run(fmt.Sprintf("brokers=%d", brokers), func(b *testing.B) {
			var c predict.Cluster
			var steps []predict.Step
			for id := range brokers {
				c.Brokers = append(c.Brokers, predict.Broker{ID: id})
				steps = append(steps, predict.Stop(id))
			}
			for i := range 3000 * brokers {
				replicas := []int32{i % brokers, (i + 1) % brokers, (i + 5) % brokers}
				c.Partitions = append(c.Partitions, predict.Partition{Topic: "t", Partition: i, Replicas: replicas, ISR: replicas, Leader: replicas[0], MinISR: 2})
			}
			before := liveMegabytes()
			var r predict.Rolling
			for b.Loop() {
				var err error
				if r, err = predict.Roll(c, steps...); err != nil {
					b.Fatal(err)
				}
			}
			whole := liveMegabytes()
			for i := range r.Rounds {
				r.Rounds[i].After.Partitions = nil
			}
			b.ReportMetric(whole-before, "kept-MB")
			b.ReportMetric(whole-liveMegabytes(), "rounds-MB")
			runtime.KeepAlive(r)
			runtime.KeepAlive(c)
		})
	}
}

func liveMegabytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / 1e6
}
