package member

// An Order selects which records of a partition are handled sequentially.
type Order int

const (
	// ByPartition handles all records of a partition in offset order.
	ByPartition Order = iota
	// ByKey handles records with the same key in offset order, and other
	// records concurrently. Each handler call gets one record. Records without
	// a key are unordered. Config.Concurrency limits the number of concurrent
	// calls, and Config.MaxAhead limits how far they get ahead of the oldest
	// unhandled record.
	ByKey
)

// A StallAction selects what happens when a handler makes no progress for
// Config.StallTimeout.
type StallAction int

const (
	// StallReport only reports the stall, through EventStalled and
	// [Member.Health].
	StallReport StallAction = iota
	// StallRelease cancels the handler's context, and asks the leader to assign
	// the partition to another member until the handler has returned.
	//
	// The partition does not move if the leader is not a [Member], if the
	// protocol is "sticky" (whose user data has no room for the request), or if
	// no other member subscribes to the topic. The constraints of
	// assign.Balanced still apply: co-partitioned partitions move together, and
	// a partition that is pinned to this member alone stays and is listed in
	// Plan.Unmet. OnPlan sees the request in assign.Member.Refused, and may
	// ignore it.
	StallRelease
	// StallLeave cancels the handler's context, leaves the group, and makes Run
	// return [ErrStalled]. Exit the process then, because the handler is hung.
	//
	// Before the member leaves, the other handlers get Config.DrainTimeout to
	// finish, and Lead, if it is running, gets a tenth of the session timeout
	// to return. A leader with [Hold] that can identify the member reserves its
	// partitions until it returns.
	StallLeave
)

// An OutOfRangeAction selects what happens when the group's next offset is
// outside the log. Either retention deleted records before they were handled,
// or the offset is past the log end offset, for example after offsets or the
// topic were restored from a backup. EventOutOfRange is emitted with either
// action.
type OutOfRangeAction int

const (
	// OutOfRangeReset continues at the earliest available record. If the member
	// has not consumed the partition yet, it continues at
	// kgo.ConsumeResetOffset, which defaults to the same.
	OutOfRangeReset OutOfRangeAction = iota
	// OutOfRangeStop makes Run return [ErrOutOfRange] before any record past
	// the gap is handled. The committed offset is unchanged, so the next Run
	// and the partition's next owner also stop, until you reset the group's
	// offset to one within the log.
	//
	// Transaction markers count as missed records, because Kafka does not
	// report what was deleted. If another client committed the offset just
	// before a marker, and retention then emptied the log, Run stops even
	// though no record was missed.
	OutOfRangeStop
)

// A RecreatedAction selects what happens when a topic is deleted, and possibly
// recreated with the same name. Deletion removes its committed offsets and any
// unhandled records.
type RecreatedAction int

const (
	// RecreatedResubscribe releases the deleted topic's partitions, emits
	// EventRecreated, and subscribes to the new topic as soon as it exists. It
	// starts at the earliest record, or at a kgo.ConsumeStartOffset other than
	// the end.
	RecreatedResubscribe RecreatedAction = iota
	// RecreatedStop makes Run return [ErrRecreated].
	RecreatedStop
)
