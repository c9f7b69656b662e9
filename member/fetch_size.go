package member

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxFetchBytes arrive within the timeout of a fetch on any link on which kgo's 50 MiB do
	// within kgo's timeout, which is longer by the difference in FetchMaxWait.
	maxFetchBytes          = 32 << 20
	minFetchBytes          = 1 << 20
	minPartitionFetchBytes = 16 << 10

	// slowFetch is the read time from which a link is not given larger fetches.
	slowFetch = time.Second
)

// A fetchSizer adapts the limits of fetch requests, unless the user set them. Fetches grow while
// handlers keep up, because large ones cost the broker least. Once handlers fall behind, less of each
// partition is requested, so that the buffer feeds more partitions in parallel.
//
// It is a hook of the client.
type fetchSizer struct {
	mu                       sync.Mutex
	update                   func(total, partition int32)
	initial, current         fetchSizes
	setsTotal, setsPartition bool
	wasLarge                 bool // the previous response

	read         atomic.Int64 // bytes since the last poll
	slow         atomic.Bool  // the last fetch was
	largestBatch atomic.Int64 // as sent, since the last poll
}

// fetchSizes are the limits of a fetch request, in bytes.
type fetchSizes struct{ total, partition int32 }

// options returns the client's options for the first fetch, to precede those of the user.
func (s *fetchSizer) options(bufferBytes int64, user []kgo.Opt) []kgo.Opt {
	total := int32(min(max(bufferBytes/8, minFetchBytes), maxFetchBytes))
	s.setsTotal = !slices.ContainsFunc(user, func(opt kgo.Opt) bool { return optionName(opt) == "FetchMaxBytes" })
	s.setsPartition = true
	for _, opt := range user {
		if optionName(opt) == "FetchMaxPartitionBytes" { // kgo would lower it to the total
			total, s.setsPartition = max(total, valueOf[int32](opt, kgo.FetchMaxPartitionBytes)), false
		}
	}
	return []kgo.Opt{kgo.FetchMaxBytes(total), kgo.WithHooks(s)}
}

func (s *fetchSizer) attach(client *kgo.Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update = client.UpdateFetchMaxBytes
	s.initial = fetchSizes{optValue[int32](client, kgo.FetchMaxBytes), optValue[int32](client, kgo.FetchMaxPartitionBytes)}
	s.current = s.initial
	// kgo checks this limit only against the initial size.
	s.setsTotal = s.setsTotal && optValue[int32](client, kgo.BrokerMaxReadBytes) >= 2*maxFetchBytes
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (s *fetchSizer) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, took time.Duration, err error) {
	if key != int16(kmsg.Fetch) {
		return
	}
	s.read.Add(int64(bytes))
	s.slow.Store(took >= slowFetch)
	if err != nil && took >= slowFetch { // no poll follows a fetch that times out
		s.mu.Lock()
		defer s.mu.Unlock()
		s.applyLocked(s.initial)
	}
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (s *fetchSizer) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	if size := int64(batch.CompressedBytes); size > s.largestBatch.Load() {
		s.largestBatch.Store(size) // a race between brokers only makes the estimate smaller
	}
}

// A fetchLoad is what a poll shows, in bytes.
type fetchLoad struct {
	buffer, share int64
	queued        int64 // before the poll
	read, decoded int64
	largestBatch  int64
	slow          bool
}

// resize sets the limits of the next fetches.
func (s *fetchSizer) resize(load fetchLoad) {
	if load.decoded == 0 {
		return
	}
	load.largestBatch, load.slow = s.largestBatch.Swap(0), s.slow.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyLocked(s.next(load))
}

func (s *fetchSizer) applyLocked(next fetchSizes) {
	if next != s.current {
		s.current = next
		s.update(next.total, next.partition)
	}
}

// batchHeaderBytes is at least what kgo leaves out of the size of a batch.
const batchHeaderBytes = 128

func (s *fetchSizer) next(load fetchLoad) fetchSizes {
	next := s.initial
	behind := load.queued > load.buffer/8
	large := load.read >= int64(s.initial.total)/4
	// Whether handlers keep up shows only after a large response.
	if s.setsTotal && large && s.wasLarge && !behind && !load.slow {
		// Two fetches may arrive before a handler that stops is noticed.
		room := float64(load.buffer) * 5 / 8
		next.total = int32(max(float64(next.total), min(room*float64(load.read)/float64(load.decoded), maxFetchBytes)))
	}
	s.wasLarge = large
	if s.setsPartition && behind {
		partition := max(load.share/2, minPartitionFetchBytes)
		switch {
		case !large && load.queued <= load.buffer: // few partitions have a backlog, and there is room
			partition = max(partition, 2*int64(s.current.partition))
		case load.largestBatch <= 2*load.share:
			// A broker returns only one batch per fetch that exceeds the partition limit. That is
			// a useful brake only for batches that overshoot the share by far.
			partition = max(partition, load.largestBatch+batchHeaderBytes)
		}
		next.partition = int32(min(partition, int64(next.partition)))
	}
	return next
}
