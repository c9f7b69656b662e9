package poll

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/oldest"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// stuck is a committed offset that has lag and has not advanced since a given time.
type stuck struct {
	committed int64
	since     time.Time
	// oldest is the first unprocessed record, or nil until it has been read.
	oldest    *oldest.Record
	retention oldest.Retention
}

// due returns when the oldest record of a retry topic is due, or zero for other topics. If the
// record could not be read, it returns an upper bound: the time the lag was first seen plus the
// delay in the topic's name.
func (s *stuck) due(topic string) time.Time {
	if s == nil {
		return time.Time{}
	}
	if s.oldest != nil && !s.oldest.Written.IsZero() {
		return s.oldest.Due
	}
	if delay := memberbytes.NamedDelay(topic); delay > 0 {
		return s.since.Add(delay)
	}
	return time.Time{}
}

// stuckOffsets has the stuck offsets by group and partition.
type stuckOffsets struct {
	of map[string]map[rpc.PartitionID]*stuck
}

// readStuck tracks offsets that do not advance. Once one is old enough to be reported as a
// stall, it reads the oldest unprocessed record there, once.
func (l *lagPoll) readStuck(ctx context.Context, at time.Time, ends map[rpc.PartitionID]int64) {
	before, due := l.stuck.of, map[oldest.Position][]*stuck{}
	l.stuck.of = map[string]map[rpc.PartitionID]*stuck{}
	for group, offsets := range l.committed {
		l.stuck.of[group] = map[rpc.PartitionID]*stuck{}
		for p, committed := range offsets {
			if end, known := ends[p]; !known || committed >= end {
				continue
			}
			was := before[group][p]
			if was == nil || was.committed != committed {
				was = &stuck{committed: committed, since: at}
			}
			l.stuck.of[group][p] = was
			if was.oldest == nil && at.Sub(was.since) >= cmp.Or(l.opts.StallAfter, watch.DefaultStallAfter) && l.hasMembers(group) {
				place := oldest.Position{PartitionID: p, At: committed}
				due[place] = append(due[place], was)
			}
		}
	}
	if len(due) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	topics := map[string]bool{}
	for place := range due {
		topics[place.Topic] = true
	}
	limited := *l.Cluster
	limited.Limiter = l.limiter
	records, failed := l.Oldest.Find(ctx, oldest.Search{
		Cluster: &limited, Topics: l.leaders, Ends: ends,
		Cacheable: func(string) bool { return false }, // cached in stuck instead
	}, slices.Collect(maps.Keys(due)))
	retention := oldest.Retentions(ctx, &limited, wire.SortedKeys(topics))
	for place, of := range due {
		// Without READ, store an empty record so that the fetch is not repeated.
		if record, found := records[place]; found || errors.Is(failed[place.PartitionID], kerr.TopicAuthorizationFailed) {
			for _, s := range of {
				s.oldest, s.retention = &record, retention[place.Topic]
			}
		}
	}
}

// oldestOf returns the group's stuck offsets whose oldest record has been read.
func (l *lagPoll) oldestOf(group string) map[rpc.PartitionID]stuck {
	found := map[rpc.PartitionID]stuck{}
	for p, s := range l.stuck.of[group] {
		if s.oldest != nil {
			found[p] = *s
		}
	}
	return found
}

// addAges adds to stall events the age of the oldest record and the time until it may be deleted.
func addAges(events []watch.Event, stuck map[rpc.PartitionID]stuck) []watch.Event {
	for _, e := range events {
		if e.Lag == nil || !e.Lag.Stalled {
			continue
		}
		found, ok := stuck[rpc.PartitionID{Topic: e.Lag.Topic, Partition: e.Lag.Partition}]
		if !ok {
			continue
		}
		if age, known := found.oldest.Age(e.At); known {
			e.Lag.Age, e.Lag.LostIn = new(watch.Millis(age)), found.retention.LostIn(*found.oldest, e.At)
		}
	}
	return events
}

func (l *lagPoll) hasMembers(group string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.names[group]
	return known != nil && len(known.topics) > 0
}
