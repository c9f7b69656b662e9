package member

import (
	"runtime/debug"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// An Order selects which records of a partition are handled sequentially.
type Order int

const (
	// ByPartition handles all records of a partition in offset order.
	ByPartition Order = iota
	// ByKey handles records with the same key in offset order, and other
	// records concurrently. Each handler call gets one record. Records without
	// a key are unordered. Config.Concurrency limits the number of concurrent
	// calls, and Config.MaxAhead limits how far they get ahead of the oldest
	// unhandled record. [Config.OrderKey] selects another key than the record's.
	ByKey
)

// orderKey wraps OrderKey, if it is set, in a function that returns false instead of panicking.
func (cfg *Config) orderKey(board *faults.Board) func(*kgo.Record) ([]byte, bool) {
	if cfg.OrderKey == nil {
		return nil
	}
	var mu sync.Mutex
	var logged xsync.Throttle // every record may cause a panic
	return func(record *kgo.Record) (_ []byte, ok bool) {
		topic := record.Topic
		partition := record.Partition
		offset := record.Offset
		defer board.Enter(faults.OrderKey).Exit()
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			err := &PanicError{In: "OrderKey", Value: p}
			mu.Lock()
			allowed := logged.Allow(err)
			mu.Unlock()
			if allowed {
				err.Stack = debug.Stack() // too slow for every record
				logger := cfg.Logger.With("topic", topic, "partition", partition, "offset", offset)
				logPanic(logger, cfg.Group, "OrderKey failed; handling the record alone", err)
			}
			board.Recur(faults.OrderKey, err)
		}()
		return cfg.OrderKey(record), true
	}
}

// A StallAction selects what happens when a handler makes no progress for
// Config.StallTimeout.
type StallAction int

const (
	// StallReport only reports the stall, through EventStalled and
	// [Member.Health].
	StallReport StallAction = iota
	// StallRelease cancels the handler's context, and asks the leader to move the
	// partition to another member. The member retries the call until the partition
	// has moved. For a stall in the open function of [Member.RunPartitions] or in
	// Start, see [Config.StartTimeout].
	//
	// The member refuses to take the partition back until 5 minutes after its last
	// stalled call has returned. It then triggers a rebalance if it has fewer
	// partitions than before the stall. If the partition stalls on this member
	// again within an hour, the next refusal lasts twice as long, up to a day.
	//
	// If a record stalls every member, its partition stops moving once all members
	// refuse it. A member that is left with a stalling partition asks the leader
	// again after 10 minutes or more, and doubles that interval each time.
	//
	// The partition stays with this member in these cases:
	//
	//   - The group leader is not a [Member].
	//   - The protocol is named "sticky", which cannot carry the request.
	//   - No other member subscribes to the topic.
	//   - An [assign.Pin] allows only this member to own the partition.
	//   - [HooksConfig.OnPlan] ignores the request, which it can see in
	//     [assign.Member.Refused], or it vetoes the plan or fails.
	//   - A partial assignor fails, or a [Hold] is in effect. If any other assignor
	//     fails, the partition still moves.
	//
	// With [assign.Balanced.CoPartition], the co-partitioned partitions move too.
	// If the assignor ignores the request, as [assign.Range] does, the leader
	// moves the partition together with the member's other partitions of the same
	// number. If no other member can take all of the co-partitioned partitions,
	// none moves.
	StallRelease
	// StallLeave cancels the handler's context, leaves the group, and makes Run
	// return [ErrStalled]. Exit the process then, because the handler is hung.
	//
	// Before the member leaves, the other handlers get Config.DrainTimeout to
	// finish, and Lead, if it is running, gets a tenth of the session timeout to
	// return. If [Hold] applies to the member, its partitions are reserved for it
	// instead of being reassigned immediately.
	StallLeave
)

// An OutOfRangeAction selects what happens when the group's next offset is
// outside the log. Either retention deleted records before they were handled,
// or the offset is past the log end offset, for example after offsets or the
// topic were restored from a backup. EventOutOfRange is emitted with either
// action.
//
// If retention emptied the whole log, the event can take a minute.
//
// A broker that has lost its controller still responds as a leader, with an
// outdated log. So before the member calls a commit past the end, it asks several
// brokers for the leader. If the commit is from a later leader epoch and no second
// broker responds, the partition waits, and [Member.Health] says why.
type OutOfRangeAction int

const (
	// OutOfRangeReset continues consuming, by default at the earliest available
	// record. kgo.ConsumeResetOffset can select another position, but applies
	// only if this member has not consumed any record of the partition yet.
	OutOfRangeReset OutOfRangeAction = iota
	// OutOfRangeStop makes Run return [ErrOutOfRange] before any record past
	// the gap is handled. The committed offset is unchanged, so the next Run
	// and the partition's next owner also stop, until you reset the group's
	// offset to one within the log. With [Member.RunPartitions], an offset that
	// Start returns is checked instead of the committed offset.
	//
	// On a transactional topic, Run can stop although no record was lost. This
	// happens if another client committed the offset of a transaction marker, or
	// the member stopped just before one, and retention then deleted that marker.
	OutOfRangeStop
)

// A RecreatedAction selects what happens when a topic is deleted, and possibly
// recreated with the same name. Deletion removes its committed offsets and any
// unhandled records.
//
// These are the special cases of a recreated topic:
//
//   - If records are queued, the member handles the old topic's records, and may
//     commit their offsets. A groupkit member that gets the partition next
//     recognizes the old topic's ID in that commit and ignores it, even with
//     [RecreatedStop]. Any other client would resume from that offset, and skip
//     the new topic's first records.
//   - If no member runs, the next member starts like a new group: with AtEnd, it
//     skips the records that the new topic already has.
//   - In a KIP-848 group, one member can start a partition while another still
//     drains the same partition of the deleted topic.
type RecreatedAction int

const (
	// RecreatedResubscribe releases the deleted topic's partitions, emits
	// [EventRecreated], and subscribes to the new topic as soon as it exists. The
	// member reads the new topic from kgo.ConsumeStartOffset. If that option
	// selects the end of the log, the member starts at the earliest record
	// instead, so that it misses no records.
	RecreatedResubscribe RecreatedAction = iota
	// RecreatedStop makes Run return [ErrRecreated] if the topic is deleted while
	// the member consumes it. A member that starts later reads the new topic.
	RecreatedStop
)
