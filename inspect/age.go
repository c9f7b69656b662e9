package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/oldest"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// addAges sets the age of each partition's oldest unprocessed record, and the time until retention
// may delete it.
func (in *Inspector) addAges(ctx context.Context, groups map[string]*Group, topics map[string]*rpc.TopicLeaders) []Problem {
	waiting, ends := map[oldest.Position][]*PartitionLag{}, map[rpc.PartitionID]int64{}
	lagging := map[string]bool{}
	for _, group := range groups {
		if group.Lag == nil {
			continue
		}
		for i := range group.Lag.Partitions {
			row := &group.Lag.Partitions[i]
			switch {
			case row.Start == nil || row.End == nil:
			case row.isBeyondEnd(): // the offset belongs to an earlier log
			case *row.Start == *row.End:
				row.Age = new(watch.Millis) // an empty log has no lag, even without a commit
			case row.Committed == nil:
			case *row.Committed == *row.End:
				row.Age = new(watch.Millis)
			default:
				p := rpc.PartitionID{Topic: row.Topic, Partition: row.Partition}
				position := oldest.Position{PartitionID: p, At: max(*row.Committed, *row.Start)}
				waiting[position] = append(waiting[position], row)
				ends[p], lagging[row.Topic] = *row.End, true
			}
		}
	}
	if len(waiting) == 0 {
		sumAges(groups)
		return nil
	}
	retentions := oldest.Retentions(ctx, in.cluster, slices.Sorted(maps.Keys(lagging)))
	records, failed := in.oldest.Find(ctx, oldest.Search{
		Cluster: in.cluster, Topics: topics, Ends: ends,
		Cacheable: func(topic string) bool { return retentions[topic].Cacheable },
		ByTime:    in.cluster.Limiter == nil, // too slow under a rate limit: about twenty requests
	}, slices.Collect(maps.Keys(waiting)))
	for position, record := range records {
		now := time.Now()
		age, known := record.Age(now)
		if !known {
			continue
		}
		for _, row := range waiting[position] {
			row.Age = new(watch.Millis(age))
			row.LostIn = retentions[row.Topic].LostIn(record, now)
			if record.Due.After(now) {
				row.DueIn = new(watch.Millis(record.Due.Sub(now)))
			}
		}
	}
	sumAges(groups)
	// READ is optional, so a denial is not worth a warning on every call.
	maps.DeleteFunc(failed, func(_ rpc.PartitionID, err error) bool { return errors.Is(err, kerr.TopicAuthorizationFailed) })
	if len(failed) == 0 {
		return nil
	}
	first := slices.SortedFunc(maps.Keys(failed), rpc.ComparePartitions)[0]
	return []Problem{problem.From(failed[first], first.Topic, fmt.Sprintf("read the age of the oldest unprocessed record in %d partitions, such as %s-%d", len(failed), first.Topic, first.Partition),
		fmt.Sprintf("READ on the topic %q", first.Topic))}
}

// sumAges sets each group's Age to the maximum of its partitions, or nil if any is unknown, and its
// LostIn to the minimum.
func sumAges(groups map[string]*Group) {
	for _, group := range groups {
		if group.Lag == nil {
			continue
		}
		maxAge := new(watch.Millis)
		for _, row := range group.Lag.Partitions {
			if row.Age == nil {
				maxAge = nil
			} else if maxAge != nil {
				maxAge = new(max(*maxAge, *row.Age))
			}
			if row.LostIn != nil && (group.Lag.LostIn == nil || *row.LostIn < *group.Lag.LostIn) {
				group.Lag.LostIn = row.LostIn
			}
		}
		group.Lag.Age = maxAge
	}
}

// Older reports whether the group has an unprocessed record older than the given age, or returns
// nil if that is unknown. It requires [GroupDetails].Age. The receiver may be nil.
func (l *GroupLag) Older(than time.Duration) *bool {
	if l == nil {
		return nil
	}
	for _, row := range l.Partitions {
		if row.Age != nil && row.Age.Duration() > than {
			return new(true)
		}
	}
	if l.Age == nil {
		return nil
	}
	return new(false)
}
