package transact

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/member"
)

// A Transform returns the output for one input record, which may be empty. An
// output record without a Topic goes to kgo.DefaultProduceTopic.
//
// It runs on the partition's goroutine, concurrently for different partitions, and
// gets a copy of the record, as a [member.Handler] does. It may be called more than
// once for a record, so only its output is exactly once, not its side effects. It
// must not change the bytes of records that it has returned. A panic counts as an error.
// In a Transform, [member.Progress] only restarts the stall timer.
type Transform func(ctx context.Context, record *kgo.Record) ([]*kgo.Record, error)

// Run transforms the member's records, and writes the output in transactions. It
// shuts down gracefully when ctx is canceled, closes the member, and returns the
// same errors as [member.Member.RunPartitions].
//
// The member's Config.Client must include
// kgo.FetchIsolationLevel(kgo.ReadCommitted()). ByKey, RetryDelays and ReplayTopic
// cannot be used. Run also returns an error if an ACL is missing before its first
// transaction has succeeded. It needs WRITE on the transactional IDs with the prefix
// GROUP.transact/, and READ on the group GROUP.transact.
//
// The producers take the brokers, security settings, produce hooks, partitioner,
// compression, batch size and timeouts from Config.Client. They always use acks=all,
// and flush at once.
//
// [member.Member.Seek] cannot repeat output: all records before the last committed
// transaction's offset are skipped.
func Run(ctx context.Context, m *member.Member, transform Transform) error {
	r := newRun(m.Client(), transform)
	if err := r.check(); err != nil {
		return errors.Join(err, m.Close(context.WithoutCancel(ctx)))
	}
	ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	err := m.RunPartitions(ctx, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
		return &handler{run: r, partition: p, topicID: member.TopicID(ctx)}, nil
	})
	if denied, ok := errors.AsType[*aclError](context.Cause(ctx)); ok {
		return errors.Join(denied, err)
	}
	return err
}

// A run is what the partitions of one call of Run share.
type run struct {
	client       *kgo.Client // the member's
	transform    Transform
	group        string // the second group
	defaultTopic string
	redirects    bool          // kgo.DefaultProduceTopicAlways
	timeout      time.Duration // of a transaction

	committed  atomic.Bool  // a transaction has succeeded
	writeBytes atomic.Int64 // the most that a producer writes at once; lowered if a topic rejects kgo's batches
	stop       context.CancelCauseFunc
}

// stopIfDenied ends the run if err shows that an ACL has been missing from the start. It returns err.
func (r *run) stopIfDenied(err error) error {
	if denied, ok := errors.AsType[*aclError](err); ok && !r.committed.Load() {
		r.stop(denied)
	}
	return err
}

func newRun(client *kgo.Client, transform Transform) *run {
	r := &run{
		client: client, transform: transform,
		group:        kgox.SettingsOf(client).Group + memberbytes.TransactSuffix,
		defaultTopic: kgox.Value[string](client, kgo.DefaultProduceTopic),
		timeout:      kgox.Value[time.Duration](client, kgo.TransactionTimeout),
		redirects:    kgox.Value[bool](client, kgo.DefaultProduceTopicAlways),
	}
	r.writeBytes.Store(math.MaxInt64)
	return r
}

// check returns all mistakes that RunPartitions would not find.
func (r *run) check() error {
	var errs []error
	if r.transform == nil {
		errs = append(errs, errors.New("the transform is nil: pass one to transact.Run"))
	}
	if kgox.IsolationOf(r.client) != kgox.ReadCommitted {
		errs = append(errs, errors.New("transact.Run would copy aborted input: add kgo.FetchIsolationLevel(kgo.ReadCommitted()) to Config.Client"))
	}
	if client, err := r.newClient(r.group); err != nil {
		errs = append(errs, fmt.Errorf("transact.Run cannot use the producer options in Config.Client: %w", err))
	} else {
		client.Close()
	}
	return errors.Join(errs...)
}

func (r *run) newClient(transactionalID string) (*kgo.Client, error) {
	return sideclient.New(r.client, sideclient.ProduceHooks(r.client),
		kgo.TransactionalID(transactionalID), kgo.TransactionTimeout(r.timeout),
		kgo.MetadataMinAge(100*time.Millisecond)) // kgo retries a rejected write only after a metadata refresh
}
