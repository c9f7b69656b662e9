package backlogs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

const (
	KiB = 1 << 10
	MiB = 1 << 20

	recordOverhead = 200 // see member.Config.BufferBytes
	mostRecords    = 40_000

	noEpoch      = -1
	currentEpoch = 1 // each partition is moved once
)

// A style is a kind of handler.
type style string

const (
	each       style = "Each"
	deferring  style = "Defer"
	byKey      style = "ByKey"
	sink       style = "Sink"
	maxBatch   style = "MaxBatch"
	batch      style = "batch"
	stateful   style = "RunPartitions"
	transacted style = "transact"
)

// takesWholeFetches reports whether only the size of a fetch limits that of a call.
func (s style) takesWholeFetches() bool { return s == batch || s == stateful || s == transacted }

// An arrival says when the records are written.
type arrival string

const (
	atStart  arrival = "at the start"
	inBurst  arrival = "in a burst"     // while the member is idle
	live     arrival = "live"           // at a third of the handlers' speed
	assigned arrival = "assigned later" // another member owns all partitions but one until then
)

// A change happens after a quarter of the records.
type change string

const (
	steady           change = "steady"
	hangs            change = "keeps up, then hangs" // for hangTime
	compressionRises change = "compression rises"    // from lowRatio

	hangTime = 3 * time.Second
	lowRatio = 2
)

// userLimits are kgo.FetchMinBytes and kgo.FetchMaxPartitionBytes, or 0 if they are not set.
type userLimits struct{ minBytes, partitionBytes int32 }

// A workload is a topic and the member that drains it. The busy partitions come first, then the hung and the quiet one.
type workload struct {
	brokers     int
	roundTrip   time.Duration
	refusing    bool // the brokers accept no new connection after idleTime
	bufferBytes int
	extraBytes  int // added to Config.BufferBytes, for the same backlog and handlers
	buffers     int // in the backlog
	arrival     arrival
	change      change

	busy        int
	skew        float64 // the busy partition i has a backlog in proportion to (i+1)^-skew
	hung, quiet bool
	stuck       bool // the broker never returns the records of the hung partition

	recordBytes int
	batchBytes  int   // at most, before compression
	ratio       int   // of compression
	leaderEpoch int32 // of the records; the leaders have currentEpoch

	limits userLimits

	style     style
	maxBatch  int           // for the styles maxBatch and sink
	perBuffer time.Duration // that all handlers together take; 0 if they are free
	spread    float64       // how many times slower the slowest partition's handler is than the fastest
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func drawWorkload(seed int) workload {
	const ms = time.Millisecond
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	w := workload{
		brokers:     pick(r, 1, 3, 3, 6, 12),
		roundTrip:   pick(r, ms, 2*ms, 10*ms, 40*ms),
		bufferBytes: pick(r, 8, 8, 16, 32, 64) * MiB,
		buffers:     10 + r.IntN(11),
		arrival:     pick(r, atStart, atStart, atStart, atStart, inBurst, assigned, live),
		change:      pick(r, steady, steady, steady, steady, hangs, compressionRises),
		busy:        pick(r, 1, 3, 6, 12, 24, 48, 100),
		skew:        pick(r, 0, 0, 0.5, 1.5),
		hung:        r.IntN(4) == 0,
		quiet:       r.IntN(2) == 0,
		recordBytes: pick(r, 2, 8, 32) * KiB,
		batchBytes:  pick(r, 16, 16, 64, 64, 256, 1000) * KiB,
		ratio:       pick(r, 1, 2, 4, 8, 8, 16, 20),
		leaderEpoch: pick[int32](r, currentEpoch, currentEpoch, currentEpoch-1, noEpoch),
		style:       pick(r, each, each, each, each, byKey, sink, sink, maxBatch, batch, stateful, transacted),
		maxBatch:    pick(r, 10, 100, 1000),
		perBuffer:   pick(r, 0, 100*ms, 300*ms, 1000*ms, 3000*ms, 10_000*ms),
		spread:      pick(r, 1, 1.2, 4),
	}
	if w.style == each {
		w.style = pick(r, each, each, each, deferring)
	}
	if r.IntN(10) == 0 {
		w.limits = pick(r, userLimits{minBytes: 64 * KiB}, userLimits{minBytes: MiB}, userLimits{partitionBytes: 128 * KiB}, userLimits{partitionBytes: MiB})
	}
	// These limits keep a run short.
	w.bufferBytes = min(w.bufferBytes, w.ratio*8*MiB)
	if w.arrival == live {
		w.buffers = 2
		w.change = steady
	}
	w.recordBytes = max(w.recordBytes, w.buffers*w.bufferBytes/mostRecords)
	switch r.IntN(16) {
	case 0:
		if w.style != transacted { // which needs a producer for each partition
			w = w.withManyPartitions()
		}
	case 1:
		w = w.withTinyRecords()
	}
	w.batchBytes = max(w.batchBytes, w.recordBytes)
	w.hung = w.hung && w.style != sink // which has one write for all partitions
	return w
}

// withManyPartitions keeps a record within a share, and the run short.
func (w workload) withManyPartitions() workload {
	w.busy = 2000
	w.skew = 0
	w.bufferBytes = 64 * MiB
	w.buffers = min(w.buffers, 5)
	w.recordBytes = 8 * KiB
	w.batchBytes = min(w.batchBytes, 128*KiB)
	w.ratio = max(w.ratio, 4)
	return w
}

// withTinyRecords has records that take ten times their size in memory.
func (w workload) withTinyRecords() workload {
	w.recordBytes = 20
	w.bufferBytes = 8 * MiB
	w.buffers = min(w.buffers, 5)
	w.batchBytes = 16 * KiB
	return w
}

func (w workload) String() string {
	return fmt.Sprintf("%s/%d %v ×%v, %d×%d MiB %s (%s), %d partitions (skew %v, hung %t, quiet %t), %d brokers at %v, %d B in %d KiB ÷%d, epoch %d, limits %v",
		w.style, w.maxBatch, w.perBuffer, w.spread, w.buffers, w.bufferBytes/MiB, w.arrival, w.change, w.busy, w.skew, w.hung, w.quiet,
		w.brokers, w.roundTrip, w.recordBytes, w.batchBytes/KiB, w.ratio, w.leaderEpoch, w.limits)
}

func (w workload) partitions() int {
	n := w.busy
	if w.hung {
		n++
	}
	if w.quiet {
		n++
	}
	return n
}

func (w workload) isHung(partition int32) bool { return w.hung && int(partition) == w.busy }

func (w workload) isStuck(partition int32) bool { return w.stuck && w.isHung(partition) }

func (w workload) isQuiet(partition int32) bool { return w.quiet && int(partition) == w.partitions()-1 }

func (w workload) recordsPerBuffer() int { return w.bufferBytes / (w.recordBytes + recordOverhead) }

func (w workload) recordsPerBatch() int { return w.batchBytes / w.recordBytes }

// batchFits reports whether a decoded producer batch fits in a partition's share.
func (w workload) batchFits() bool { return w.recordsPerBatch() <= w.recordsPerBuffer()/w.partitions() }

func (w workload) keepsUp() bool { return w.arrival == live || (w.perBuffer == 0 && w.change != hangs) }

// mostBuffered returns how many buffers of records the member may hold.
func (w workload) mostBuffered(r result) float64 {
	perBroker := w.recordsPerBatch()
	if w.style.takesWholeFetches() {
		perBroker = MiB * w.ratio / w.recordBytes
	}
	records := min(w.brokers, w.partitions()) * perBroker
	if w.style == sink { // its batches are in addition to the buffer
		records += 2 * w.maxBatch
	}
	most := 3 + float64(records)/float64(w.recordsPerBuffer())
	if w.change == compressionRises {
		most += r.InFlight
	}
	return most
}

// portion returns a partition's part of the backlog.
func (w workload) portion(partition int32) float64 {
	var sum float64
	for i := range w.busy {
		sum += math.Pow(float64(i+1), -w.skew)
	}
	return math.Pow(float64(partition+1), -w.skew) / sum
}

// recordTime returns how long one of a partition's records takes, if each partition has a goroutine.
func (w workload) recordTime(partition int32) time.Duration {
	slowest := float64(w.perBuffer) / float64(w.recordsPerBuffer()) / w.portion(0)
	_, rank := math.Modf(float64(partition) * math.Phi)
	return time.Duration(slowest / math.Pow(w.spread, rank))
}
