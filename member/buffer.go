package member

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A buffer keeps the memory of a member's queues near Config.BufferBytes. It has four tools:
//
//   - Pacing. With a backlog in many partitions, polls wait briefly while the buffer is full.
//   - Pausing. A partition is not fetched while it holds more than its limit: an even share, or
//     what the others leave free.
//   - Copying. Records point into the response that brought them, so one waiting record keeps a
//     whole response alive. Once such responses add up to half the buffer, new records are copied.
//   - Trimming. A broker returns at least one producer batch, however small the share is. If many
//     partitions overshoot at once, the excess is dropped and fetched again later.
//
// All methods may be called from any goroutine.
type buffer struct {
	size   int64
	share  atomic.Int64 // of each partition
	queued atomic.Int64 // in all partitions
	pinned atomic.Int64 // responses that queued records point into
	wanted atomic.Int64 // the value of queued that awaitRoom waits for; 0 if it does not wait

	room    chan struct{} // capacity 1: queued has fallen to wanted
	refetch chan struct{} // capacity 1: a trimmed partition has room again
	renew   chan struct{} // capacity 1: the fetch sessions have outdated limits
}

// The approximate size of a record and of a header, without their contents.
const (
	recordBytes = 200
	headerBytes = 40
)

// minTrimBytes keeps a small BufferBytes from having ordinary fetches repeated.
const minTrimBytes = 4 << 20

func newBuffer(size int64) *buffer {
	b := &buffer{size: size, room: make(chan struct{}, 1), refetch: make(chan struct{}, 1), renew: make(chan struct{}, 1)}
	b.divide(1)
	return b
}

// divide sets the number of partitions that share the buffer.
func (b *buffer) divide(partitions int) { b.share.Store(b.size / int64(max(1, partitions))) }

// limit returns how many bytes a partition may hold before it is paused. A partition whose records
// are blocked borrows nothing from the others.
func (b *buffer) limit(blocked bool) int64 {
	if blocked {
		return b.share.Load()
	}
	return max(b.share.Load(), b.size-b.queued.Load())
}

// maxPollDelay is the longest that pacing delays the records of other partitions, per poll.
const maxPollDelay = 100 * time.Millisecond

// awaitRoom waits until the queues fit in the buffer, or handlers have freed as much as the last
// response added. Pausing alone would starve handlers that empty a share in less than a second:
// kgo resumes a partition only after the fetch in flight, which waits for kgo.FetchMaxWait if all
// partitions with a backlog were paused, and trimmed records wait for refetchInterval.
func (b *buffer) awaitRoom(ctx context.Context, last fetchLoad) {
	wanted := max(b.size, last.queued)
	if b.queued.Load() <= wanted {
		return
	}
	b.wanted.Store(wanted)
	defer b.wanted.Store(0)
	for timeout := time.After(maxPollDelay); b.queued.Load() > wanted; {
		select {
		case <-b.room:
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}

// A response is the memory of one poll. It is freed when no queued record points into it.
type response struct {
	buffer  *buffer
	queued  int64 // in the buffer before the poll
	crowded bool  // earlier responses take too much memory, so the records of this one are copied
	bytes   int64 // only the polling goroutine changes it, before done
	users   atomic.Int32
}

// newResponse is called after each poll, and done once its records are queued.
func (b *buffer) newResponse() *response {
	r := &response{buffer: b, queued: b.queued.Load(), crowded: b.pinned.Load() > b.size/2}
	r.users.Store(1)
	return r
}

// mayOvershoot reports whether a partition may keep records of the response beyond its share. The
// response itself does not count: it is in memory already, and a fast handler frees it soon.
func (r *response) mayOvershoot(blocked bool) bool {
	most := r.buffer.size + r.buffer.size/2
	if blocked {
		most = r.buffer.size / 4
	}
	return r.queued <= max(most, minTrimBytes)
}

// done takes the bytes that were read for the response, which also holds what kgo dropped.
func (r *response) done(read int64) fetchLoad {
	b := r.buffer
	load := fetchLoad{buffer: b.size, share: b.share.Load(), queued: r.queued, read: read, decoded: r.bytes}
	r.bytes = max(r.bytes, read)
	b.pinned.Add(r.bytes)
	r.release()
	return load
}

func (r *response) release() {
	if r.users.Add(-1) == 0 {
		r.buffer.pinned.Add(-r.bytes)
	}
}

// An allocation is the memory of the records that one poll returned for one partition. They share
// it until the last is handled. The partition's lock guards it.
type allocation struct {
	bytes    int64
	response *response // nil if the records were copied
	left     int       // ByKey: records that are not handled; 0 before the first is taken
}

func (p *partition) allocateLocked(bytes int64, in *response) *allocation {
	if in != nil {
		in.users.Add(1)
	}
	p.bytes += bytes
	p.buffer.queued.Add(bytes)
	return &allocation{bytes: bytes, response: in}
}

// freeLocked may be called more than once for an allocation.
func (p *partition) freeLocked(a *allocation) {
	if a == nil {
		return
	}
	p.bytes -= a.bytes
	if p.buffer.queued.Add(-a.bytes) <= p.buffer.wanted.Load() {
		signal(p.buffer.room)
	}
	if a.response != nil {
		a.response.release()
	}
	a.bytes, a.response = 0, nil
}

// payloadOf returns the bytes in a record's key, value and headers.
func payloadOf(r *kgo.Record) int64 {
	n := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return int64(n)
}

// sizeOf returns the memory that a record counts for.
func sizeOf(r *kgo.Record) int64 {
	return recordBytes + headerBytes*int64(len(r.Headers)) + payloadOf(r)
}

// copyRecords returns records that share no memory with a response.
func copyRecords(records []*kgo.Record) []*kgo.Record {
	var payload int64
	for _, r := range records {
		payload += payloadOf(r)
	}
	data := make([]byte, 0, payload)
	clone := func(b []byte) []byte {
		if b == nil {
			return nil // a tombstone, or no key
		}
		data = append(data, b...)
		return slices.Clip(data[len(data)-len(b):])
	}
	copies, pointers := make([]kgo.Record, len(records)), make([]*kgo.Record, len(records))
	for i, r := range records {
		c := &copies[i]
		*c = *r
		c.Key, c.Value, c.Headers = clone(r.Key), clone(r.Value), slices.Clone(r.Headers)
		for j, h := range c.Headers {
			c.Headers[j] = kgo.RecordHeader{Key: strings.Clone(h.Key), Value: clone(h.Value)}
		}
		pointers[i] = c
	}
	return pointers
}

// refetchInterval is the least time between two rewinds, each of which cancels kgo's fetches.
const refetchInterval = time.Second

// refetchTrimmed rewinds kgo to the first dropped record of each trimmed partition, whenever one
// of them has room again. Any rewind also starts new fetch sessions, which kgo has no other call for.
func (r *run) refetchTrimmed() {
	m := r.m
	for {
		renew := false
		select {
		case <-m.buffer.refetch:
		case <-m.buffer.renew:
			renew = true
		case <-r.halted:
			return
		}
		var trimmed []*partition
		m.polls.between(func() {
			m.mu.Lock()
			parts := m.list()
			m.mu.Unlock()
			if renew {
				for _, p := range parts {
					if p.rewindInPlace() {
						break
					}
				}
			}
			offsets := make(map[string]map[int32]kgo.EpochOffset)
			for _, p := range parts {
				if at := p.takeTrim(); at != nil {
					if offsets[p.topic] == nil {
						offsets[p.topic] = make(map[int32]kgo.EpochOffset)
					}
					offsets[p.topic][p.partition] = *at
					trimmed = append(trimmed, p)
				}
			}
			m.client.SetOffsets(offsets)
		})
		m.resumeFetching(trimmed...)
		select {
		case <-time.After(refetchInterval):
		case <-r.halted:
			return
		}
	}
}

// takeTrim returns where a trimmed partition has to be fetched next, and forgets it.
func (p *partition) takeTrim() *kgo.EpochOffset {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.trimmedAt
	if at == nil || p.phase != open {
		return nil
	}
	p.trimmedAt, p.rewound = nil, true
	return at
}

// rewindLocked has kgo fetch from offset again. After a rewind kgo treats an offset that is out of
// range as it does at the start, and may skip records by kgo.ConsumeResetOffset.
func (p *partition) rewindLocked(offset int64) {
	p.expected, p.trimmedAt = offset, &kgo.EpochOffset{Epoch: -1, Offset: offset}
	signal(p.buffer.refetch)
}

// rewindInPlace marks the partition for a rewind that drops nothing, and reports whether it did. It
// needs a backlog, because kgo cannot detect truncation until the next record, and it must have had
// records since its last rewind, because kgo ignores a repeated offset.
func (p *partition) rewindInPlace() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open || len(p.queue) == 0 || p.expected >= p.highest || p.trimmedAt != nil || p.rewound {
		return false
	}
	p.trimmedAt = &kgo.EpochOffset{Epoch: -1, Offset: p.expected}
	return true
}

// resumeFetching resumes those of the partitions that have room. The member's lock orders it with
// the pauses of dispatch.
func (m *Member) resumeFetching(parts ...*partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	resumed := make(map[string][]int32)
	for _, p := range parts {
		p.mu.Lock()
		paused, trimmed := p.paused, p.trimmedAt != nil
		p.mu.Unlock()
		switch {
		case paused || m.partitions[p.topicPartition] != p:
		case trimmed:
			signal(m.buffer.refetch)
		default:
			resumed[p.topic] = append(resumed[p.topic], p.partition)
		}
	}
	if len(resumed) > 0 {
		m.client.ResumeFetchPartitions(resumed)
	}
}

// signal wakes the goroutine that receives from c, whose capacity is 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
