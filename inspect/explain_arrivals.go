package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
)

const (
	// Explain looks up the log end offset at the times of a partition's earlier commits. These times are
	// minLookupStep apart or more, and further apart the older they are, which covers about ten minutes.
	minLookupStep = 5 * time.Second
	maxLookups    = 34
	// lookupBudget limits the lookups in all partitions together, down to minLookups in each.
	lookupBudget = 20_000
	minLookups   = 6
	// maxPauseLookups is how many of a partition's lookups may be at its owner's commits in other partitions.
	maxPauseLookups = 12
	// The step between two lookups is their age divided by fineSteps, or in a pause by coarseSteps.
	fineSteps, coarseSteps = 8, 2
	// The rates of uneven traffic without lag are measured from a commit whose age is between these two.
	minRatePeriod, maxRatePeriod = 30 * time.Second, 5 * time.Minute
)

// A timeLookup finds the first record of a partition at or after a time.
type timeLookup struct {
	at time.Time
	// first has a negative offset if there is no such record.
	first timedOffset
}

// lookUpTimes returns the lookups of the given times, in order. A partition's list ends at its first failure.
func (in *Inspector) lookUpTimes(ctx context.Context, times map[rpc.PartitionID][]time.Time) map[rpc.PartitionID][]timeLookup {
	if len(times) == 0 {
		return nil
	}
	ctx, cancel := rpc.Step(ctx, rpc.Half)
	defer cancel()
	topics := map[string]bool{}
	for p := range times {
		topics[p.Topic] = true
	}
	leaders := in.cluster.Leaders(ctx, wire.SortedKeys(topics), nil).ByName
	byLeader := map[int32][]rpc.PartitionID{}
	for p := range times {
		if leader := rpc.LeaderIn(leaders, p); leader >= 0 {
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	var mu sync.Mutex
	all := map[rpc.PartitionID][]timeLookup{}
	rpc.EachNode(slices.Collect(maps.Keys(byLeader)), func(leader int32) {
		found := in.lookUpTimesAt(ctx, leader, byLeader[leader], times)
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(all, found)
	})
	return all
}

// lookUpTimesAt sends one request per time, because a request can name a partition only once.
func (in *Inspector) lookUpTimesAt(ctx context.Context, leader int32, partitions []rpc.PartitionID, times map[rpc.PartitionID][]time.Time) map[rpc.PartitionID][]timeLookup {
	found := map[rpc.PartitionID][]timeLookup{}
	for i := 0; ; i++ {
		wanted := map[rpc.PartitionID]int64{}
		for _, p := range partitions {
			if len(found[p]) == i && i < len(times[p]) {
				wanted[p] = max(times[p][i].UnixMilli(), 0) // negative times have other meanings
			}
		}
		if len(wanted) == 0 {
			return found
		}
		results, _ := in.cluster.OffsetsAfter(ctx, leader, wanted) // a failure leaves the progress unknown
		for p := range wanted {
			if result, ok := results[p]; ok {
				found[p] = append(found[p], timeLookup{times[p][i], timedOffset{result.Offset, time.UnixMilli(result.Timestamp)}})
			}
		}
	}
}

// firstArrivals returns the first record that each partition received after the given time.
// Its offset is negative if there is none. Partitions whose leader does not respond are omitted.
func (in *Inspector) firstArrivals(ctx context.Context, after map[rpc.PartitionID]time.Time) map[rpc.PartitionID]timedOffset {
	times := map[rpc.PartitionID][]time.Time{}
	for p, at := range after {
		times[p] = []time.Time{at}
	}
	arrived := map[rpc.PartitionID]timedOffset{}
	for p, lookups := range in.lookUpTimes(ctx, times) {
		arrived[p] = lookups[0].first
	}
	return arrived
}

// lookupTimes returns the times at which log end offsets are needed, latest first and by their producers'
// clocks. The first two are those of samples, which test the timestamps.
func (f *groupFacts) lookupTimes(group *Group) map[rpc.PartitionID][]time.Time {
	all := f.trendTimes(group)
	budget := lookupBudget
	for _, times := range all {
		budget -= len(times)
	}
	for _, row := range group.Lag.Partitions {
		p := row.id()
		isUnread := row.End == nil // a lookup would wait for the same leader again
		if all[p] != nil || row.Unsubscribed || isUnread {
			continue
		}
		if times := f.rateTimes(p); times != nil && len(times) <= budget {
			all[p] = times
			budget -= len(times)
		}
	}
	return all
}

// rateTimes returns the lookups for the rates of a partition without lag, or nil if the samples suffice.
// Samples of uneven traffic may show only a burst, or only a pause.
func (f *groupFacts) rateTimes(p rpc.PartitionID) []time.Time {
	ends := f.samples.ends(p)
	if len(ends) == 0 || risesThroughout(ends) {
		return nil
	}
	first, last := ends[0], ends[len(ends)-1]
	advances := advanceTimes(f.commits.current(p))
	older, _ := slices.BinarySearchFunc(advances, last.At.Add(-minRatePeriod), time.Time.Compare)
	if older == len(advances) { // the partition is idle
		return nil
	}
	from := advances[max(older-1, 0)]
	if !from.Before(first.At) || last.At.Sub(from) > maxRatePeriod {
		return nil
	}
	ahead := f.clocks.producerAhead(p)
	return []time.Time{last.At.Add(ahead), first.At.Add(ahead), from.Add(ahead)}
}

// risesThroughout reports whether each offset is higher than the one before.
func risesThroughout(offsets []explain.TimedOffset) bool {
	return len(advanceTimes(offsets)) == len(offsets)
}

// trendTimes returns the lookups for the trends of lagging partitions.
func (f *groupFacts) trendTimes(group *Group) map[rpc.PartitionID][]time.Time {
	byOwner := f.advancesByOwner(group)
	all := map[rpc.PartitionID][]time.Time{}
	for _, row := range group.Lag.Partitions {
		p := row.id()
		ends := f.samples.ends(p)
		_, isUncommitted := f.arrivals[p]
		mayWait := hasDueRecord(row) || isUncommitted
		if !mayWait || len(ends) == 0 {
			continue
		}
		advances := advanceTimes(f.commits.all[p])
		commits := spacedTimes(advances, ends[0].At, fineSteps)
		commits = append(commits, duringPauses(byOwner[wire.OrEmpty(row.Member)], advances)...)
		slices.SortFunc(commits, func(a, b time.Time) int { return b.Compare(a) })
		for _, at := range append([]time.Time{ends[len(ends)-1].At, ends[0].At}, commits...) {
			all[p] = append(all[p], at.Add(f.clocks.producerAhead(p)))
		}
	}
	for p, times := range all {
		allowed := max(lookupBudget/len(all), minLookups)
		all[p] = times[:min(len(times), allowed, maxLookups)]
	}
	return all
}

// advancesByOwner selects times before the first sample at which each member advanced any of its partitions.
func (f *groupFacts) advancesByOwner(group *Group) map[string][]time.Time {
	byOwner := map[string][]time.Time{}
	for _, row := range group.Lag.Partitions {
		if row.Member != nil {
			byOwner[*row.Member] = append(byOwner[*row.Member], advanceTimes(f.commits.all[row.id()])...)
		}
	}
	for owner, times := range byOwner {
		slices.SortFunc(times, time.Time.Compare)
		times = spacedTimes(times, f.samples[0].at, coarseSteps)
		byOwner[owner] = times[:min(len(times), maxPauseLookups)]
	}
	return byOwner
}

// duringPauses returns the times that are not close to any of a partition's advances.
func duringPauses(times, advances []time.Time) []time.Time {
	return slices.DeleteFunc(slices.Clone(times), func(at time.Time) bool {
		next, _ := slices.BinarySearchFunc(advances, at.Add(-minLookupStep), time.Time.Compare)
		return next < len(advances) && advances[next].Sub(at) <= minLookupStep
	})
}

// advanceTimes returns when an offset changed.
func advanceTimes(commits []explain.TimedOffset) []time.Time {
	var times []time.Time
	for i, c := range commits {
		if i == 0 || c.Offset != commits[i-1].Offset {
			times = append(times, c.At)
		}
	}
	return times
}

// spacedTimes selects some of the sorted times, from before backwards.
func spacedTimes(sorted []time.Time, before time.Time, steps time.Duration) []time.Time {
	var times []time.Time
	for _, at := range slices.Backward(sorted) {
		if !at.Before(before) {
			continue
		}
		times = append(times, at)
		age := times[0].Sub(at)
		before = at.Add(-max(minLookupStep, age/steps))
	}
	return times
}

// earlierEnds converts a partition's lookups to log end offsets before the first sample. It returns false
// if offsets contradict the timestamps.
func (f *groupFacts) earlierEnds(p rpc.PartitionID, sampled []explain.TimedOffset) (ends []explain.TimedOffset, isPlausible bool) {
	first, last := sampled[0], sampled[len(sampled)-1]
	ahead := f.clocks.producerAhead(p)
	commits := f.commits.current(p)
	for _, lookup := range f.lookups[p] {
		end := explain.TimedOffset{At: lookup.at.Add(-ahead), Offset: min(lookup.first.offset, last.Offset)}
		unchangedUntil := lookup.first.at.Add(-ahead)
		if lookup.first.offset < 0 {
			end.Offset, unchangedUntil = last.Offset, last.At
		}
		if isTooLow(end, commits) || isTooLow(end, sampled) || isTooHigh(end, sampled) {
			return nil, false
		}
		if !end.At.Before(first.At) || end.At.Before(f.commits.deleted[p]) {
			continue
		}
		end.Offset = min(end.Offset, first.Offset)
		ends = append(ends, end)
		if unchangedUntil.After(end.At) && unchangedUntil.Before(first.At) {
			ends = append(ends, explain.TimedOffset{At: unchangedUntil, Offset: end.Offset})
		}
	}
	slices.SortFunc(ends, func(a, b explain.TimedOffset) int { return a.At.Compare(b.At) })
	return ends, true
}

// misdated returns the partitions whose timestamps contradict their offsets.
func (f *groupFacts) misdated() map[rpc.PartitionID]bool {
	misdated := map[rpc.PartitionID]bool{}
	for p := range f.lookups {
		_, isPlausible := f.earlierEnds(p, f.samples.ends(p))
		misdated[p] = !isPlausible
	}
	return misdated
}

// lookupTolerance allows for the producer's batching, and for the error of its measured clock.
const lookupTolerance = 3 * time.Second

// isTooLow reports whether a higher offset existed before a supposed log end offset.
func isTooLow(end explain.TimedOffset, known []explain.TimedOffset) bool {
	return slices.ContainsFunc(known, func(k explain.TimedOffset) bool {
		return k.Offset > end.Offset && end.At.Sub(k.At) > lookupTolerance
	})
}

// isTooHigh reports whether the log was shorter after a supposed log end offset.
func isTooHigh(end explain.TimedOffset, sampled []explain.TimedOffset) bool {
	return slices.ContainsFunc(sampled, func(s explain.TimedOffset) bool {
		return s.Offset < end.Offset && s.At.Sub(end.At) > lookupTolerance
	})
}

// isQuiet reports whether a partition without a commit has received no record since its assignment. The lookup
// misses records with old timestamps, so the samples must agree.
func (f *groupFacts) isQuiet(p rpc.PartitionID) bool {
	first, isLookedUp := f.arrivals[p]
	return isLookedUp && first.offset < 0 && f.samples.rate(p) == 0
}

// offsetHistories returns an observation for each partition with a committed offset or an unknown lag.
func (f *groupFacts) offsetHistories(group *Group) []explain.Observation {
	isShare := wire.OrEmpty(group.Type) == wire.TypeShare // it has no commits
	var all []explain.Observation
	for _, row := range group.Lag.Partitions {
		p := row.id()
		history := &explain.OffsetHistory{Topic: p.Topic, Partition: p.Partition, LagUnknown: isLagUnknown(row), Quiet: f.isQuiet(p)}
		if !isShare {
			history.Commits, history.Ends = f.commits.all[p], f.samples.ends(p)
		}
		isLeftover := row.Unsubscribed && !hasDueRecord(row)
		isMeasured := row.Committed != nil && len(history.Ends) > 0 && !isLeftover
		if !isMeasured && !history.LagUnknown {
			continue
		}
		history.Committed = *cmp.Or(row.Committed, row.Start, new(int64))
		if len(history.Ends) > 0 {
			history.EarlierEnds, _ = f.earlierEnds(p, history.Ends)
			history.CommittedAtFirstPoll = f.samples.committedAt(p, history.Ends[0].At)
		}
		all = append(all, explain.Observation{At: f.period.To, Source: explain.SourcePoll, Offsets: history})
	}
	return all
}
