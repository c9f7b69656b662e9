package buffer

import "time"

const (
	// assumedExpansion is the memory per fetched byte at which the first responses would fill the buffer. Tiny
	// records that compress well reach it.
	assumedExpansion = 128

	// fetchGrowth is how many times larger than any recent response a fetch may be. Fetches then reach
	// their full size in about three round trips.
	fetchGrowth = 4

	// handledPeriod is the shortest time over which handled records are counted. It covers a paced poll and its
	// fetch, so that pacing does not shrink the fetches.
	handledPeriod = maxPollDelay + 25*time.Millisecond

	// roomFactor is how much more than the handled records is fetched, so that fetches grow until the handlers are
	// the bottleneck. While the queues are full, it is how much less.
	roomFactor = 2

	// minRoom keeps a small BufferBytes from making fetches so small that they cost speed, but save little memory.
	minRoom = 1 << 20
)

// A budget decides how much memory the next responses of all brokers may take together, after decompression.
// kgo holds one response for each broker, and has one limit for all of them. The Sizer's lock guards it.
type budget struct {
	buffer  *Buffer
	brokers int64 // that may respond at the same time

	sample    volume
	expansion peak[float64] // of complete samples; the highest counts, because topics differ
	latest    float64       // the expansion of the last complete sample
	response  peak[int64]   // in bytes as sent

	// Buffer.handled at the start of the previous and of the current period.
	handledAtPrevious, handledAtCurrent int64
	periodStart                         time.Time
}

func (b *budget) observeResponse(bytes int64) {
	now := time.Now()
	mayBePaused := b.buffer.demand.backlogs() > 0 // so a small response does not show that traffic is low
	if bytes > b.response.get() || !mayBePaused {
		b.response.note(now, bytes, batchMemory)
	}
	if now.Sub(b.periodStart) > handledPeriod {
		b.handledAtPrevious = b.handledAtCurrent
		b.handledAtCurrent = b.buffer.handled.Load()
		b.periodStart = now
	}
}

// observeBatch reports whether the expansion may have changed.
func (b *budget) observeBatch(batch volume) (changed bool) {
	b.sample.add(batch)
	if b.sample.memory < sampleLevel.of(b.buffer.size) {
		return b.expansion.get() == 0
	}
	b.latest = b.sample.expansion()
	b.expansion.note(time.Now(), b.latest, batchMemory)
	b.sample = volume{}
	return true
}

// toWire returns how many bytes of a response take that much memory.
func (b *budget) toWire(memory int64) int64 {
	expansion := b.expansion.get()
	if expansion == 0 {
		expansion = b.sample.expansion()
	}
	return int64(float64(memory) / expansion)
}

// perBroker returns the limit at which the responses of all brokers together take that much memory.
func (b *budget) perBroker(memory int64) int64 { return b.toWire(memory / b.brokers) }

// free returns the memory that the queues leave for responses. It is negative if they are overfull.
func (b *budget) free() int64 {
	ceiling := targetLevel.of(b.buffer.size)
	if b.buffer.takesWholeFetches() { // a few large calls fill the buffer, and other partitions need records too
		ceiling += b.buffer.size
	}
	return ceiling - b.buffer.queued.Load()
}

// room returns the memory for the next responses. It grows with the handlers' speed. Once the queues are full, it
// replaces only the handled records, and leaves a little for partitions that have none.
func (b *budget) room() int64 {
	size := b.buffer.size
	handled := b.handled()
	wanted := handled * roomFactor
	if b.buffer.awaitsFetches() { // one broker may have all the records, but gets only its part of the room
		wanted *= b.brokers
	}
	wanted = clamp(wanted, usualRoom.of(size), mostRoom.of(size))
	replacement := clamp(handled/roomFactor, leastRoom.of(size), mostReplacement.of(size))
	return max(min(wanted, b.free()), replacement, minRoom)
}

// handled returns the room that it would take to fetch the recently handled records again. That exceeds their memory
// if other records compress better.
func (b *budget) handled() int64 {
	memory := b.buffer.handled.Load() - b.handledAtPrevious
	if b.latest == 0 {
		return memory
	}
	return int64(float64(memory) * b.expansion.get() / b.latest)
}

// limit returns the total limit of a fetch, given the partition limit and the size of a producer batch.
func (b *budget) limit(partition, batch int64) int64 {
	limit := max(b.perBroker(b.room()), b.forOnePartition(partition, batch))
	return min(align(limit, partition, batch), b.growthLimit())
}

// forOnePartition returns the limit that one partition needs, even if the other brokers have nothing to send.
func (b *budget) forOnePartition(partition, batch int64) int64 {
	if b.buffer.takesWholeFetches() {
		return min(partition, b.toWire(b.buffer.size))
	}
	unused := b.free() - b.buffer.pending.Load()
	demanded := min(partition, b.toWire(b.buffer.demand.fetchBytes.get()), b.perBroker(unused))
	oneBatch := min(batch, b.perBroker(mostReplacement.of(b.buffer.size))) // or quiet partitions find no gap after it
	return max(demanded, oneBatch)
}

// growthLimit keeps fetches small while responses are. The expansion of live traffic says little about that of a
// burst, whose larger batches compress better.
func (b *budget) growthLimit() int64 {
	first := b.buffer.size / b.brokers / assumedExpansion
	return max(first, fetchGrowth*b.response.get())
}

// align rounds a total limit down, so that it cuts off neither a partition's records nor a batch. After whole
// partitions, it leaves a gap that is too small for a backlog, so that quiet partitions need not wait for their turn.
func align(limit, partition, batch int64) int64 {
	if limit < partition {
		return roundDown(limit, batch)
	}
	gap := min(batch/2, minPartitionFetchBytes)
	return roundDown(limit, max(partition, batch)) + gap
}

// roundDown returns a multiple of unit, unless n is less than one.
func roundDown(n, unit int64) int64 {
	if n < unit {
		return n
	}
	return n - n%unit
}

func clamp(n, low, high int64) int64 { return max(low, min(n, high)) }
