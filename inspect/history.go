package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// LogRange limits the history that [Inspector.OffsetsLog] returns. Its zero value asks for the
// newest 10,000 entries of all kinds.
type LogRange struct {
	// Since leaves out older entries. Zero means no limit.
	Since time.Time
	// From leaves out entries before that offset, such as the End of a history
	// that was read before.
	From int64
	// Kinds are the wanted kinds of entries, nil for all. A group commits far more often than
	// it rebalances, so the limits reach further back without LogCommit.
	Kinds []LogKind
	// Limit is the most entries to return, the newest ones. If not positive, it is 10,000.
	Limit int
}

const (
	defaultLogEntries = 10_000
	// historyBytes bounds the records whose decoded form a history holds.
	historyBytes = 8 << 20
)

// errRoom is that all of historyBytes are taken.
var errRoom = fmt.Errorf("%w: a history has room for 8 MiB of records", ask.ErrBudget)

// OffsetsHistory is what one partition of __consumer_offsets has about a group.
type OffsetsHistory struct {
	Group string `json:"group"`
	// Partition is the partition of __consumer_offsets that has the group.
	Partition int32 `json:"partition"`
	// Start and End are the offsets at which the partition's log began and ended.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// From is an offset. Entries has everything that was asked for between it and End.
	From int64 `json:"from"`
	// Complete is whether From is as far back as was asked for, or the start of the log.
	// Otherwise the Limit, the [LogBudget], the room for records or an error ended the
	// reading.
	//
	// Kafka compacts the log: its older segments keep only the newest record of each key.
	// Generations in between may be missing, and nothing in the log shows that.
	Complete bool `json:"complete"`
	// Entries are in the order of the log, the oldest first.
	Entries []LogEntry `json:"entries"`
	// Records is how many records were read, of all groups. Others is how many of them are
	// about other groups or of kinds not wanted.
	Records int64 `json:"records"`
	Others  int64 `json:"others"`
	// Unknown are records that may be about any group, by type. They count in Records, and not
	// in Others.
	Unknown []UnknownRecords `json:"unknown"`
}

// UnknownRecords are records of an unknown type, as a newer Kafka may write them, or with a
// key that does not decode.
type UnknownRecords struct {
	// Type is the number at the beginning of their key, nil if the key is too short for one.
	Type *int16 `json:"type"`
	// Known is whether the type is known, so that only the rest of the key does not decode.
	Known bool  `json:"known"`
	Count int64 `json:"count"`
	// Newest is the offset of the last of them.
	Newest int64 `json:"newest"`
}

// OffsetsLog returns the history of a group as its coordinators wrote it. For a classic group
// these are its generations, with leaders, members and assignments. For a consumer, share or
// streams group these are its epochs, members and targets, and what each member has. For all
// types there are commits, with the outcome of transactions, and deletions. It decodes every
// type of record of Kafka 4.4, and counts unknown ones.
//
// It reads the group's partition backwards from the end, within the range, [LogBudget] and 8
// MiB of the group's records. If one of the last two ends first, the history is shorter, with
// the warning [CodeLogTruncated]. If a request fails halfway, its problem is among the Errors,
// and what was read by then is returned.
//
// If the whole log has no record of the group, the Errors have [CodeGroupNotFound], or
// [CodeRecordNotFound] if a broker lists it or not all brokers answer. They also
// say if the topic does not exist or may not be read. If the brokers do not show the topic,
// they are asked for groups as well, because any group proves that there is one
// ([CodeOffsetsTopicConcealed]).
//
// It takes DESCRIBE and READ on the topic __consumer_offsets, and DESCRIBE on topics that
// records of consumer and share groups have by ID. Without it, the ID stands for the name.
//
// It uses memory for its result (at most 8 MiB of records before they are decoded), for one
// answer to a fetch, and 40 bytes for each transaction that ended in what was read.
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
	in.cluster.LookForGroups(ctx, topic, metadata.Brokers)
	resized := in.cluster.Place(ctx, topic, group)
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
	case errors.Is(err, ask.ErrBudget):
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

// noRecordProblem says why the log has no record of a group. It may exist nevertheless: it may
// not have completed a rebalance, and Redpanda places groups by another hash than Kafka.
func (in *Inspector) noRecordProblem(ctx context.Context, group string, partition int32, brokers []kmsg.MetadataResponseBroker) Problem {
	p := Problem{Code: CodeRecordNotFound, Target: group}
	place := fmt.Sprintf("%s-%d holds no record of the group %q", ask.OffsetsTopicName, partition, group)
	listing := in.cluster.Groups(ctx, brokers, []string{group})
	switch _, listed := listing.Groups[group]; {
	case listed:
		p.Message = place + ", although there is such a group: it has not completed a rebalance yet, or these servers keep groups elsewhere, as Redpanda does"
	case len(listing.Problems) > 0:
		p.Message = fmt.Sprintf("%s, and whether it exists is not known: %s", place, listing.Problems[0].Message)
		p.Cause = listing.Problems[0].Cause
	default:
		p.Code, p.Message = CodeGroupNotFound, place+": it does not exist; check its name"
	}
	return p
}

// readHistory reads from the partition's leader, and if the leader has changed, from the new
// one. It returns nil if nothing could be read.
func (in *Inspector) readHistory(ctx context.Context, topic *ask.OffsetsTopic, group string, partition int32, within LogRange) (*OffsetsHistory, map[[16]byte]bool, error) {
	inflater, err := in.inflater()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := ask.Step(ctx, 0.9) // some is left to name topics
	defer cancel()
	for attempt := 0; ; attempt++ {
		leader := topic.LeaderOf(partition)
		if leader == nil {
			return nil, nil, kerr.LeaderNotAvailable
		}
		collector := newHistoryCollector(group, partition, within)
		reader := ask.LogReader{
			Cluster: in.cluster, Node: *leader, TopicID: topic.ID, Partition: partition,
			Budget: in.log, Inflater: inflater,
		}
		once, stop := context.WithTimeout(ctx, in.log.Wait)
		err := collector.collect(once, &reader)
		if err != nil && errors.Is(once.Err(), context.DeadlineExceeded) && ctx.Err() == nil && collector.result.Records > 0 {
			err = ask.ErrBudget // brokers answer, and the time of the budget is over
		}
		stop()
		if !errors.Is(err, kerr.NotLeaderForPartition) || attempt > 0 {
			return collector.history(), collector.ids, err
		}
		now, _, metadataErr := in.cluster.OffsetsTopic(ctx)
		if metadataErr != nil {
			return collector.history(), collector.ids, err
		}
		topic = now
	}
}

func (in *Inspector) historyProblem(err error, partition int32, history *OffsetsHistory) Problem {
	if errors.Is(err, errRoom) {
		return Problem{
			Code: CodeLogTruncated, Target: fmt.Sprintf("%s-%d", ask.OffsetsTopicName, partition), Cause: err,
			Message: fmt.Sprintf("the history begins at offset %d of %s-%d: there is room for 8 MiB of the group's records, and what lies before has none; ask for a shorter time or fewer kinds",
				history.From, ask.OffsetsTopicName, partition),
		}
	}
	if errors.Is(err, ask.ErrBudget) {
		return Problem{
			Code: CodeLogTruncated, Target: fmt.Sprintf("%s-%d", ask.OffsetsTopicName, partition), Cause: err,
			Message: fmt.Sprintf("the history begins at offset %d of %s-%d, after %d records were read: what lies before is not within the budget; allow more, or ask for a shorter time or fewer kinds",
				history.From, ask.OffsetsTopicName, partition, history.Records),
		}
	}
	p := in.logProblem(err, partition)
	p.Target = fmt.Sprintf("%s-%d", ask.OffsetsTopicName, partition)
	return p
}

func unknownRecordsProblem(u UnknownRecords, partition int32) Problem {
	target := fmt.Sprintf("%s-%d", ask.OffsetsTopicName, partition)
	p := Problem{Code: CodeRecordUnreadable, Target: target}
	switch {
	case u.Type == nil:
		p.Message = fmt.Sprintf("%d records of %s have no type, the last of them at offset %d: they may be about the group, and are not shown", u.Count, target, u.Newest)
	case u.Known:
		p.Message = fmt.Sprintf("%d records of %s, of type %d, have keys that do not decode, the last of them at offset %d: they may be about the group, and are not shown", u.Count, target, *u.Type, u.Newest)
	default:
		p.Message = fmt.Sprintf("%d records of %s are of type %d, which this program does not know, the last of them at offset %d: they may be about the group, and are not shown; look for a newer program", u.Count, target, *u.Type, u.Newest)
	}
	return p
}

// nameTopics replaces IDs by names.
func nameTopics(entries []LogEntry, names map[string]string) {
	for i := range entries {
		if a := entries[i].Assignment; a != nil && a.Tasks == nil {
			ask.RenameTopics(a.Assigned, names)
			ask.RenameTopics(a.Revoking, names)
		}
	}
}

// What a history consists of. The fields are explained in package offsetslog.
type (
	// LogKind says what a [LogEntry] is about.
	LogKind = offsetslog.Kind
	// LogEntry is one record of __consumer_offsets that is about the group asked for.
	LogEntry = offsetslog.Entry
	// LoggedGeneration is the state of a classic group.
	LoggedGeneration = offsetslog.Generation
	// LoggedMember is a member as the log has it.
	LoggedMember = offsetslog.Member
	// LoggedCommit is an offset that was committed.
	LoggedCommit = offsetslog.Commit
	// Transaction is the producer whose transaction a commit belongs to, and what became of it.
	Transaction = offsetslog.Transaction
	// LoggedAssignment is what a member of a consumer, share or streams group has, or should have.
	LoggedAssignment = offsetslog.Assignment
	// LoggedTasks are the tasks of a member of a streams group.
	LoggedTasks = offsetslog.Tasks
	// LoggedTopics are topics that a group subscribes to.
	LoggedTopics = offsetslog.Topics
	// LoggedShareState is of which partitions a share group keeps state.
	LoggedShareState = offsetslog.ShareState
)

// The kinds of entries. Each is explained in package offsetslog.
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
