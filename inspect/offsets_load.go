package inspect

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// defaultSample is the default commit interval of Kafka's clients, so that each such group appears.
const defaultSample = 5 * time.Second

// OffsetsLoad is the write load on __consumer_offsets. Each list has the highest record rate first.
type OffsetsLoad struct {
	// Sampled is the length of the sample.
	Sampled      watch.Millis      `json:"sampled"`
	Coordinators []CoordinatorLoad `json:"coordinators"`
	// Partitions has every partition of the topic.
	Partitions []OffsetsPartitionLoad `json:"partitions"`
	// Groups has the groups that wrote to the partitions that could be read. It is nil if records were written,
	// but none could be read.
	Groups []GroupWrites `json:"groups"`
}

// LogWrites is the load on one or more partitions. A field is nil if it is unknown for any of them.
type LogWrites struct {
	// RecordsPerSecond comes from the end offsets, so it does not depend on reading the records.
	RecordsPerSecond *float64 `json:"recordsPerSecond"`
	// BytesPerSecond is an estimate from the sizes of keys and values, before compression.
	BytesPerSecond *float64 `json:"bytesPerSecond"`
	// LogBytes is the size of the log on the leader.
	LogBytes *int64 `json:"logBytes"`
}

// CoordinatorLoad is the load on the partitions of __consumer_offsets that a broker leads.
type CoordinatorLoad struct {
	Coordinator int32 `json:"coordinator"`
	// Partitions is the number of those partitions.
	Partitions int `json:"partitions"`
	LogWrites
}

// OffsetsPartitionLoad is the load on one partition of __consumer_offsets.
type OffsetsPartitionLoad struct {
	Partition int32 `json:"partition"`
	// Coordinator is the leader at the start of the sample, or nil if there was none.
	Coordinator *int32 `json:"coordinator"`
	LogWrites
}

// GroupWrites is what one group writes to __consumer_offsets.
type GroupWrites struct {
	Group       string `json:"group"`
	Partition   int32  `json:"partition"`
	Coordinator int32  `json:"coordinator"`
	// RecordsPerSecond counts all of the group's records, including those of rebalances. A commit writes
	// one for each partition.
	RecordsPerSecond float64 `json:"recordsPerSecond"`
	// CommitsPerSecond is the part that is offsets committed outside transactions.
	CommitsPerSecond float64 `json:"commitsPerSecond"`
	// TransactionalPerSecond is the part that is offsets committed in transactions, and their markers.
	TransactionalPerSecond float64 `json:"transactionalPerSecond"`
	BytesPerSecond         float64 `json:"bytesPerSecond"`
	// Estimated reports that the rates are extrapolated from a part of the sample.
	Estimated bool `json:"estimated"`
}

// OffsetsLoad shows which groups load the coordinators. It samples __consumer_offsets for the given duration,
// or 5 seconds if that is not positive, but for at most half of the time until the context's deadline.
//
// It then reads the sample's records, within one [LogBudget] for all partitions. If that or compaction cuts a
// partition short, its groups are [GroupWrites.Estimated], with the warning [CodeLogTruncated]. If a partition cannot be
// read, Errors says so, and its groups are missing.
//
// Record rates require DESCRIBE on __consumer_offsets; without it, Data is nil. Groups and bytes also require READ.
// Log sizes require DESCRIBE on the cluster; without it, there is a warning.
func (in *Inspector) OffsetsLoad(ctx context.Context, sample time.Duration) (Answer[*OffsetsLoad], error) {
	answer := newAnswer[*OffsetsLoad]()
	topic, metadata, err := in.cluster.OffsetsTopicAndBrokers(ctx)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = metadata.ClusterID
	in.cluster.ListAndDetectConcealed(ctx, topic, metadata.Brokers)
	if topic.Count == nil {
		answer.missing(*topic.Problem)
		return answer, nil
	}
	if sample <= 0 {
		sample = defaultSample
	}
	if deadline, ok := ctx.Deadline(); ok {
		sample = min(sample, time.Until(deadline)/2)
	}

	leaders := in.sampleLeaders(ctx, topic, sample)
	if ctx.Err() != nil {
		return answer.fail(problem.From(ctx.Err(), rpc.OffsetsTopicName, "sample "+rpc.OffsetsTopicName, "none"))
	}
	var partitions []*partitionSample
	var sizeErr error
	for _, leader := range leaders {
		partitions = append(partitions, leader.partitions...)
		answer.missing(leader.problems...)
		sizeErr = cmp.Or(sizeErr, leader.sizeErr)
	}
	if sizeErr != nil {
		answer.warn(problem.From(sizeErr, problem.Cluster, "read the sizes of the logs", "DESCRIBE on the cluster"))
	}
	in.readSamples(ctx, topic, partitions)
	warnings, errs := in.sampleProblems(partitions)
	answer.warn(warnings...)
	answer.missing(errs...)
	answer.Data = offsetsLoadOf(partitions, sample)
	return answer, nil
}

// offsetsLoadOf turns counts into rates. It does no I/O.
func offsetsLoadOf(partitions []*partitionSample, sample time.Duration) *OffsetsLoad {
	load := &OffsetsLoad{Sampled: watch.Millis(sample), Coordinators: []CoordinatorLoad{}}
	coordinators := map[int32]CoordinatorLoad{}
	for _, p := range partitions {
		writes := p.writes()
		load.Partitions = append(load.Partitions, OffsetsPartitionLoad{Partition: p.partition, Coordinator: wire.Known(p.leader), LogWrites: writes})
		load.Groups = append(load.Groups, p.groupWrites()...)
		if p.leader < 0 {
			continue
		}
		sum, hasOthers := coordinators[p.leader]
		if hasOthers {
			writes = writes.plus(sum.LogWrites)
		}
		coordinators[p.leader] = CoordinatorLoad{Coordinator: p.leader, Partitions: sum.Partitions + 1, LogWrites: writes}
	}
	for _, leader := range wire.SortedKeys(coordinators) {
		load.Coordinators = append(load.Coordinators, coordinators[leader])
	}
	hasUnread := slices.ContainsFunc(load.Partitions, func(p OffsetsPartitionLoad) bool { return p.BytesPerSecond == nil })
	if load.Groups == nil && !hasUnread {
		load.Groups = []GroupWrites{}
	}

	slices.SortStableFunc(load.Coordinators, func(a, b CoordinatorLoad) int { return cmp.Compare(b.rank(), a.rank()) })
	slices.SortFunc(load.Partitions, func(a, b OffsetsPartitionLoad) int {
		return cmp.Or(cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.Partition, b.Partition))
	})
	slices.SortFunc(load.Groups, func(a, b GroupWrites) int {
		return cmp.Or(cmp.Compare(b.RecordsPerSecond, a.RecordsPerSecond), cmp.Compare(a.Group, b.Group))
	})
	return load
}

// rank orders by the record rate. An unknown rate comes first, because an overloaded broker may not respond.
func (w LogWrites) rank() float64 {
	if w.RecordsPerSecond == nil {
		return math.Inf(1)
	}
	return *w.RecordsPerSecond
}

func (w LogWrites) plus(other LogWrites) LogWrites {
	return LogWrites{
		RecordsPerSecond: sumIfKnown(w.RecordsPerSecond, other.RecordsPerSecond),
		BytesPerSecond:   sumIfKnown(w.BytesPerSecond, other.BytesPerSecond),
		LogBytes:         sumIfKnown(w.LogBytes, other.LogBytes),
	}
}

func sumIfKnown[N int64 | float64](a, b *N) *N {
	if a == nil || b == nil {
		return nil
	}
	return new(*a + *b)
}
