package transact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A producer writes the transactions of one input partition. It must be closed after any error.
type producer struct {
	run       *run
	client    *kgo.Client
	close     func()
	id        string
	partition member.Partition
	topicID   [16]byte
}

func newProducer(r *run, partition member.Partition, topicID [16]byte) (*producer, error) {
	id := fmt.Sprintf("%s/%s/%d", r.group, partition.Topic, partition.Number)
	client, err := r.newClient(id)
	if err != nil {
		return nil, err
	}
	return &producer{run: r, client: client, close: sync.OnceFunc(client.Close), id: id, partition: partition, topicID: topicID}, nil
}

// bounded calls f, and closes the producer if ctx is canceled or the transaction timeout passes first. kgo
// would wait for a write that it has sent.
func (p *producer) bounded(ctx context.Context, doing string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, p.run.timeout)
	defer cancel()
	keep := context.AfterFunc(ctx, p.close)
	err := f(ctx)
	if !keep() {
		err = errors.Join(context.Cause(ctx), err)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		err = &aclError{err, fmt.Sprintf("WRITE on the transactional IDs with the prefix %q", p.run.group+"/")}
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		err = &aclError{err, fmt.Sprintf("READ on the group %q", p.run.group)}
	}
	return fmt.Errorf("the producer %q cannot %s: %w", p.id, doing, err)
}

// An aclError is a request that the brokers denied.
type aclError struct {
	err error
	acl string
}

func (e *aclError) Error() string {
	return fmt.Sprintf("transact.Run needs the ACL %s: %v", e.acl, e.err)
}
func (e *aclError) Unwrap() error { return e.err }

// fence fences all earlier producers of the partition, and returns the position that they committed.
func (p *producer) fence(ctx context.Context) (stored position, err error) {
	err = p.bounded(ctx, "start", func(ctx context.Context) error {
		err := retry(ctx, func() error {
			_, _, err := p.client.ProducerID(ctx)
			return err
		})
		if err != nil {
			return err
		}
		return retry(ctx, func() (err error) {
			stored, err = p.fetchPosition(ctx)
			return err
		})
	})
	return stored, err
}

// fetchPosition requests only its own partition, because the others have open transactions.
func (p *producer) fetchPosition(ctx context.Context) (position, error) {
	none := position{Epoch: -1, Offset: -1}
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.RequireStable = p.run.group, true
	req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: p.partition.Topic, Partitions: []int32{p.partition.Number}}}
	resp, err := req.RequestWith(ctx, p.client)
	switch {
	case err != nil:
		return none, err
	case resp.ErrorCode == kerr.GroupIDNotFound.Code:
		return none, nil
	case resp.ErrorCode != 0:
		return none, kerr.ErrorForCode(resp.ErrorCode)
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return none, errIncomplete
	}
	stored := resp.Topics[0].Partitions[0]
	if stored.Metadata != nil && p.topicID != [16]byte{} && p.at(stored.Offset).Contradicts(*stored.Metadata) {
		return none, kerr.ErrorForCode(stored.ErrorCode) // the offset belongs to a deleted topic
	}
	return position{Epoch: stored.LeaderEpoch, Offset: stored.Offset}, kerr.ErrorForCode(stored.ErrorCode)
}

var errIncomplete = errors.New("the coordinator's response does not contain the partition")

func (p *producer) at(offset int64) memberbytes.TopicOffset {
	return memberbytes.TopicOffset{Cluster: kgox.ClusterID(p.run.client), TopicID: p.topicID, Offset: offset}
}

// commit writes output and next in one transaction. After an error, the transaction may be open or committed.
func (p *producer) commit(ctx context.Context, output []*kgo.Record, next position) error {
	return p.bounded(ctx, "commit a transaction", func(ctx context.Context) error {
		if err := p.client.BeginTransaction(); err != nil {
			return err
		}
		for len(output) > 0 {
			n, err := p.write(ctx, output)
			if err != nil {
				return err
			}
			output = output[n:]
		}
		if err := p.addPosition(ctx, next); err != nil {
			return err
		}
		return p.client.EndTransaction(ctx, kgo.TryCommit)
	})
}

var (
	errRejected = errors.New("the brokers reject the output")
	// rejections are the errors of output that the brokers will never accept.
	rejections = []error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.InvalidTopicException}
)

// write writes some leading records, and returns how many.
func (p *producer) write(ctx context.Context, output []*kgo.Record) (n int, failed error) {
	var bytes int64
	for limit := p.run.writeBytes.Load(); n < len(output); n++ {
		size := buffer.SizeOf(output[n])
		if n > 0 && bytes+size > limit {
			break
		}
		bytes += size
	}
	for _, result := range p.client.ProduceSync(ctx, output[:n]...) {
		if result.Err == nil {
			continue
		}
		err := fmt.Errorf("cannot write to the topic %q: %w", result.Record.Topic, result.Err)
		switch {
		case sideclient.IsTooLarge(err) && n > 1: // the limit applies to kgo's whole batch
			p.run.writeBytes.Store(bytes / 2)
			return 0, err
		case slices.ContainsFunc(rejections, func(rejection error) bool { return errors.Is(err, rejection) }):
			return 0, fmt.Errorf("%w: %w", errRejected, err)
		}
		failed = cmp.Or(failed, err)
	}
	return n, failed
}

// addPosition adds a commit to the open transaction. kgo does that only for a group that it has joined.
func (p *producer) addPosition(ctx context.Context, next position) error {
	id, epoch, err := p.client.ProducerID(ctx)
	if err != nil {
		return err
	}
	err = retry(ctx, func() error {
		req := kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: id, ProducerEpoch: epoch, Group: p.run.group}
		resp, err := req.RequestWith(ctx, p.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err != nil {
		return err
	}
	return retry(ctx, func() error {
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = p.id, id, epoch, p.run.group
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: p.partition.Topic, TopicID: p.topicID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
			{Partition: p.partition.Number, Offset: next.Offset, LeaderEpoch: next.Epoch, Metadata: new(p.at(next.Offset).Note())},
		}}}
		resp, err := req.RequestWith(ctx, p.client)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errIncomplete
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
}

// retry repeats a request while a coordinator is loading, or is completing the previous transaction.
func retry(ctx context.Context, request func() error) error {
	for delay := 5 * time.Millisecond; ; delay = min(2*delay, time.Second) {
		err := request()
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) || !xsync.Sleep(ctx, delay) {
			return err
		}
	}
}
