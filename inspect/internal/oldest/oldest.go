// Package oldest finds a group's oldest unprocessed record in a partition.
package oldest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

const (
	// cacheTTL is how long an unused cache entry is kept.
	cacheTTL = 10 * time.Minute
	// maxCached bounds the cache to about 10 MB.
	maxCached = 100_000
)

// Position is the offset at which a group resumes in a partition.
type Position struct {
	rpc.PartitionID
	At int64
}

// Record describes the first record at or after a position. Transaction markers and aborted records
// are skipped; records of open transactions count.
type Record struct {
	// None is set if there is no such record before the log end.
	None bool
	// Offset is the record's offset, or [progress.Unread] if only its timestamp is known.
	Offset int64
	// Written is the record's timestamp.
	Written time.Time
	// Due is when a record in a retry topic is due. It is zero for other records, or if unknown.
	Due time.Time
}

// OffsetBefore returns the record's offset, or end if there is no record.
func (r Record) OffsetBefore(end int64) int64 {
	if r.None {
		return end
	}
	return r.Offset
}

// Age returns the record's age at the given time, or how long a retry record is overdue. It is 0 if
// there is no record, and false if the timestamp is invalid.
func (r Record) Age(at time.Time) (time.Duration, bool) {
	if !r.None && !r.Due.IsZero() {
		return max(at.Sub(r.Due), 0), true
	}
	return r.sinceWritten(at)
}

// sinceWritten returns false for an invalid timestamp: Kafka before 0.10 wrote none, and some
// producers write future times.
func (r Record) sinceWritten(at time.Time) (time.Duration, bool) {
	if r.None {
		return 0, true
	}
	age := at.Sub(r.Written)
	return max(age, 0), r.Written.UnixMilli() >= 0 && age > -time.Minute
}

type warnOfDenialsKey struct{}

// WarnOfDenials returns a context whose call warns of each topic where READ is denied. Otherwise READ is optional,
// and a denial is not worth a warning on every call.
func WarnOfDenials(ctx context.Context) context.Context {
	return context.WithValue(ctx, warnOfDenialsKey{}, true)
}

// WarnsOfDenials reports whether ctx derives from [WarnOfDenials].
func WarnsOfDenials(ctx context.Context) bool { return ctx.Value(warnOfDenialsKey{}) != nil }

// Finder finds records and caches them. It is safe for concurrent use.
type Finder struct {
	inflater func() (kgo.Decompressor, error)

	mu    sync.Mutex
	found map[Position]cacheEntry
}

type cacheEntry struct {
	Record
	topic [16]byte // topic ID, to detect a recreated topic
	end   int64    // log end offset, which invalidates a None result when it moves
	used  time.Time
}

// New returns a Finder. inflater is called when the first record is read.
func New(inflater func() (kgo.Decompressor, error)) *Finder {
	return &Finder{inflater: inflater, found: map[Position]cacheEntry{}}
}

// Search has the parameters of [Finder.Find].
type Search struct {
	Cluster *rpc.Cluster
	Topics  map[string]*rpc.TopicLeaders
	// Ends are the partitions' end offsets.
	Ends map[rpc.PartitionID]int64
	// Cacheable reports whether a topic's results may be cached. Those of a compacted topic may not,
	// because the record at an offset can disappear.
	Cacheable func(topic string) bool
	// ByTime falls back to a timestamp search where READ is denied.
	ByTime bool
}

// Find returns the record at each position, and the errors by partition. Positions in one partition
// share fetches, and cached results are reused. It reads at most [rpc.RecordBytes], and requires
// READ on the topics.
func (f *Finder) Find(ctx context.Context, s Search, positions []Position) (map[Position]Record, map[rpc.PartitionID]error) {
	records, failed := make(map[Position]Record, len(positions)), map[rpc.PartitionID]error{}
	waiting := f.lookUpCached(s, positions, records)
	if len(waiting) == 0 {
		return records, failed
	}
	inflater, err := f.inflater()
	var bytes atomic.Int64
	bytes.Store(rpc.RecordBytes)
	byLeader := map[int32][]rpc.PartitionID{}
	for _, p := range slices.SortedFunc(maps.Keys(waiting), rpc.PartitionID.Compare) {
		if err != nil {
			failed[p] = err
			continue
		}
		slices.Sort(waiting[p])
		waiting[p] = slices.Compact(waiting[p])
		leader := rpc.LeaderIn(s.Topics, p)
		byLeader[leader] = append(byLeader[leader], p)
	}
	var mu sync.Mutex
	var reading sync.WaitGroup
	slots := make(chan struct{}, rpc.MaxConcurrentBrokers)
	for leader, partitions := range byLeader {
		slots <- struct{}{}
		reading.Go(func() {
			defer func() { <-slots }()
			left := make(map[rpc.PartitionID][]int64, len(partitions))
			for _, p := range partitions {
				left[p] = waiting[p]
			}
			for len(partitions) > 0 {
				wanted := make([]rpc.RecordsFrom, len(partitions))
				for i, p := range partitions {
					wanted[i] = rpc.RecordsFrom{PartitionID: p, At: left[p][0]}
				}
				end := func(p rpc.PartitionID) int64 { return s.Ends[p] }
				s.Cluster.FirstRecords(ctx, leader, wanted, end, &bytes, inflater, func(from rpc.RecordsFrom) {
					mu.Lock()
					defer mu.Unlock()
					if from.Err != nil {
						failed[from.PartitionID] = from.Err
						left[from.PartitionID] = nil
						return
					}
					left[from.PartitionID] = f.resolve(s, from, left[from.PartitionID], records)
				})
				partitions = slices.DeleteFunc(partitions, func(p rpc.PartitionID) bool { return len(left[p]) == 0 })
			}
		})
	}
	reading.Wait()
	if s.ByTime {
		f.findByTime(ctx, s, waiting, records, failed)
	}
	return records, failed
}

// findByTime searches the partitions where READ is denied. It skips positions with a lag of one,
// because that offset is often a transaction marker.
func (f *Finder) findByTime(ctx context.Context, s Search, waiting map[rpc.PartitionID][]int64, records map[Position]Record, failed map[rpc.PartitionID]error) {
	denied := map[rpc.PartitionID][]int64{}
	for p, err := range failed {
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			denied[p] = slices.DeleteFunc(slices.Clone(waiting[p]), func(at int64) bool { return !progress.HasRecords(at, s.Ends[p]) })
		}
	}
	for position, record := range byTime(ctx, s, denied) {
		if delay := memberbytes.NamedDelay(position.Topic); delay > 0 {
			record.Due = record.Written.Add(delay)
		}
		records[position] = record
		if s.Cacheable(position.Topic) {
			f.store(s, position, record)
		}
	}
}

// resolve resolves the sorted offsets that the fetched records cover, and returns the rest. An empty
// fetch result means that none of the offsets has a record.
func (f *Finder) resolve(s Search, from rpc.RecordsFrom, positions []int64, records map[Position]Record) []int64 {
	rest := from.Records
	for len(positions) > 0 {
		record := Record{None: true}
		if len(from.Records) > 0 {
			for len(rest) > 0 && rest[0].Offset < positions[0] {
				rest = rest[1:]
			}
			if len(rest) == 0 {
				return positions
			}
			record = Record{Offset: rest[0].Offset, Written: rest[0].Timestamp, Due: memberbytes.DueTime(rest[0])}
		}
		position := Position{from.PartitionID, positions[0]}
		records[position] = record
		if !from.Open && s.Cacheable(position.Topic) {
			f.store(s, position, record)
		}
		positions = positions[1:]
	}
	return nil
}

// lookUpCached copies cached results to records, and returns the offsets that must be read.
func (f *Finder) lookUpCached(s Search, positions []Position, records map[Position]Record) map[rpc.PartitionID][]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(f.found, func(_ Position, r cacheEntry) bool { return now.Sub(r.used) > cacheTTL })
	waiting := map[rpc.PartitionID][]int64{}
	for _, position := range positions {
		known, ok := f.found[position]
		isCached := ok && known.topic == s.topicID(position.Topic)
		mayHaveRecordNow := known.None && known.end != s.Ends[position.PartitionID]
		if !isCached || mayHaveRecordNow || !s.Cacheable(position.Topic) {
			waiting[position.PartitionID] = append(waiting[position.PartitionID], position.At)
			continue
		}
		known.used = now
		f.found[position] = known
		records[position] = known.Record
	}
	return waiting
}

func (f *Finder) store(s Search, position Position, record Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.found) < maxCached {
		f.found[position] = cacheEntry{Record: record, topic: s.topicID(position.Topic), end: s.Ends[position.PartitionID], used: time.Now()}
	}
}

func (s Search) topicID(topic string) [16]byte {
	if t := s.Topics[topic]; t != nil {
		return t.ID
	}
	return [16]byte{}
}
