package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/sideclient"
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

	// Order selects the ordering guarantee: per partition (the default), or per
	// key with [ByKey].
	Order Order

	// Concurrency limits the number of concurrent handler calls. The default is
	// one per assigned partition, or 100 with ByKey. Abandoned handlers (see
	// DrainTimeout) do not count. The handler of a lost partition stops
	// counting half of DrainTimeout after its context is canceled.
	Concurrency int

	// MaxAhead limits how many records per partition ByKey starts, counting
	// from the oldest unhandled record. Commits cannot pass that record, so at
	// most MaxAhead records per partition are redelivered after a crash. The
	// default is 10,000. EventHeldUp reports that the limit was reached.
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
	// commit must complete within 2 × DrainTimeout. With ByKey, DrainTimeout is
	// also used to handle the records below the newest handled record, so that
	// nothing is redelivered.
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
	// DrainTimeout; a longer kgo.RebalanceTimeout does not.
	StopTimeout time.Duration

	// HandOver makes [Member.RunUntil] move the member's partitions to other
	// members before it shuts down. Handlers keep running meanwhile, so each
	// partition pauses only between its last record here and its first on the
	// new owner. The handover can use 40% of StopTimeout; any remaining
	// partitions are then revoked as usual. A static member then leaves the
	// group, as with [Member.Leave]. By default, all partitions are revoked at
	// once.
	//
	// HandOver requires a cooperative protocol, and a leader that uses this
	// package with an assignor that supports draining, as the default does.
	HandOver bool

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

// fetchMaxWait bounds how long a partition that was paused, or was just assigned, may have
// to wait for its first records: kgo has one fetch at a time under way to each broker, and if that is of
// partitions without new records it returns only then. kgo's own default is 5 s.
const fetchMaxWait = 500 * time.Millisecond

const (
	defaultBufferBytes    = 64 << 20
	defaultCommitInterval = time.Second
	defaultAttempts       = 5
)

// check returns all that is wrong with the config, and nothing about HooksConfig.
func (cfg *Config) check() error {
	var errs []error
	wrong := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if cfg.Group == "" {
		wrong("no consumer group: set Config.Group")
	}
	if err := checkGroupID(cfg.Group); err != nil {
		wrong("invalid Config.Group: %w", err)
	}
	if len(cfg.Topics) == 0 {
		wrong("no topics to consume: set Config.Topics")
	}
	if slices.Contains(cfg.Topics, "") {
		wrong("Config.Topics contains an empty name: remove it")
	}
	for _, number := range []struct {
		name  string
		value int64
	}{
		{"Concurrency", int64(cfg.Concurrency)}, {"MaxAhead", int64(cfg.MaxAhead)}, {"MaxBatch", int64(cfg.MaxBatch)},
		{"BufferBytes", cfg.BufferBytes}, {"Attempts", int64(cfg.Attempts)},
	} {
		if number.value < 0 {
			wrong("invalid Config.%s %d: use a positive number, or 0 for the default", number.name, number.value)
		}
	}
	for _, number := range []struct {
		name  string
		value time.Duration
	}{
		{"BatchWait", cfg.BatchWait}, {"CommitInterval", cfg.CommitInterval}, {"DrainTimeout", cfg.DrainTimeout}, {"StopTimeout", cfg.StopTimeout}, {"StallTimeout", cfg.StallTimeout},
	} {
		if number.value < 0 {
			wrong("invalid Config.%s %s: use a positive duration, or 0 for the default", number.name, number.value)
		}
	}
	switch {
	case cfg.Order < ByPartition || cfg.Order > ByKey:
		wrong("invalid Config.Order %d: use ByPartition or ByKey", cfg.Order)
	case cfg.Order == ByKey && cfg.MaxBatch > 1:
		wrong("invalid Config.MaxBatch %d: ByKey handles one record per call; remove MaxBatch or use ByPartition", cfg.MaxBatch)
	case cfg.Order == ByKey && cfg.BatchWait > 0:
		wrong("invalid Config.BatchWait %s: ByKey handles one record per call; remove BatchWait or use ByPartition", cfg.BatchWait)
	case cfg.Order != ByKey && cfg.MaxAhead > 0:
		wrong("Config.MaxAhead has no effect with ByPartition: set Config.Order to ByKey")
	}
	if cfg.OnStall < StallReport || cfg.OnStall > StallLeave {
		wrong("invalid Config.OnStall %d: use StallReport, StallRelease or StallLeave", cfg.OnStall)
	}
	if cfg.OnStall > StallReport && cfg.OnStall <= StallLeave && cfg.StallTimeout == 0 {
		wrong("Config.OnStall has no effect without stall detection: set Config.StallTimeout")
	}
	if cfg.ReplayTopic != "" && cfg.ReplayTopic == cfg.DeadLetterTopic {
		wrong("Config.ReplayTopic and Config.DeadLetterTopic are both %q, so the member would consume its own dead-letter records: use different topics", cfg.ReplayTopic)
	}
	if from, consumes := cfg.consumesDeadLetters(); consumes {
		wrong("invalid Config.DeadLetterTopic %q: it matches %q in Config.Topics; use a topic that the member does not consume", cfg.DeadLetterTopic, from)
	}
	if cfg.OnOutOfRange < OutOfRangeReset || cfg.OnOutOfRange > OutOfRangeStop {
		wrong("invalid Config.OnOutOfRange %d: use OutOfRangeReset or OutOfRangeStop", cfg.OnOutOfRange)
	}
	if cfg.OnRecreated < RecreatedResubscribe || cfg.OnRecreated > RecreatedStop {
		wrong("invalid Config.OnRecreated %d: use RecreatedResubscribe or RecreatedStop", cfg.OnRecreated)
	}
	for i, monitor := range cfg.Monitors {
		if monitor == nil {
			wrong("Config.Monitors[%d] is nil: remove it", i)
		}
	}
	errs = append(errs, cfg.checkRetries()...)
	if err := cfg.checkGroupProtocol(); err != nil {
		errs = append(errs, err)
	}
	if err := checkOptions(cfg.Client); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// consumesDeadLetters reports whether the member consumes its DeadLetterTopic, and by which of its Topics.
// Whether kgo.ConsumeExcludeTopics excludes it is not looked into.
func (cfg *Config) consumesDeadLetters() (by string, consumes bool) {
	if cfg.DeadLetterTopic == "" {
		return "", false
	}
	var patterns, excludes bool
	for _, opt := range cfg.Client {
		switch optionName(opt) {
		case "ConsumeRegex":
			patterns = true
		case "ConsumeExcludeTopics":
			excludes = true
		}
	}
	if patterns && excludes {
		return "", false
	}
	for _, topic := range cfg.Topics {
		if topic == cfg.DeadLetterTopic {
			return topic, true
		}
		if pattern, err := regexp.Compile(topic); patterns && err == nil && pattern.MatchString(cfg.DeadLetterTopic) {
			return topic, true
		}
	}
	return "", false
}

// withDefaults returns the config with everything optional filled in, but for
// DrainTimeout, which depends on the client.
func (cfg Config) withDefaults() Config {
	if len(cfg.Protocols) == 0 && cfg.GroupProtocol == ClassicProtocol {
		cfg.Protocols = []Protocol{{Assignor: assign.CooperativeSticky()}}
		if len(cfg.RetryDelays) > 0 { // or one member might get nothing but retry topics, because it counts all partitions alike
			cfg.Protocols = slices.Insert(cfg.Protocols, 0, Protocol{Assignor: assign.Balanced{}})
		}
	}
	cfg.Topics = cfg.withReplays()
	if cfg.BufferBytes == 0 {
		cfg.BufferBytes = defaultBufferBytes
	}
	if cfg.Order == ByKey {
		cfg.Concurrency = cmp.Or(cfg.Concurrency, defaultKeyConcurrency)
		cfg.MaxAhead = cmp.Or(cfg.MaxAhead, defaultMaxAhead)
	}
	if cfg.CommitInterval == 0 {
		cfg.CommitInterval = defaultCommitInterval
	}
	if cfg.Attempts == 0 && len(cfg.RetryDelays) > 0 {
		cfg.Attempts = 1
	}
	if cfg.Attempts == 0 {
		cfg.Attempts = defaultAttempts
	}
	if cfg.Backoff == nil {
		cfg.Backoff = backoff
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return cfg
}

// kgoRebalanceTimeout is kgo's default.
const kgoRebalanceTimeout = time.Minute

// rebalanceTimeout returns the default of kgo.RebalanceTimeout, or 0 if Client sets it. A member may
// drain for half of kgo's default and then crash, so that the rebalance waits for its session too. If
// that reached the rebalance timeout, the leases of all other members would expire.
func (cfg *Config) rebalanceTimeout() time.Duration {
	session := defaultSessionTimeout
	for _, opt := range cfg.Client {
		switch optionName(opt) {
		case "RebalanceTimeout":
			return 0
		case "SessionTimeout":
			session = valueOf[time.Duration](opt, kgo.SessionTimeout)
		}
	}
	return max(kgoRebalanceTimeout, session+kgoRebalanceTimeout*3/4)
}

// drainTimeout returns the configured one or its default.
func (cfg *Config) drainTimeout(rebalance time.Duration) (time.Duration, error) {
	switch {
	case cfg.DrainTimeout > rebalance/3:
		return 0, fmt.Errorf("Config.DrainTimeout of %s is more than a third of the rebalance timeout of %s: lower DrainTimeout or raise kgo.RebalanceTimeout", cfg.DrainTimeout, rebalance)
	case cfg.DrainTimeout > 0:
		return cfg.DrainTimeout, nil
	case rebalance == cfg.rebalanceTimeout():
		return kgoRebalanceTimeout / 4, nil
	}
	return rebalance / 4, nil
}

// backoff is the default of Config.Backoff.
func backoff(attempt int) time.Duration {
	pause := 10 * time.Second
	if attempt < 8 { // 100 ms × 2⁷ is more
		pause = min(pause, 100*time.Millisecond<<max(attempt-1, 0))
	}
	return time.Duration(float64(pause) * (0.8 + 0.4*rand.Float64()))
}

// ownedOptions are the kgo options that a Member sets itself, and what to do instead.
var ownedOptions = map[string]string{
	"ConsumerGroup":               "set Config.Group",
	"ShareGroup":                  "use your own kgo client for share groups",
	"GroupProtocol":               "use Hooks or Elect for other protocol types",
	"ConsumeTopics":               "set Config.Topics",
	"ConsumePartitions":           "set Config.Topics; partitions are assigned by the group",
	"Balancers":                   "set Config.Protocols",
	"ServerSideBalancer":          "set Config.GroupProtocol to ConsumerProtocol",
	"OnPartitionsAssigned":        "use Config.OnEvent",
	"OnPartitionsRevoked":         "use Config.OnEvent",
	"OnPartitionsLost":            "use Config.OnEvent",
	"OnPartitionsCallbackBlocked": "remove it; polling never blocks a rebalance",
	"BlockRebalanceOnPoll":        "remove it; the member drains handlers before it releases their partitions",
	"DisableAutoCommit":           "remove it; the member commits handled records itself",
	"AutoCommitMarks":             "remove it; the member commits handled records itself",
	"AutoCommitInterval":          "set Config.CommitInterval",
	"AutoCommitCallback":          "use Config.OnEvent",
	"GreedyAutoCommit":            "remove it; the member commits handled records itself",
	"TransactionalID":             "use Hooks with your own kgo.GroupTransactSession",
}

// checkNoneNil refuses options of Client that are nil, on which kgo panics. whose is the
// member or the election.
func checkNoneNil(whose string, opts []kgo.Opt) error {
	var errs []error
	for i, opt := range opts {
		if opt == nil {
			errs = append(errs, fmt.Errorf("option %d of the %s's Client is nil: remove it", i, whose))
		}
	}
	return errors.Join(errs...)
}

// checkOptions refuses options that the member sets itself, each by its name.
func checkOptions(opts []kgo.Opt) error {
	var errs []error
	if err := checkNoneNil("member", opts); err != nil {
		errs = append(errs, err)
	}
	for _, opt := range opts {
		if opt == nil {
			continue
		}
		name := optionName(opt)
		if instead, owned := ownedOptions[name]; owned {
			errs = append(errs, fmt.Errorf("kgo.%s is not allowed in Config.Client: %s", name, instead))
		}
	}
	return errors.Join(errs...)
}

// offsetsFn is what kgo.AdjustFetchOffsetsFn takes.
type offsetsFn = func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error)

// offsetOptions returns what the user's options say about offsets that the member sets
// itself, so that it can do that too.
func offsetOptions(opts []kgo.Opt) (adjust offsetsFn, keepsMarkers bool) {
	for _, opt := range opts {
		switch optionName(opt) {
		case "KeepControlRecords":
			keepsMarkers = true
		case "AdjustFetchOffsetsFn":
			adjust = valueOf[offsetsFn](opt, kgo.AdjustFetchOffsetsFn)
		}
	}
	return adjust, keepsMarkers
}

// valueOf returns what an option was made with. Only a client gives that back; this one connects
// to nobody.
func valueOf[T any](opt kgo.Opt, name any) (value T) {
	if client, err := kgo.NewClient(opt); err == nil {
		value = optValue[T](client, name)
		client.Close()
	}
	return value
}

// withContext returns the options with a context that end ends. Its parent is the user's, if there
// is one.
func withContext(opts []kgo.Opt) (_ []kgo.Opt, end context.CancelFunc) {
	parent := context.Background()
	others := slices.DeleteFunc(slices.Clone(opts), func(opt kgo.Opt) bool {
		given := optionName(opt) == "WithContext"
		if given {
			parent = cmp.Or(valueOf[context.Context](opt, kgo.WithContext), parent)
		}
		return given
	})
	ctx, end := context.WithCancel(parent)
	return append([]kgo.Opt{kgo.WithContext(ctx)}, others...), end
}

// optionName returns the name of the kgo function that made the option, or "".
func optionName(opt kgo.Opt) string { return sideclient.OptionName(opt) }
