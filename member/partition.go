package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/consume"
)

// A Partition identifies a partition of a topic.
type Partition struct {
	Topic  string
	Number int32
}

// String formats the partition as "orders[3]".
func (p Partition) String() string { return fmt.Sprintf("%s[%d]", p.Topic, p.Number) }

// Committed is an offset value returned by PartitionHandler.Start to continue
// at the group's committed offset, or at kgo.ConsumeStartOffset if there is
// none.
const Committed = -1

// A PartitionHandler processes one partition while the member owns it; see
// [Member.RunPartitions]. Its methods are never called concurrently, so it needs
// no lock for its state. Panics count as errors.
//
// To keep state exact through crashes, store the next offset in the same
// transaction as the state, make that transaction conditional on the fencing
// token, and return the stored offset from Start. That offset overrides the
// group's, and so also 'groupctl group reset'. Offsets are committed to Kafka
// periodically, so state that only Close saves is lost in a crash. Prefer writes
// of one statement: an owner that freezes inside a transaction keeps its row
// locks, and they block the next owner's Start.
type PartitionHandler interface {
	// Start is called once the member owns the partition. It returns the next
	// offset to consume, or [Committed]. It may take minutes. After an error it
	// is called again after Config.Backoff, with a new context and a higher
	// fencing token.
	//
	// The previous owner may have written since open loaded the state. Claim the
	// store with the token, and then read what changed.
	//
	// ctx stays live while the member owns the partition, even without records,
	// and until Close has returned. It is canceled before another member can
	// own the partition, within the limits that apply to HooksConfig.Lead. If
	// the partition is revoked during Start, ctx is canceled at once.
	//
	// fence is a fencing token for writes to external stores. fence.Number is
	// higher than that of every earlier owner of this partition, because it is
	// committed before Start. The numbering can start over in the cases listed
	// for [Fence]. A token can also repeat if a delayed commit overwrites it, and
	// a static member is replaced in the 30 s before it notices. Do not compare
	// it with the token of a term or of another partition.
	Start(ctx context.Context, fence Fence) (offset int64, err error)

	// Handle processes records as a [Handler] does. A failed call is repeated
	// with the same records, so it must leave the state unchanged. A write that
	// timed out may have succeeded: compare the stored offset before repeating
	// it. If the store rejects the token, return the error; the member is losing
	// the partition, and cancels ctx when it finds out.
	Handle(ctx context.Context, records []*kgo.Record) error

	// Close is called exactly once, after the last Handle and before the final
	// commit. If it fails, there is no final commit. It shares
	// Config.DrainTimeout with the last Handle. cause wraps one of these:
	//
	//   - [ErrRevoked]: the partition moves, or the member shuts down, in which
	//     case cause also wraps [ErrClosed].
	//   - [ErrLost]: another member may already own the partition.
	//   - [ErrNotStarted]: Start was not called or never succeeded.
	//
	// After a loss, or if Handle outlasts DrainTimeout, ctx is already canceled
	// and nothing more is committed. If the member turns out to still own a
	// lost partition, it opens a new handler.
	Close(ctx context.Context, cause error) error
}

// partitionHandler adapts a PartitionHandler for the consumer.
type partitionHandler struct {
	PartitionHandler
	group string
}

func (h partitionHandler) Start(ctx context.Context, member string, token int64) (int64, error) {
	offset, err := h.PartitionHandler.Start(ctx, Fence{Group: h.group, Member: member, Number: token})
	if err == nil && offset < Committed {
		err = fmt.Errorf("invalid offset %d: return 0 or more, or member.Committed", offset)
	}
	return offset, err
}

// openFunc validates the argument of RunPartitions, and adapts it for the consumer.
func (cfg *Config) openFunc(open func(context.Context, Partition) (PartitionHandler, error)) (consume.OpenFunc, error) {
	var errs []error
	if open == nil {
		errs = append(errs, errors.New("the open function is nil: pass one to RunPartitions"))
	}
	if cfg.Order == ByKey {
		errs = append(errs, errors.New("RunPartitions cannot be used with ByKey, which calls a partition's handler concurrently: use ByPartition"))
	}
	if len(cfg.RetryDelays) > 0 {
		errs = append(errs, errors.New("RunPartitions cannot be used with Config.RetryDelays, because a retry may reach a member without the partition's state: use Config.Attempts"))
	}
	if cfg.ReplayTopic != "" {
		errs = append(errs, errors.New("RunPartitions cannot be used with Config.ReplayTopic, because a replayed record may reach a member without the partition's state: replay to the original topic"))
	}
	return func(ctx context.Context, tp kgox.TopicPartition) (consume.PartitionHandler, error) {
		handler, err := open(ctx, Partition{Topic: tp.Topic, Number: tp.Partition})
		if err == nil && handler == nil {
			err = errors.New("it returned neither a handler nor an error")
		}
		return partitionHandler{handler, cfg.Group}, err
	}, errors.Join(errs...)
}
