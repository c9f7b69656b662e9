package backlogs

import (
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	MB = 1_000_000

	mainTopic = "in"

	// mixInterval is the distance between the seeds that have live topics.
	mixInterval = 3

	// liveTime is how long live topics get records.
	liveTime = 16 * time.Second
	// toleratedLag is the LiveLag up to which a member counts as keeping up.
	toleratedLag = 2 * time.Second
)

// A liveTopic gets steady traffic from the start. Its records are as large as those of the main topic, and all
// amounts are before compression.
type liveTopic struct {
	partitions int
	leaders    int // the first brokers
	ratio      int
	batchBytes int
	rate       int // bytes per second
	headroom   int // how many times that rate its handlers can take; 0 if they are free; a sink ignores it
}

func liveTopicName(i int) string { return fmt.Sprint("live-", i) }

func (l liveTopic) String() string {
	return fmt.Sprintf("%d MB/s (headroom %d) in %d partitions on %d brokers, %d KiB ÷%d",
		l.rate/MB, l.headroom, l.partitions, l.leaders, l.batchBytes/KiB, l.ratio)
}

// interval returns the mean time between two records of a partition.
func (l liveTopic) interval(recordBytes int) time.Duration {
	return time.Duration(l.partitions*recordBytes) * time.Second / time.Duration(l.rate)
}

func (l liveTopic) recordTime(recordBytes int) time.Duration {
	if l.headroom == 0 {
		return 0
	}
	return l.interval(recordBytes) / time.Duration(l.headroom)
}

// withLiveTopics returns a mix: a member with the default buffer, one or two live topics, and usually a backlog that
// outlasts them. Some mixes are too much for any client, especially with a quota.
func (w workload) withLiveTopics(r *rand.Rand) workload {
	const ms = time.Millisecond
	w.brokers = pick(r, 3, 3, 6, 12)
	w.leaders = pick(r, 1, w.brokers, w.brokers, w.brokers)
	w.bufferBytes = 64 * MiB
	w.arrival = pick(r, atStart, atStart, inBurst, inBurst, live)
	w.change = steady
	w.busy = pick(r, 6, 24, 100, 240)
	w.skew = 0
	w.hung = false
	w.recordBytes = 16 * KiB
	w.batchBytes = pick(r, 16, 128, 512) * KiB
	w.limits = userLimits{}
	w.style = pick(r, each, each, each, maxBatch, batch, sink)
	w.perBuffer = pick(r, 1400*ms, 2800*ms, 5600*ms, 16_000*ms)
	if w.style == sink { // whose writes must have time for the live records too
		w.perBuffer = 800 * ms
	}
	w.buffers = 3 + int(liveTime/w.perBuffer)
	if w.arrival == live {
		w.buffers = 1
	}
	for range pick(r, 1, 1, 2) {
		w.liveTopics = append(w.liveTopics, liveTopic{
			partitions: pick(r, 1, 4, 12, 48),
			leaders:    pick(r, 1, w.brokers, w.brokers),
			ratio:      pick(r, 1, 4, 10),
			batchBytes: pick(r, 16, 64, 256) * KiB,
			rate:       pick(r, 1, 5, 10, 25) * MB,
			headroom:   pick(r, 0, 2, 5),
		})
	}
	return w
}
