package oldest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
)

const (
	// precision is the maximum error of a timestamp found with ListOffsets.
	precision = time.Second
	// maxSteps bounds the requests to each leader. A week of records takes about twenty.
	maxSteps = 100
)

// sample is one ListOffsets result: the first record at or after the requested time.
type sample struct {
	requested int64 // milliseconds
	offset    int64 // negative if there is none
	time      int64
}

// byTime finds record timestamps by binary search with ListOffsets, which requires only DESCRIBE.
// It assumes that every offset is a record and that timestamps are in order.
func byTime(ctx context.Context, s Search, waiting map[rpc.PartitionID][]int64) map[Position]Record {
	var mu sync.Mutex
	records := map[Position]Record{}
	byLeader := map[int32][]rpc.PartitionID{}
	for p := range waiting {
		if leader := rpc.LeaderIn(s.Topics, p); leader >= 0 {
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	var searching sync.WaitGroup
	for leader, partitions := range byLeader {
		searching.Go(func() {
			samples := map[rpc.PartitionID][]sample{}
			for range maxSteps {
				wanted := map[rpc.PartitionID]int64{}
				for _, p := range partitions {
					for _, at := range waiting[p] {
						mu.Lock()
						_, found := records[Position{p, at}]
						mu.Unlock()
						if found {
							continue
						}
						written, next := narrow(samples[p], at)
						if next >= 0 {
							wanted[p] = next
							break // a partition may appear only once per request
						}
						mu.Lock()
						records[Position{p, at}] = Record{Offset: progress.Unread, Written: time.UnixMilli(written)}
						mu.Unlock()
					}
				}
				if len(wanted) == 0 {
					return
				}
				results, err := s.Cluster.OffsetsAfter(ctx, leader, wanted)
				if err != nil {
					return
				}
				for p, requested := range wanted {
					if result, ok := results[p]; ok {
						samples[p] = append(samples[p], sample{requested, result.Offset, result.Timestamp})
					} else {
						partitions = slices.DeleteFunc(partitions, func(other rpc.PartitionID) bool { return other == p })
					}
				}
			}
		})
	}
	searching.Wait()
	return records
}

// narrow performs one search step for the record at an offset. If next is negative, written is the
// record's timestamp; otherwise next is the timestamp to request.
func narrow(samples []sample, at int64) (written, next int64) {
	if len(samples) == 0 {
		return 0, 0 // start with the first record
	}
	before, after := int64(-1), time.Now().Add(time.Minute).UnixMilli()
	for _, s := range samples {
		switch {
		case s.offset == at, s.requested == 0 && s.offset > at: // exact, or the log starts after at
			return s.time, -1
		case s.offset >= 0 && s.offset < at:
			before = max(before, s.time)
		default:
			after = min(after, s.requested)
		}
	}
	if before < 0 || after-before <= precision.Milliseconds() {
		return before, -1
	}
	return 0, before + (after-before)/2
}
