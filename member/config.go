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

// Config configures a [Member]. Group and Topics are required. Everything else may be zero.
type Config struct {
	// Group is the id of the consumer group, UTF-8 of 16,382 bytes at most. Topics are the topics
	// to subscribe to, or patterns if Client has kgo.ConsumeRegex.
	Group  string
	Topics []string

	// HooksConfig holds the assignors and hooks. Without Protocols the member
	// offers assign.CooperativeSticky, which members of other clients speak too, and with RetryDelays
	// it prefers assign.Balanced, so that each member gets its share of Topics.
	HooksConfig

	// GroupProtocol is the protocol between members and coordinator. The default is
	// [ClassicProtocol]. [ConsumerProtocol] has no leader, so New refuses it together with anything
	// that concerns one: of HooksConfig all but OnEvent and Logger (Protocols, Traits, Classes,
	// Weights, OnPlan, Lead, TakeoverDelay, Announce, Hold, ReplanOnLoad, ReplanInterval and
	// PlanTimeout), and [StallRelease].
	GroupProtocol GroupProtocol

	// Order is which records of a partition are handled one after the other: all of them, the
	// default, or with [ByKey] those with the same key.
	Order Order

	// Concurrency limits how many handlers run at the same time. The default is one for each
	// partition that the member has, and 100 with ByKey. Abandoned handlers do not count, see DrainTimeout, nor do
	// those whose context ended half of DrainTimeout ago because their partition was lost.
	Concurrency int

	// MaxAhead limits, with ByKey, how many records of a partition are begun from the oldest one on
	// that is not handled, which holds up commits. So many at most are handled again after a crash.
	// The default is 10,000. EventHeldUp reports that the limit was reached.
	MaxAhead int

	// MaxBatch limits how many records a handler is called with. A call gets the records that are
	// queued for its partition, up to this number. By default it gets as many as one fetch can hold
	// (kgo.FetchMaxPartitionBytes, 1 MiB). With ByKey it always gets one.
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
	// 32 MiB while there is room, and kgo.FetchMaxPartitionBytes shrinks while handlers are behind.
	BufferBytes int64

	// CommitInterval is the least time between two commits, unless one fails. The default is a
	// second. Partitions that are given up are committed at once, as is everything at the end of
	// Run.
	CommitInterval time.Duration

	// DrainTimeout is how long handlers may go on when their partition has to be given up or the
	// member closes. Then their contexts end, and they have half of DrainTimeout more to return.
	// After that the partition is given up regardless, with an EventAbandoned. The commit has the
	// rest of twice DrainTimeout. With ByKey, this time is also used to handle the records below the
	// newest handled one, so that nothing is redelivered.
	//
	// The default is 15 s, or a quarter of kgo.RebalanceTimeout if Client sets that. It may be a third
	// of the rebalance timeout at most, because the coordinator evicts a member that takes longer.
	DrainTimeout time.Duration

	// StopTimeout limits how long the member takes to stop, whatever handlers and brokers do: from
	// the end of the context of [Member.RunUntil], or the call of Close or Leave, until the client
	// is closed. Handlers have three fifths of it at most, even if DrainTimeout is longer, and
	// another fifth to return after their contexts ended. The rest is for commits and for leaving
	// the group. Close and Leave also wait for Lead, which does not count.
	//
	// The default is 25 s, because Kubernetes kills a process 30 s after SIGTERM. If DrainTimeout
	// is set to more than 15 s the default is five thirds of that. A longer kgo.RebalanceTimeout
	// alone does not raise it.
	StopTimeout time.Duration

	// HandOver has [Member.RunUntil] hand the member's partitions over before it stops: the others take
	// them while handlers go on, and each waits only from its last record here until its first there.
	// They have two fifths of StopTimeout for that; what is left then is given up as usual. A static
	// member then leaves the group, as by [Member.Leave]. The default is to give everything up at once.
	//
	// The leader has to be a member of this package, with an assignor that heeds draining, as the
	// default does, and a cooperative protocol.
	HandOver bool

	// Attempts is how often a handler is called with the same records before OnFailure decides. The
	// default is 5, and 1 with RetryDelays, so that nothing waits for a record that fails. An error that
	// is [Permanent] ends them early. Dead letters are tried as often, and 5 times at least with RetryDelays.
	Attempts int

	// Backoff returns the pause after failed attempt n, which counts from 1 and begins again after
	// each decision. It is also called after the last attempt if OnFailure chose [Retry]. It runs
	// on the goroutine of the partition's handler. The default doubles from 100 ms to 10 s, with up
	// to a fifth more or less, and is used if Backoff panics.
	Backoff func(attempt int) time.Duration

	// OnFailure decides what to do with records after the handler failed on them Attempts times, and
	// RetryDelays, if there are any, are over; at once if the error is [Permanent]. It runs on the
	// goroutine of the partition's handler, whose next records wait. The default is [StopMember], also if
	// OnFailure panics.
	OnFailure func(ctx context.Context, failure Failure) Decision

	// DeadLetterTopic is where [DeadLetter] writes records. It is required for that decision and
	// has no other effect. The member does not create the topic. If it does not exist or may not be
	// written, EventDeadLetterTopic reports that at the start.
	//
	// It must not be one of Topics, nor match one that is a pattern, unless Client has
	// kgo.ConsumeExcludeTopics. Otherwise the member would handle its own dead letters and fail on
	// them again.
	DeadLetterTopic string

	// RetryDelays has a record that fails tried again after the first of these delays, then after the
	// second, and so on, while the records behind it are handled. Meanwhile it waits in a retry topic,
	// and counts as handled in its own place once the brokers have acknowledged it there, with an
	// EventRetryLater. If it fails after the last delay, or with an error that is [Permanent], or cannot
	// be written, OnFailure decides. Records with the same key pass it. The default is none.
	//
	// Each of Topics has a retry topic for each delay, called as the topic, the group and the delay in
	// milliseconds: "orders-billing-retry-10000". The member consumes them beside Topics, and creates
	// them whenever they are missing, with the topic's partitions, replicas and durability configs. If it
	// may not, EventRetryTopic reports that. Names and headers are those of Spring Kafka.
	//
	// The handler gets these records with the topic and timestamp that they had first, and with a
	// negative Partition, as those of ReplayTopic. Delays are whole milliseconds, up to 30 days. They do
	// not work with kgo.ConsumeRegex.
	RetryDelays []time.Duration

	// RetrySuffix replaces what the names of retry topics have between the topic and the delay. The
	// default is "-GROUP-retry". "-retry" takes over the retry topics of Spring Kafka. Another one is
	// needed if the group's id has characters that topics may not have.
	RetrySuffix string

	// ReplayTopic is a topic of the group's own to which dead letters are sent back, by 'groupctl
	// dead-letters replay'. That looks for it under the name of the group and ".replay". The member
	// consumes it beside Topics, and does not create it.
	//
	// The handler gets these records with the topic and timestamp that they had first, and with a
	// negative Partition, so that topic, partition and offset differ from those of all other
	// records. [Origin] returns where they were first. [Member.Pause], Resume and Seek take the topic
	// and partition of such a record for its partition of ReplayTopic.
	ReplayTopic string

	// StallTimeout is how long a partition may have work without making progress before the member
	// is not ready. It covers every [Blocker], such as a handler that keeps failing. Zero, the default,
	// disables the check; blockers are then still reported in Health.Err.
	//
	// OnStall applies only to a call that neither returns nor calls [Progress] for this long. Backoff,
	// and time in which the coordinator does not acknowledge the member, do not count toward that.
	StallTimeout time.Duration

	// OnStall is what happens, beside an EventStalled, if a running handler stalls. All but
	// [StallReport], the default, require StallTimeout.
	OnStall StallAction

	// OnOutOfRange is what happens if records were deleted before the group handled them, or if the
	// group's offset lies behind the end of the log. By default the member goes on.
	OnOutOfRange OutOfRangeAction

	// OnRecreated is what happens if a topic was deleted, and perhaps created again.
	OnRecreated RecreatedAction

	// Monitors follow records through the handler, for traces and metrics, as those of plugin/otel
	// and plugin/prom do. If there are several, each gets the context that the one before it
	// returned.
	Monitors []Monitor

	// Client are further options for the kgo client: seed brokers, TLS, instance id, rack,
	// timeouts. New refuses options for what the member sets itself: group, topics, balancers,
	// callbacks and commits. The default of kgo.FetchMaxWait is 500 ms here, as in Kafka's Java
	// client, and that of kgo.RebalanceTimeout is the session timeout plus 45 s, at least a minute.
	// If there is a kgo.RecordPartitioner, dead letters and records for retry topics come to
	// it with the Partition that they had first, modulo the number of partitions of their new topic.
	// These records always use acks=all, and ignore the default topic and kgo.ManualFlushing.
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
		wrong("the member's config has no group; set Config.Group")
	}
	if err := checkGroupID(cfg.Group); err != nil {
		wrong("the member's config has an invalid group id: %w", err)
	}
	if len(cfg.Topics) == 0 {
		wrong("the member's config has no topic; set Config.Topics")
	}
	if slices.Contains(cfg.Topics, "") {
		wrong("the member's config has a topic without a name; leave it out of Config.Topics")
	}
	for _, number := range []struct {
		name  string
		value int64
	}{
		{"Concurrency", int64(cfg.Concurrency)}, {"MaxAhead", int64(cfg.MaxAhead)}, {"MaxBatch", int64(cfg.MaxBatch)},
		{"BufferBytes", cfg.BufferBytes}, {"Attempts", int64(cfg.Attempts)},
	} {
		if number.value < 0 {
			wrong("the member's %s is %d; give 0 for the default, or more", number.name, number.value)
		}
	}
	for _, number := range []struct {
		name  string
		value time.Duration
	}{
		{"BatchWait", cfg.BatchWait}, {"CommitInterval", cfg.CommitInterval}, {"DrainTimeout", cfg.DrainTimeout}, {"StopTimeout", cfg.StopTimeout}, {"StallTimeout", cfg.StallTimeout},
	} {
		if number.value < 0 {
			wrong("the member's %s is %s; give 0 for the default, or more", number.name, number.value)
		}
	}
	switch {
	case cfg.Order < ByPartition || cfg.Order > ByKey:
		wrong("the member's Order is %d, which is no Order; use one of the constants", cfg.Order)
	case cfg.Order == ByKey && cfg.MaxBatch > 1:
		wrong("the member's MaxBatch is %d, and by key records are handled one at a time; leave it out", cfg.MaxBatch)
	case cfg.Order == ByKey && cfg.BatchWait > 0:
		wrong("invalid Config.BatchWait %s: ByKey handles one record per call; remove BatchWait or use ByPartition", cfg.BatchWait)
	case cfg.Order != ByKey && cfg.MaxAhead > 0:
		wrong("the member's MaxAhead is set and has no effect without order by key; set Config.Order to ByKey")
	}
	if cfg.OnStall < StallReport || cfg.OnStall > StallLeave {
		wrong("the member's OnStall is %d, which is no StallAction; use one of the constants", cfg.OnStall)
	}
	if cfg.OnStall > StallReport && cfg.OnStall <= StallLeave && cfg.StallTimeout == 0 {
		wrong("the member's OnStall is set without StallTimeout, and nothing counts as stalled; set Config.StallTimeout")
	}
	if cfg.ReplayTopic != "" && cfg.ReplayTopic == cfg.DeadLetterTopic {
		wrong("the member's ReplayTopic is its DeadLetterTopic %q, and it would handle its own dead letters; give another topic", cfg.ReplayTopic)
	}
	if from, consumes := cfg.consumesDeadLetters(); consumes {
		wrong("the member's DeadLetterTopic %q is consumed by the member itself, as %q of Config.Topics; give another topic", cfg.DeadLetterTopic, from)
	}
	if cfg.OnOutOfRange < OutOfRangeReset || cfg.OnOutOfRange > OutOfRangeStop {
		wrong("the member's OnOutOfRange is %d, which is no OutOfRangeAction; use one of the constants", cfg.OnOutOfRange)
	}
	if cfg.OnRecreated < RecreatedResubscribe || cfg.OnRecreated > RecreatedStop {
		wrong("the member's OnRecreated is %d, which is no RecreatedAction; use one of the constants", cfg.OnRecreated)
	}
	for i, monitor := range cfg.Monitors {
		if monitor == nil {
			wrong("monitor %d of the member's Monitors is nil; leave it out", i)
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
		return 0, fmt.Errorf("the member's DrainTimeout of %s is more than a third of the client's rebalance timeout of %s; lower DrainTimeout or raise kgo.RebalanceTimeout", cfg.DrainTimeout, rebalance)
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
	"ShareGroup":                  "use a client of your own for share groups",
	"GroupProtocol":               "use Hooks or Elect for groups of another protocol type",
	"ConsumeTopics":               "set Config.Topics",
	"ConsumePartitions":           "set Config.Topics; the group's leader or broker decides about partitions",
	"Balancers":                   "set Config.Protocols",
	"ServerSideBalancer":          "set Config.GroupProtocol to ConsumerProtocol",
	"OnPartitionsAssigned":        "use Config.OnEvent",
	"OnPartitionsRevoked":         "use Config.OnEvent",
	"OnPartitionsLost":            "use Config.OnEvent",
	"OnPartitionsCallbackBlocked": "leave it out, for polls block no rebalance",
	"BlockRebalanceOnPoll":        "leave it out, for handlers are drained before their partition is given up",
	"DisableAutoCommit":           "leave it out, for the member commits what was handled",
	"AutoCommitMarks":             "leave it out, for the member commits what was handled",
	"AutoCommitInterval":          "set Config.CommitInterval",
	"AutoCommitCallback":          "use Config.OnEvent",
	"GreedyAutoCommit":            "leave it out, for the member commits what was handled",
	"TransactionalID":             "use Hooks with a kgo.GroupTransactSession of your own",
}

// checkNoneNil refuses options of Client that are nil, on which kgo panics. whose is the
// member or the election.
func checkNoneNil(whose string, opts []kgo.Opt) error {
	var errs []error
	for i, opt := range opts {
		if opt == nil {
			errs = append(errs, fmt.Errorf("option %d of the %s's Client is nil; leave it out", i, whose))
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
			errs = append(errs, fmt.Errorf("the member's Client has kgo.%s, which is the member's own; %s", name, instead))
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
