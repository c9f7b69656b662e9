package inspect

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// LogRange limits the history that [Inspector.OffsetsLog] returns. The zero value selects the
// latest 10,000 entries of all kinds.
type LogRange struct {
	// Since excludes entries before this time. Zero means no limit.
	Since time.Time
	// From excludes entries before this offset. To continue after an earlier result, pass its
	// [OffsetsHistory.End].
	From int64
	// Kinds selects the kinds of entries, and nil selects all. Most entries are commits, so leave
	// out [LogCommit] to see further back within Limit.
	Kinds []LogKind
	// Limit is the maximum number of entries; the latest are kept. If it is not positive, it is
	// 10,000.
	Limit int

	until time.Time // if set, the log is taken to end then
	// seeks, if set, accepts an entry without which reading continues past the default budget.
	seeks func(LogEntry) bool
}

const (
	defaultLogEntries = 10_000
	// historyBytes bounds the total size of a history's records, before decoding.
	historyBytes = 8 << 20
)

// errHistoryFull means that historyBytes was exceeded.
var errHistoryFull = fmt.Errorf("%w: a history is limited to 8 MiB of records", rpc.ErrBudget)

// OffsetsHistory is a group's history in its partition of __consumer_offsets.
type OffsetsHistory struct {
	Group string `json:"group"`
	// Partition is the partition of __consumer_offsets that stores the group.
	Partition int32 `json:"partition"`
	// Start and End are the partition's log start and end offsets at the time of reading.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// From is the offset at which the history begins. Entries has every matching entry between From
	// and End.
	From int64 `json:"from"`
	// Complete reports whether reading reached the start of the requested range or of the log. It
	// is false if [LogRange.Limit], [LogBudget], the 8 MiB size limit or an error stopped it
	// earlier.
	//
	// The topic is compacted, so older segments keep only the latest record for each key.
	// Intermediate generations may be missing, and the log gives no indication of that.
	Complete bool `json:"complete"`
	// Entries are in log order, oldest first.
	Entries []LogEntry `json:"entries"`
	// Records is the number of records read from the partition, which many groups share. The field
	// Others is how many of them were skipped because they belong to another group or do not match
	// [LogRange.Kinds].
	Records int64 `json:"records"`
	Others  int64 `json:"others"`
	// Unknown has a count, per record type, of the records whose key could not be decoded. These
	// records are counted in the field Records, but not in Others.
	Unknown []UnknownRecords `json:"unknown"`

	reached time.Time // the time at From, or zero if no record was read
}

// UnknownRecords counts records whose key cannot be decoded or whose type is unknown, such as those
// from a newer Kafka version.
type UnknownRecords struct {
	// Type is the record type at the start of the key, or nil if the key is too short.
	Type *int16 `json:"type"`
	// Known is true if this package knows the record type, but the rest of the key is malformed. It
	// is false for an unknown type.
	Known bool  `json:"known"`
	Count int64 `json:"count"`
	// Newest is the offset of the latest such record.
	Newest int64 `json:"newest"`
}

// OffsetsLog returns a group's history from __consumer_offsets. For a classic group that is its
// generations, with leaders, members and assignments. For a consumer, share or streams group it is
// the epochs, members, and target and current assignments. Every type also has offset commits, with
// their transaction outcomes, and deletions. All record types of Kafka 4.4 are decoded, and unknown
// types are counted.
//
// The group's partition is read backwards from its end, within the given range, [LogBudget] and a
// limit of 8 MiB of the group's records. If the budget or the size limit is reached first, the
// history is truncated, with the warning [CodeLogTruncated]. If a request fails partway, the
// entries read so far are returned, and the failure is in Errors.
//
// If the log has no record of the group, Errors has [CodeGroupNotFound]. The code is
// [CodeRecordNotFound] instead if the group may still exist, because a broker lists it or some
// brokers do not respond. Errors also has an entry if __consumer_offsets does not exist, cannot be
// read, or is hidden by the brokers ([CodeOffsetsTopicConcealed]). On Redpanda, where the group's
// partition is unknown, it reads nothing and reports that code too.
//
// OffsetsLog requires DESCRIBE and READ on __consumer_offsets. Records of consumer and share groups
// refer to topics by ID, and resolving those requires DESCRIBE on the topics. Without it, the ID
// replaces the name.
//
// Memory use is the result (at most 8 MiB of records before decoding), one fetch response, and 40
// bytes for each transaction that ended in the range read.
func (in *Inspector) OffsetsLog(ctx context.Context, group string, within LogRange) (Answer[*OffsetsHistory], error) {
	answer := newAnswer[*OffsetsHistory]()
	if _, invalid := uniqueNames("group", []string{group}); invalid != nil {
		return answer.fail(*invalid)
	}
	topic, metadata, err := in.cluster.OffsetsTopicAndBrokers(ctx)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = metadata.ClusterID
	in.cluster.ListAndDetectConcealed(ctx, topic, metadata.Brokers)
	resized := in.cluster.InferPlacement(ctx, topic, group)
	partition := topic.PartitionOf(group)
	if partition == nil {
		answer.missing(*topic.Problem)
		return answer, nil
	}
	answer.warn(resized...)
	history, ids, err := in.readHistory(ctx, topic, group, *partition, within)
	if history == nil {
		answer.missing(in.historyProblem(err, *partition, history))
		return answer, nil
	}
	answer.Data = history
	switch {
	case errors.Is(err, rpc.ErrBudget):
		answer.warn(in.historyProblem(err, *partition, history))
	case err != nil:
		answer.missing(in.historyProblem(err, *partition, history))
	case len(history.Entries) == 0 && history.Complete && within.Since.IsZero() && within.From <= history.Start && len(within.Kinds) == 0:
		answer.missing(in.noRecordProblem(ctx, group, *partition, metadata.Brokers))
	}
	for _, u := range history.Unknown {
		answer.warn(unknownRecordsProblem(u, *partition))
	}
	if len(ids) > 0 {
		nameTopics(history.Entries, in.cluster.TopicNames(ctx, ids))
	}
	return answer, nil
}

// noRecordProblem explains a log without any record of the group. The group may still exist: it may
// not have completed a rebalance, and other servers may use a different hash than Kafka.
func (in *Inspector) noRecordProblem(ctx context.Context, group string, partition int32, brokers []kmsg.MetadataResponseBroker) Problem {
	p := Problem{Code: CodeRecordNotFound, Target: group}
	place := fmt.Sprintf("%s-%d holds no record of the group %q", rpc.OffsetsTopicName, partition, group)
	listing := in.cluster.Groups(ctx, brokers, []string{group})
	switch _, listed := listing.Groups[group]; {
	case listed:
		p.Message = place + ", although the group exists: it has not completed a rebalance yet, or these servers store groups elsewhere"
	case len(listing.Problems) > 0:
		p.Message = fmt.Sprintf("%s, and it is unknown whether the group exists: %s", place, listing.Problems[0].Message)
		p.Cause = listing.Problems[0].Cause
	default:
		p.Code, p.Message = CodeGroupNotFound, place+": it does not exist; check its name"
	}
	return p
}

// readHistory reads from the partition's leader, and retries once after a leader change. The
// history is nil if nothing could be read.
func (in *Inspector) readHistory(ctx context.Context, topic *rpc.OffsetsTopic, group string, partition int32, within LogRange) (*OffsetsHistory, map[[16]byte]bool, error) {
	ctx, cancel := rpc.Share(ctx, logShare)
	defer cancel()
	var collector *historyCollector
	err := in.withLogReader(ctx, topic, partition, func(reader *rpc.LogReader) error {
		collector = newHistoryCollector(group, partition, within, in.log)
		if within.seeks != nil && !in.fixedLogBudget {
			reader.Budget = searchBudget(ctx)
		}
		ctx, cancel := context.WithTimeoutCause(ctx, reader.Budget.Wait, errLogWait)
		defer cancel()
		err := collector.collect(ctx, reader)
		outOfTime := err != nil && errors.Is(context.Cause(ctx), errLogWait)
		if outOfTime && collector.result.Records > 0 {
			return rpc.ErrBudget
		}
		return markLogWait(ctx, err)
	})
	if collector == nil {
		return nil, nil, err
	}
	return collector.history(), collector.ids, err
}

// searchBudget replaces the default budget in a search for an old rebalance, which may be behind millions of commits.
// As in the search for a leader, only time limits it: half of what is left, but no less than by default.
func searchBudget(ctx context.Context) rpc.LogBudget {
	wait := rpc.MaxStep
	if deadline, ok := ctx.Deadline(); ok {
		wait = max(time.Until(deadline)/2, rpc.DefaultLogBudget.Wait)
	}
	return rpc.LogBudget{Records: math.MaxInt64, Bytes: math.MaxInt64, Wait: wait}
}

func (in *Inspector) historyProblem(err error, partition int32, history *OffsetsHistory) Problem {
	if errors.Is(err, errHistoryFull) {
		return Problem{
			Code: CodeLogTruncated, Target: fmt.Sprintf("%s-%d", rpc.OffsetsTopicName, partition), Cause: err,
			Message: fmt.Sprintf("the history is truncated at offset %d of %s-%d: it reached the limit of 8 MiB of the group's records; request a shorter period or fewer kinds",
				history.From, rpc.OffsetsTopicName, partition),
		}
	}
	if errors.Is(err, rpc.ErrBudget) {
		return Problem{
			Code: CodeLogTruncated, Target: fmt.Sprintf("%s-%d", rpc.OffsetsTopicName, partition), Cause: err,
			Message: fmt.Sprintf("the history is truncated at offset %d of %s-%d: the read limit was reached after %d records; request a shorter period, or read more with 'groupctl offsets dump --records' (in Go, LogBudget)",
				history.From, rpc.OffsetsTopicName, partition, history.Records),
		}
	}
	p := in.logProblem(err, partition)
	p.Target = fmt.Sprintf("%s-%d", rpc.OffsetsTopicName, partition)
	return p
}

func unknownRecordsProblem(u UnknownRecords, partition int32) Problem {
	target := fmt.Sprintf("%s-%d", rpc.OffsetsTopicName, partition)
	p := Problem{Code: CodeRecordUnreadable, Target: target}
	switch {
	case u.Type == nil:
		p.Message = fmt.Sprintf("skipped %d records of %s that have no type, the last at offset %d; they may belong to the group", u.Count, target, u.Newest)
	case u.Known:
		p.Message = fmt.Sprintf("skipped %d records of %s with type %d whose keys cannot be decoded, the last at offset %d; they may belong to the group", u.Count, target, *u.Type, u.Newest)
	default:
		p.Message = fmt.Sprintf("skipped %d records of %s with unknown type %d, the last at offset %d; they may belong to the group; upgrade groupkit", u.Count, target, *u.Type, u.Newest)
	}
	return p
}

// nameTopics replaces the topic IDs in assignments with names.
func nameTopics(entries []LogEntry, names map[string]string) {
	for i := range entries {
		if a := entries[i].Assignment; a != nil && a.Tasks == nil {
			rpc.RenameTopics(a.Assigned, names)
			rpc.RenameTopics(a.Revoking, names)
		}
	}
}

// The parts of a history. Their fields are documented in package offsetslog.
type (
	// LogKind is the kind of a [LogEntry].
	LogKind = offsetslog.Kind
	// LogEntry is one record of __consumer_offsets that belongs to the requested group.
	LogEntry = offsetslog.Entry
	// LoggedGeneration is the state of a classic group.
	LoggedGeneration = offsetslog.Generation
	// LoggedMember is a member as recorded in __consumer_offsets.
	LoggedMember = offsetslog.Member
	// LoggedCommit is a committed offset.
	LoggedCommit = offsetslog.Commit
	// Transaction is the producer and the outcome of a transactional offset commit.
	Transaction = offsetslog.Transaction
	// LoggedAssignment is the current or target assignment of a member of a consumer, share or
	// streams group.
	LoggedAssignment = offsetslog.Assignment
	// LoggedTasks are the tasks of a member of a streams group.
	LoggedTasks = offsetslog.Tasks
	// LoggedTopics are topics that a group subscribes to.
	LoggedTopics = offsetslog.Topics
	// LoggedShareState lists the partitions for which a share group keeps state.
	LoggedShareState = offsetslog.ShareState
)

// Entry kinds, documented in package offsetslog.
const (
	LogGeneration     = offsetslog.KindGeneration
	LogCommit         = offsetslog.KindCommit
	LogTransactionEnd = offsetslog.KindTransactionEnd
	LogEpoch          = offsetslog.KindEpoch
	LogMember         = offsetslog.KindMember
	LogTargetEpoch    = offsetslog.KindTargetEpoch
	LogTarget         = offsetslog.KindTarget
	LogCurrent        = offsetslog.KindCurrent
	LogTopics         = offsetslog.KindTopics
	LogPattern        = offsetslog.KindPattern
	LogShareState     = offsetslog.KindShareState
	LogTopology       = offsetslog.KindTopology
)
