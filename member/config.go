package member

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Config configures a [Member]. Group and Topics are required; for all other
// fields, the zero value selects the default.
type Config struct {
	// Group is the consumer group ID: valid UTF-8, at most 16,382 bytes. Topics
	// are the topics to subscribe to, or regular expressions if Client includes
	// kgo.ConsumeRegex.
	Group  string
	Topics []string

	// HooksConfig holds the assignors and hooks. If Protocols is empty, the
	// member offers assign.CooperativeSticky, which other Kafka clients also
	// support. With RetryDelays it offers assign.Balanced first, so that Topics
	// are balanced separately from their retry topics.
	HooksConfig

	// GroupProtocol selects the rebalance protocol. The default is
	// [ClassicProtocol]. [ConsumerProtocol] has no group leader, so New rejects
	// it in combination with [StallRelease] or any HooksConfig field other than
	// OnEvent and Logger.
	GroupProtocol GroupProtocol

	// AutoBalance assigns partitions by measured load instead of by count. Each member measures the
	// handler time that its partitions need, and how many calls it can serve at once, and reports both in
	// its commit metadata. The leader triggers a rebalance when a member is at risk of falling behind and
	// moving partitions would help, and emits EventLoadRebalance. See also [Member.Load].
	//
	// Without Protocols, the member runs assign.Balanced under the name "cooperative-sticky", so
	// you can turn AutoBalance on and off in a rolling deploy. It takes effect once the group
	// leader runs with AutoBalance set. If you set Protocols, their assignors receive the
	// measurements as partition weights and member capacities. Both are scaled so that a typical
	// member has capacity 1, and Traits.MaxWeight uses the same scale. The leader also calls the
	// assignor for dry runs, possibly concurrently with a rebalance.
	//
	// New rejects AutoBalance with [ConsumerProtocol], Weights or ReplanOnLoad, or if Protocols has only
	// built-in assignors that ignore weights.
	AutoBalance bool

	// Order selects the ordering guarantee: per partition (the default), or per
	// key with [ByKey].
	Order Order

	// Concurrency limits the number of concurrent handler calls. The default is
	// one per assigned partition, or 100 with ByKey. Abandoned handlers (see
	// DrainTimeout) do not count. The handler of a lost partition stops
	// counting half of DrainTimeout after its context is canceled.
	Concurrency int

	// MaxAhead applies with [ByKey]. It limits how many records of a partition
	// the member passes to the handler, counting from the oldest unhandled
	// record. Commits cannot pass that record, so at most MaxAhead records per
	// partition are redelivered after a crash. The default is 10,000.
	// EventHeldUp reports that the limit was reached.
	MaxAhead int

	// MaxBatch limits the number of records per handler call. A call gets the
	// records queued for its partition, up to this limit. The default is as
	// many as one fetch can hold (kgo.FetchMaxPartitionBytes, 1 MiB). With
	// ByKey, a call always gets one record.
	MaxBatch int

	// BatchWait is how long to wait for a full batch, counted from when the oldest record was queued.
	// The handler is called earlier if the partition is revoked, the member shuts down gracefully, or
	// the partition's share of BufferBytes is full. The wait does not count toward StallTimeout. The
	// default is 0: the handler is called as soon as it is free. It cannot be used with ByKey.
	BatchWait time.Duration

	// BufferBytes limits the memory of records that wait for their handlers: keys, values, headers,
	// and 200 bytes for each record. The default is 64 MiB. Each partition has an even share, and may
	// borrow what the others leave free. A partition whose share is full is not fetched until its
	// handler has caught up.
	//
	// With fetches in flight the live heap stays below four times BufferBytes for one broker and
	// uncompressed records. Each further broker adds a fetch, and compression multiplies its size.
	// Unless Client sets them, kgo.FetchMaxBytes starts at an eighth of BufferBytes and grows up to
	// 32 MiB while handlers keep up, and kgo.FetchMaxPartitionBytes shrinks while handlers are behind.
	BufferBytes int64

	// CommitInterval is the minimum time between commits, except for retries of
	// a failed commit. The default is 1 s. The member also commits immediately
	// when a partition is revoked and when Run returns.
	CommitInterval time.Duration

	// DrainTimeout is how long in-flight handlers may continue when their
	// partition is revoked or the member closes. Their contexts are then
	// canceled. At 1.5 × DrainTimeout, the member abandons handlers that are
	// still running, emits EventAbandoned and releases the partition. The final
	// commit must complete within 2 × DrainTimeout. With ByKey, the member also
	// uses this time to handle any records at lower offsets than one that is
	// already handled, so that nothing is redelivered.
	//
	// The default is 15 s, or a quarter of kgo.RebalanceTimeout if Client sets
	// that. The maximum is a third of the rebalance timeout, because the
	// coordinator evicts a member that does not rejoin in time.
	DrainTimeout time.Duration

	// StopTimeout limits the duration of a graceful shutdown, even if handlers
	// or brokers hang. It runs from the cancellation of the context of
	// [Member.RunUntil], or the call to Close or Leave, until the client is
	// closed. Handlers get at most 60% of it, even if DrainTimeout is longer,
	// and another 20% to return after their contexts are canceled. The rest is
	// for committing and leaving the group. Close and Leave also wait for Lead,
	// without a time limit.
	//
	// The default is 25 s, because Kubernetes kills a process 30 s after
	// SIGTERM. Setting DrainTimeout above 15 s raises the default to 5/3 of
	// DrainTimeout; a longer kgo.RebalanceTimeout does not. WarmUp is added to
	// the default.
	StopTimeout time.Duration

	// HandOver makes [Member.RunUntil] move the member's partitions to other
	// members before it shuts down. Handlers keep running meanwhile, so each
	// partition pauses only between its last record on this member and its
	// first on the new owner. The handover can use 40% of StopTimeout; any
	// remaining partitions are then revoked as usual. A static member then
	// leaves the group, as with [Member.Leave]. By default, all partitions are
	// revoked at once.
	//
	// HandOver requires a cooperative protocol, and a leader that uses this
	// package with an assignor that honors [Traits.Draining], as the default
	// assignor does.
	HandOver bool

	// WarmUp is how long this member may prepare for a partition, for example
	// by loading state, before the partition moves to it (a warm handover). The
	// current owner keeps consuming while this member runs the open function of
	// [Member.RunPartitions]. The partition moves when open returns or WarmUp
	// expires, together with the other partitions that were planned to move
	// between the same two members. A partition without a live owner moves at
	// once. The default, 0, disables warm handover.
	//
	// It applies to scale-up, Replan and HandOver, with any cooperative
	// assignor. Set it on all members. With a leader that is an older version, a
	// [Balancer] or another client, partitions move without a warm-up.
	//
	// While a member waits for the next owner of its partitions, it can exceed
	// Traits.MaxPartitions, and Kafka does not convert the group to KIP-848.
	//
	// The default StopTimeout grows by WarmUp, and an explicit StopTimeout must
	// be at least 5 s longer than WarmUp. With HandOver, the percentages given
	// for StopTimeout and HandOver apply to StopTimeout minus WarmUp. WarmUp
	// cannot be used with ConsumerProtocol.
	WarmUp time.Duration

	// Attempts is how many times the handler is called with the same records
	// before OnFailure decides. A [Permanent] error skips the remaining
	// attempts. The default is 5, or 1 with RetryDelays, so that a failing
	// record does not block its partition. Dead-letter writes get the same
	// number of attempts, and at least 5 with RetryDelays.
	Attempts int

	// Backoff returns the delay after a failed attempt. Attempts count from 1,
	// and restart after each OnFailure decision. Backoff is also called after
	// the last attempt if OnFailure returns [Retry]. It runs on the handler's
	// goroutine. The default doubles from 100 ms to 10 s with ±20% jitter, and
	// is also used if Backoff panics.
	Backoff func(attempt int) time.Duration

	// OnFailure decides what happens to records that still fail after all
	// Attempts and RetryDelays. It is called immediately for a [Permanent]
	// error. It runs on the handler's goroutine, so later records wait for it.
	// If OnFailure is nil or panics, the decision is [StopMember].
	OnFailure func(ctx context.Context, failure Failure) Decision

	// DeadLetterTopic is the topic (DLQ) that the [DeadLetter] decision writes
	// to. That decision requires it, and it has no other effect. The member
	// does not create the topic. EventDeadLetterTopic reports a missing or
	// unwritable topic at startup.
	//
	// It must not be in Topics, or match a pattern in Topics unless Client
	// includes kgo.ConsumeExcludeTopics. Otherwise the member would consume its
	// own dead-letter records and fail on them again.
	DeadLetterTopic string

	// RetryDelays enables retry topics. A failed record is redelivered after
	// each delay in turn, while later records continue, including those with
	// the same key. The original offset can be committed once the retry topic
	// has acknowledged the record, which emits EventRetryLater. OnFailure
	// decides if the record fails after the last delay, fails with a
	// [Permanent] error, or cannot be written to the retry topic. The default
	// is no retry topics.
	//
	// There is one retry topic per topic and delay, named after the topic, the
	// group and the delay in milliseconds: "orders-billing-retry-10000". The
	// member consumes them along with Topics, and creates them whenever they are
	// missing, with the partition count, replica count and durability configs
	// of the source topic. If it cannot, it emits EventRetryTopic. Names
	// and headers follow Spring Kafka.
	//
	// The handler receives retried records with their original topic and
	// timestamp, and a negative Partition, as for ReplayTopic. Delays must be
	// whole milliseconds, up to 30 days. RetryDelays cannot be used with
	// kgo.ConsumeRegex.
	RetryDelays []time.Duration

	// RetrySuffix is the part of a retry topic's name between the topic and the
	// delay. The default is "-GROUP-retry". Use "-retry" to take over the retry
	// topics of Spring Kafka. It must be set if the group ID contains
	// characters that topic names do not allow.
	RetrySuffix string

	// ReplayTopic is the topic to which 'groupctl dead-letters replay' writes
	// dead-letter records for this group only. That command expects the name
	// "GROUP.replay". The member consumes the topic along with Topics, but does
	// not create it.
	//
	// The handler receives replayed records with their original topic and
	// timestamp, and a negative Partition, so that topic, partition and offset
	// still identify a record uniquely. [Origin] returns the original position.
	// Passing such a record's topic and partition to [Member.Pause], Resume or
	// Seek addresses its partition of ReplayTopic.
	ReplayTopic string

	// StallTimeout is how long a partition may have work without making progress before the member
	// is not ready. It covers every [Blocker], such as a handler that keeps failing. Zero, the default,
	// disables the check; blockers are then still reported in Health.Err.
	//
	// OnStall applies only to a call that neither returns nor calls [Progress] for this long. Backoff,
	// and time in which the coordinator does not acknowledge the member, do not count toward that.
	StallTimeout time.Duration

	// OnStall selects the action to take, in addition to emitting EventStalled,
	// when a running handler stalls. The default is [StallReport]; the other
	// actions require StallTimeout.
	OnStall StallAction

	// OnOutOfRange selects the action to take when records were deleted before
	// the group handled them, or the committed offset is past the log end
	// offset. The default, [OutOfRangeReset], continues consuming.
	OnOutOfRange OutOfRangeAction

	// OnRecreated selects the action to take when a topic is deleted, and
	// possibly recreated. The default is [RecreatedResubscribe].
	OnRecreated RecreatedAction

	// Monitors observe handler calls for tracing and metrics; plugin/otel and
	// plugin/prom each provide one. They are called in order, each with the
	// context that the previous monitor returned.
	Monitors []Monitor

	// Client holds additional kgo options, such as seed brokers, TLS, instance
	// ID, rack and timeouts. New rejects options that the member manages
	// itself: group, topics, balancers, partition callbacks and commits.
	//
	// Two defaults differ from kgo's. kgo.FetchMaxWait is 500 ms, as in Kafka's
	// Java client. kgo.RebalanceTimeout is the session timeout plus 45 s, and
	// at least a minute.
	//
	// A custom kgo.RecordPartitioner receives dead-letter and retry records
	// with Partition set to the original partition modulo the partition count
	// of the destination topic. These records always use acks=all, and ignore
	// the default produce topic and kgo.ManualFlushing.
	Client []kgo.Opt
}
