package inspect

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/oldest"
)

// Inspector reads a cluster through a client that belongs to the caller. Create one with
// [New].
type Inspector struct {
	client               *kgo.Client
	cluster              *ask.Cluster
	createInternalTopics bool
	skipMinISR           bool
	skipGroups           bool
	internalTopics       bool
	checkLiveness        bool
	log                  ask.LogBudget
	// inflater is created on first use, and shared by all calls that read logs.
	inflater func() (kgo.Decompressor, error)
	// oldest remembers how old records are, between calls.
	oldest *oldest.Finder
}

// Option changes what an [Inspector] may do, or how far it looks.
type Option func(*Inspector)

// New returns an Inspector that reads through client. It sends nothing. The caller closes the
// client, and may use it for other work meanwhile.
func New(client *kgo.Client, options ...Option) *Inspector {
	in := &Inspector{client: client, cluster: ask.New(client), log: ask.DefaultLogBudget, inflater: sync.OnceValues(ask.NewInflater)}
	in.oldest = oldest.New(in.inflater)
	for _, option := range options {
		option(in)
	}
	return in
}

// CreateInternalTopics allows [Inspector.Coordinators] to create __consumer_offsets if it does
// not exist, and its siblings __transaction_state and __share_group_state. Without this option
// such a cluster is left as it is, and the answer has [CodeOffsetsTopicAbsent] or
// [CodeStateTopicAbsent].
//
// The brokers create these topics when somebody first asks them for a coordinator, as every
// consumer does when it starts.
func CreateInternalTopics() Option {
	return func(in *Inspector) { in.createInternalTopics = true }
}

// InternalTopics makes [Inspector.Partitions] include internal topics if no topic is named.
func InternalTopics() Option {
	return func(in *Inspector) { in.internalTopics = true }
}

// SkipMinISR makes [Inspector.Partitions] and [Inspector.Coordinators] leave min.insync.replicas
// unread. That saves a request for every 1,000 topics and the ACL DESCRIBE_CONFIGS. MinISR and
// UnderMinISR are then nil, without a warning.
func SkipMinISR() Option {
	return func(in *Inspector) { in.skipMinISR = true }
}

// SkipGroups makes [Inspector.ElectionState] and [Inspector.Predict] leave groups out, and
// saves their requests.
func SkipGroups() Option {
	return func(in *Inspector) { in.skipGroups = true }
}

// Rate spaces the requests that all calls of an [Inspector] send to each broker: at most so
// many a second. Without this option, or if rate is not positive, they are sent at once. A call
// then takes longer, so give its context more time. Requests for a group's coordinator, and what
// the client sends by itself, come on top. [Inspector.Watch] has a rate of its own
// ([Watched].Rate).
func Rate(rate float64) Option {
	return func(in *Inspector) {
		if rate > 0 {
			in.cluster.Pace = ask.NewPace(rate)
		}
	}
}

// LogBudget bounds how much of one partition of __consumer_offsets [Inspector.Groups] reads to
// find the leader and the generation of classic groups. It reads backwards from the end: at
// most so many records, so many bytes (as received, and again as decompressed), and for so
// long. A value that is not positive keeps its default: 500,000 records, 64 MiB, 3 seconds.
//
// If the last rebalance of a group lies further back, its leader and generation are nil, with
// the warning [CodeRecordNotFound]. If a batch on the way decompresses to more than 16 MiB,
// the warning is [CodeRecordUnreadable].
func LogBudget(records, bytes int64, wait time.Duration) Option {
	return func(in *Inspector) {
		if records > 0 {
			in.log.Records = records
		}
		if bytes > 0 {
			in.log.Bytes = bytes
		}
		if wait > 0 {
			in.log.Wait = wait
		}
	}
}
