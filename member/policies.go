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
	//
	// A key that keeps failing stops its partition after MaxAhead records, and each
	// deploy meanwhile redelivers up to that many. If a key can fail for minutes, set
	// [Config.RetryDelays], which gives up that key's order.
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
	// partition to another member. The member retries the call until the partition has
	// moved, and then refuses it for at least 5 minutes. Co-partitioned partitions move
	// with it.
	//
	// The leader must be a [Member]. "Releasing stalled partitions" in
	// docs/reference/member-limits.md lists the other cases in which the partition
	// stays.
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

// An OutOfRangeAction selects what happens when the group's next offset is outside
// the log. Either retention deleted records before they were handled, or the offset
// is past the log end offset, for example after offsets or the topic were restored
// from a backup. EventOutOfRange is emitted with either action, within a minute,
// but not before Run is called.
type OutOfRangeAction int

const (
	// OutOfRangeReset continues where the log was truncated, or else at the earliest
	// record. kgo.ConsumeResetOffset replaces the latter, unless retention overtook a
	// partition that this member was consuming.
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
// unhandled records. See "Recreated topics" in docs/reference/member-limits.md.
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
