package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/oldest"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/median"
)

// clockTolerance is the largest difference between clocks that polling delays and batching can explain.
const clockTolerance = 5 * time.Second

// clocks says how far other clocks are ahead of the local clock.
type clocks struct {
	// coordinator is 0 unless it visibly differs. If atLeast is set, it is only a lower bound.
	coordinator time.Duration
	atLeast     bool
	producers   map[rpc.PartitionID]time.Duration
}

// producerClocks measures the producers' clocks in lagging partitions, by the timestamp of a record that
// arrived between two samples.
func (in *Inspector) producerClocks(ctx context.Context, samples lagSamples) map[rpc.PartitionID]time.Duration {
	var positions []oldest.Position
	ends := map[rpc.PartitionID]int64{}
	topics := map[string]bool{}
	for p, last := range samples[len(samples)-1].offsets {
		first := samples[0].offsets[p]
		if first.hasLag() && last.hasLag() && first.end < last.end {
			positions = append(positions, oldest.Position{PartitionID: p, At: first.end})
			ends[p], topics[p.Topic] = last.end, true
		}
	}
	if len(positions) == 0 {
		return nil
	}
	ctx, cancel := rpc.Step(ctx, rpc.Third)
	defer cancel()
	leaders := in.cluster.Leaders(ctx, wire.SortedKeys(topics), nil).ByName
	records, _ := in.oldest.Find(ctx, oldest.Search{Cluster: in.cluster, Topics: leaders, Ends: ends, Cacheable: func(string) bool { return false }}, positions)
	ahead := map[rpc.PartitionID]time.Duration{}
	for position, record := range records {
		if record.None || !record.Due.IsZero() || record.Written.UnixMilli() < 0 {
			continue
		}
		after, by := samples.arrival(position.PartitionID, record.Offset)
		ahead[position.PartitionID] = 0
		if record.Written.Before(after.Add(-time.Second)) {
			ahead[position.PartitionID] = record.Written.Sub(after)
		} else if record.Written.After(by.Add(time.Second)) {
			ahead[position.PartitionID] = record.Written.Sub(by)
		}
	}
	return ahead
}

// producerAhead returns how far a partition's timestamps are ahead of the coordinator's clock, or 0 if
// that was not measured.
func (c *clocks) producerAhead(p rpc.PartitionID) time.Duration {
	if ahead, isMeasured := c.producers[p]; isMeasured {
		return ahead - c.coordinator
	}
	return 0
}

// compareWithLog measures the coordinator's clock by the commits that both polls and the log show.
// Without any, it can only notice log entries from the future.
func (c *clocks) compareWithLog(polled, logged []explain.Observation, written map[explain.Commit]time.Time, now time.Time) {
	var ahead []time.Duration
	for _, o := range polled {
		if o.Commit != nil && !written[*o.Commit].IsZero() {
			ahead = append(ahead, written[*o.Commit].Sub(o.At))
		}
	}
	if len(ahead) > 0 {
		if skew := median.Upper(ahead, 0); skew.Abs() > clockTolerance {
			c.coordinator = skew
		}
		return
	}
	for _, o := range logged {
		if skew := o.At.Sub(now); skew > max(c.coordinator, clockTolerance) {
			c.coordinator, c.atLeast = skew, true
		}
	}
	if c.atLeast && len(c.producers) > 0 {
		if skew := median.Upper(slices.Collect(maps.Values(c.producers)), 0); skew >= c.coordinator-clockTolerance {
			c.coordinator, c.atLeast = skew, false // two clocks agree that the local clock is behind
		}
	}
}

// warnings reports the clocks that disagree.
func (c *clocks) warnings(group string) (all []Problem) {
	describe := func(ahead time.Duration) string {
		if ahead < 0 {
			return fmt.Sprint(-ahead.Round(time.Second), " behind")
		}
		return fmt.Sprint(ahead.Round(time.Second), " ahead of")
	}
	if c.coordinator != 0 {
		skew := describe(-c.coordinator)
		if c.atLeast {
			skew = "at least " + skew
		}
		all = append(all, Problem{
			Code: CodeClockSkew, Target: group,
			Message: fmt.Sprintf("the local clock is %s the coordinator's clock, so --since selects a shifted period, and times are shown by the coordinator's clock; synchronize the clocks", skew),
		})
	}
	var names []string
	var skews []time.Duration
	for _, p := range slices.SortedFunc(maps.Keys(c.producers), rpc.PartitionID.Compare) {
		if skew := c.producers[p] - c.coordinator; skew.Abs() > clockTolerance {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
			skews = append(skews, skew)
		}
	}
	if len(names) > 0 {
		all = append(all, Problem{
			Code: CodeClockSkew, Target: names[0],
			Message: fmt.Sprintf("the timestamps of new records in %s are %s their arrival, so waiting times may be inaccurate; unless they are event times, check the producer's clock and the local clock", problem.FewOf(names), describe(median.Upper(skews, 0))),
		})
	}
	return all
}
