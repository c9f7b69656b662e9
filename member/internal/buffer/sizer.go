package buffer

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

const (
	// maxFetchBytes arrive within the timeout of a fetch on any link on which kgo's 50 MiB do
	// within kgo's timeout, which is longer by the difference in FetchMaxWait.
	maxFetchBytes          = 32 << 20
	minFetchBytes          = 1 << 20
	minPartitionFetchBytes = 16 << 10

	// slowFetch is the read time from which a link is not given larger fetches.
	slowFetch = time.Second

	// batchMemory is how long the size of a batch counts after the last one that was as large.
	batchMemory = 10 * time.Second
)

// A Sizer adapts the limits of fetch requests, unless the user set them. Fetches grow while
// handlers keep up, because large ones cost the broker least. Once handlers fall behind, less of each
// partition is requested, so that the buffer feeds more partitions in parallel.
//
// If the buffer follows the demand, that lowers the partition limit further.
type Sizer struct {
	mu                       sync.Mutex
	update                   func(total, partition int32)
	buffer                   *Buffer
	initial, current         fetchSizes
	applied                  fetchSizes // current, lowered to the demand
	minBytes                 int64      // kgo.FetchMinBytes; a broker delays a smaller response
	setsTotal, setsPartition bool
	wasLarge                 bool  // the previous response
	inSessions               int32 // the largest partition limit that a fetch session may still apply
	batch                    int64 // the largest recent batch that the partition limit has to fit
	batchAt                  time.Time
	batches                  batchStats

	read         atomic.Int64 // bytes since the last poll
	slow         atomic.Bool  // the last fetch took at least slowFetch
	largestBatch atomic.Int64 // as sent, since the last poll
}

// fetchSizes are the limits of a fetch request, in bytes.
type fetchSizes struct{ total, partition int32 }

// Options returns the client's options for the first fetch, to precede those of the user.
func (s *Sizer) Options(bufferBytes int64, user []kgo.Opt) []kgo.Opt {
	total := int32(min(max(bufferBytes/8, minFetchBytes), maxFetchBytes))
	s.setsTotal = !slices.ContainsFunc(user, func(opt kgo.Opt) bool { return kgox.OptionName(opt) == "FetchMaxBytes" })
	s.setsPartition = true
	for _, opt := range user {
		if kgox.OptionName(opt) == "FetchMaxPartitionBytes" { // kgo would lower it to the total
			total = max(total, kgox.ValueOf[int32](opt, kgo.FetchMaxPartitionBytes))
			s.setsPartition = false
		}
	}
	return []kgo.Opt{kgo.FetchMaxBytes(total)}
}

// Attach reads the limits from the client that was created with Options.
func (s *Sizer) Attach(client *kgo.Client, buffer *Buffer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update = client.UpdateFetchMaxBytes
	s.initial = fetchSizes{kgox.Value[int32](client, kgo.FetchMaxBytes), kgox.Value[int32](client, kgo.FetchMaxPartitionBytes)}
	s.current = s.initial
	s.applied = s.initial
	s.buffer = buffer
	s.minBytes = int64(kgox.Value[int32](client, kgo.FetchMinBytes))
	// kgo checks this limit only against the initial size.
	s.setsTotal = s.setsTotal && kgox.Value[int32](client, kgo.BrokerMaxReadBytes) >= 2*maxFetchBytes
}

// ObserveResponse records the read of a fetch response.
func (s *Sizer) ObserveResponse(bytes int, took time.Duration, err error) {
	s.read.Add(int64(bytes))
	s.slow.Store(took >= slowFetch)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffer == nil { // a fetch has returned before Attach
		return
	}
	s.buffer.checkBehind()
	if err != nil && took >= slowFetch { // no poll follows a fetch that times out
		s.current = s.initial
	}
	s.applyLocked() // the next fetch is sent before Resize
}

// ObserveBatch records the size of a fetched batch.
func (s *Sizer) ObserveBatch(batch kgo.FetchBatchMetrics) {
	s.batches.observe(batch)
	if size := int64(batch.CompressedBytes); size > s.largestBatch.Load() {
		s.largestBatch.Store(size) // a race between brokers only makes the estimate smaller
	}
}

// A Load is what a poll shows, in bytes.
type Load struct {
	buffer, share int64
	queued        int64 // before the poll
	read, decoded int64
	largestBatch  int64
	slow          bool
}

// Resize sets the limits of the next fetches, and reports whether they need new fetch sessions.
//
// A broker keeps a partition's limit in the session, and kgo sends a new limit only with a new
// offset. So each waiting partition is fetched once more with the old limit. With a backlog in many
// partitions, the first of them would fill the buffer and leave the other handlers idle.
func (s *Sizer) Resize(load Load) (outdated bool) {
	if load.decoded == 0 {
		return false
	}
	load.largestBatch = s.largestBatch.Swap(0)
	load.slow = s.slow.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.batches.update(load.largestBatch)
	s.inSessions = max(s.inSessions, s.applied.partition)
	s.current = s.next(load)
	s.applyLocked()
	outdated = s.IsFull(load) && s.current.partition < s.inSessions/2
	if outdated {
		s.inSessions = 0
	}
	return outdated
}

// IsFull reports whether a response took much of the total limit, so more partitions may be waiting.
func (s *Sizer) IsFull(load Load) bool { return load.read >= int64(s.initial.total)/2 }

// IsLarge reports whether a response was full, and took much of the buffer. Those of several brokers must not be
// left to add up in one poll, which is never trimmed if the buffer had room before it.
func (s *Sizer) IsLarge(load Load) bool { return s.IsFull(load) && load.decoded > load.buffer/4 }

func (s *Sizer) applyLocked() {
	next := s.current
	if s.setsPartition && s.buffer.demand.followed.Load() {
		next.partition = int32(min(int64(next.partition), s.demandLimit()))
	}
	if next != s.applied {
		s.applied = next
		s.update(next.total, next.partition)
	}
}

// demandLimit returns the partition limit that the handlers need. The first fetch cannot be made small: its limit
// stays in the session, and each partition with a larger batch would need a fetch of its own.
func (s *Sizer) demandLimit() int64 {
	bytes, limited := s.buffer.fetchBytes()
	if !limited || !s.batches.isKnown() {
		return math.MaxInt32
	}
	return max(s.batches.limitFor(bytes), s.minBytes)
}

// batchHeaderBytes is at least what kgo leaves out of the size of a batch.
const batchHeaderBytes = 128

func (s *Sizer) next(load Load) fetchSizes {
	next := s.initial
	behind := isBehind(load.queued, load.buffer)
	large := load.read >= int64(s.initial.total)/4
	// Whether handlers keep up shows only after a large response.
	if s.setsTotal && large && s.wasLarge && !behind && !load.slow {
		// Two fetches may arrive before a handler that stops is noticed.
		room := float64(load.buffer) * 5 / 8
		next.total = int32(max(float64(next.total), min(room*float64(load.read)/float64(load.decoded), maxFetchBytes)))
	}
	s.wasLarge = large
	if s.setsPartition {
		partition := max(load.share/2, minPartitionFetchBytes, s.fitBatches(load))
		// Handlers keep up, or few partitions have a backlog and there is room. The limit grows in
		// steps, because the queues may have run empty only for a moment.
		smallBacklog := !large && load.queued <= load.buffer
		if !behind || smallBacklog {
			partition = max(partition, 2*int64(s.current.partition))
		}
		next.partition = int32(min(partition, int64(next.partition)))
	}
	return next
}

// fitBatches returns the partition limit that recent batches need. A broker returns only one batch
// per fetch that exceeds the limit, which is a useful brake only for batches that overshoot the share
// by far. One response does not show the need: its batches may be small because no larger one fit.
func (s *Sizer) fitBatches(load Load) int64 {
	now := time.Now()
	if now.Sub(s.batchAt) > batchMemory || s.batch > 2*load.share {
		s.batch = 0
	}
	if s.batch <= load.largestBatch && load.largestBatch <= 2*load.share {
		s.batch, s.batchAt = load.largestBatch, now
	}
	return s.batch + batchHeaderBytes
}

// TakeRead returns the bytes that were fetched since the last call.
func (s *Sizer) TakeRead() int64 { return s.read.Swap(0) }

// Initial returns the client's configured limits for a whole fetch and for one partition.
func (s *Sizer) Initial() (total, partition int32) { return s.initial.total, s.initial.partition }
