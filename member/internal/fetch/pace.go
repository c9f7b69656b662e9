package fetch

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// pollsPerCall is how many polls one handler call is worth.
	pollsPerCall = 4
	// maxPause is the longest pause. A record can wait for two, because kgo fetches one response ahead.
	maxPause = 10 * time.Millisecond
	// minPause is the shortest pause that is worth a timer.
	minPause = time.Millisecond
	// unpacedAfterAdd is how long a new partition without records prevents a pause, which would delay its handover.
	unpacedAfterAdd = time.Second
)

// A pace decides on the pause after one poll. A fetch costs the client and the broker far more than a few
// records do, so there is a pause if all records of the poll only joined the queue behind a slow call.
type pace struct {
	topics   []string      // that the poll had records for
	shortest time.Duration // of the calls that they wait for
}

// isRuledOut reports whether further partitions can make no difference.
func (p *pace) isRuledOut() bool { return p.topics != nil && p.shortest < pollsPerCall*minPause }

// observe is called before a partition gets its polled records, at least one.
func (p *pace) observe(partition Partition, polled *kgo.FetchPartition) {
	if p.isRuledOut() {
		return
	}
	_, state := snapshot(partition)
	call := state.CallTime
	hasBacklog := polled.Records[len(polled.Records)-1].Offset+1 < polled.HighWatermark
	if hasBacklog {
		call = 0
	}
	if p.topics == nil || call < p.shortest {
		p.shortest = call
	}
	if topic := partition.ID().Topic; !slices.Contains(p.topics, topic) {
		p.topics = append(p.topics, topic)
	}
}

// pause returns the time until the next poll, for a member that owns partitions of that many topics.
func (p *pace) pause(topics int) time.Duration {
	if p.isRuledOut() {
		return 0
	}
	limit := maxPause
	if len(p.topics) < topics { // the handler of another topic may be fast, and should wait for one maxPause at most
		limit /= 2
	}
	return min(p.shortest/pollsPerCall, limit)
}
