package bench

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// BenchmarkAutoBalance measures what Config.AutoBalance costs a member that works through a backlog.
// The difference is smaller than the noise of one run, so it compares many pairs of short runs.
func BenchmarkAutoBalance(b *testing.B) {
	const pairs = 30
	g := &grid{b: b, broker: newGridBroker(b, gridSeeds(b)), window: time.Second}
	table := "| Cell | Records/s | With AutoBalance, median ratio | 95% interval | CPU/record, median ratio |\n|---|--:|--:|--:|--:|\n"
	for _, cell := range []gridCell{{Rate: gridBacklog, Handler: gridFree, Partitions: 12}, {Rate: gridBacklog, Handler: gridPerRecord, Partitions: 500}} {
		topic, _ := g.broker.input(cell, g.window)
		g.run(cell, gridMember, topic, "") // warms up the broker
		var base, throughput, cpu []float64
		for pair := range pairs {
			sides, samples := []gridSide{gridMember, gridBalanced}, make(map[gridSide]gridSample)
			for i := range sides {
				side := sides[(pair+i)%2]
				samples[side] = g.run(cell, side, topic, "")
			}
			with, without := samples[gridBalanced], samples[gridMember]
			base, throughput, cpu = append(base, without.throughput), append(throughput, with.throughput/without.throughput), append(cpu, with.cpu/without.cpu)
		}
		low, high := resampled(throughput)
		table += fmt.Sprintf("| `%s` | %.0f | %.3f | %.3f–%.3f | %.3f |\n", cell, median(base), median(throughput), low, high, median(cpu))
	}
	fmt.Fprintf(os.Stderr, "\n%s\n", table)
}
