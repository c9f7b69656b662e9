package random

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

const (
	retryDelay = 10 * time.Second
	retryTopic = "in-g-retry-10000"
)

// A consumer is the user's code. All members of a run share it.
type consumer struct {
	program
	store *store

	calls      atomic.Int64 // of a wrapper, a batch handler, or the function of a plain Each
	background sync.WaitGroup
}

func (c *consumer) config() member.Config {
	cfg := member.Config{
		Group: "g", Topics: []string{"in"}, DeadLetterTopic: "dead", BatchWait: c.batchWait,
		OnFailure: c.onFailure, Attempts: c.attempts, Concurrency: c.concurrency, StallTimeout: c.stallTimeout,
	}
	if c.stallTimeout > 0 {
		cfg.OnStall = member.StallLeave
	}
	if c.backoff > 0 {
		cfg.Backoff = func(int) time.Duration { return c.backoff }
	}
	if c.retryTopic {
		cfg.RetryDelays = []time.Duration{retryDelay}
	}
	if c.byKey {
		cfg.Order = member.ByKey
	} else if !c.usesSink() {
		cfg.MaxBatch = c.maxBatch
	}
	return cfg
}

func (c *consumer) onFailure(ctx context.Context, f member.Failure) member.Decision {
	recognizesRows := c.policy == deadLetterRows || c.policy == skipRows
	if recognizesRows && !errors.Is(f.Err, errRow) {
		return member.Retry
	}
	switch c.policy {
	case permanent:
		return member.DeadLetterPermanent(ctx, f)
	case deadLetterRows, deadLetterAll:
		return member.DeadLetter
	case skipRows, skipAll:
		return member.Skip
	case stopInOutage:
		if errors.Is(f.Err, errRow) {
			return member.DeadLetter
		}
	case stopPartition:
		return member.StopPartition
	}
	return member.StopMember
}

func (c *consumer) run(ctx context.Context, m *member.Member) error {
	handle := c.handler(m)
	if c.usesRun {
		err := m.Run(ctx, handle)
		return errors.Join(err, m.Close(context.Background()))
	}
	if !c.stateful {
		return m.RunUntil(ctx, handle)
	}
	return m.RunPartitions(ctx, func(context.Context, member.Partition) (member.PartitionHandler, error) {
		return partitionHandler(handle), nil
	})
}

func (c *consumer) handler(m *member.Member) member.Handler {
	toSink := member.Sink(member.SinkConfig{MaxRecords: c.maxBatch}, c.write)
	switch c.style {
	case sink:
		return toSink
	case timedSink:
		return c.wrap(toSink)
	case filteredSink:
		return c.wrap(func(ctx context.Context, records []*kgo.Record) error {
			return toSink(ctx, slices.DeleteFunc(records, func(r *kgo.Record) bool { return c.filters(rowOf(r)) }))
		})
	case loop:
		return c.wrap(c.writeInLoop)
	case each:
		return member.Each(func(ctx context.Context, r *kgo.Record) error {
			c.calls.Add(1)
			if c.onInterrupt != neverChecks {
				return c.prepareAndWrite(ctx, r)
			}
			return c.writeOne(ctx, r)
		})
	case logged:
		return c.wrap(member.Each(c.writeOne))
	case swallowing:
		return c.wrap(func(ctx context.Context, records []*kgo.Record) error {
			_ = member.Each(c.writeOne)(ctx, records)
			return nil
		})
	case checkpointed, flushed, summarized:
		return c.wrap(c.writeAndFinish)
	case rollingBack:
		return c.wrap(c.writeInTransaction)
	case unchecked:
		return member.Each(func(ctx context.Context, r *kgo.Record) error {
			m.Client().Produce(ctx, &kgo.Record{Topic: "out", Value: r.Value}, nil)
			time.Sleep(20 * time.Millisecond) // longer than the producer lingers
			return c.writeOne(ctx, r)
		})
	case deferred:
		return c.wrap(c.writeLater)
	case forwarding:
		return member.Each(func(ctx context.Context, r *kgo.Record) error {
			if err := c.writeOne(ctx, r); err != nil {
				return err
			}
			return m.Produce(ctx, &kgo.Record{Topic: "out", Value: r.Value})
		})
	}
	return c.wrap(c.write)
}

// write writes to the store, with the program's reaction to a cancellation.
func (c *consumer) write(ctx context.Context, records []*kgo.Record) error {
	c.background.Add(1) // the member may abandon the call
	defer c.background.Done()
	if c.onCancel == ignores {
		ctx = context.WithoutCancel(ctx)
	}
	err := c.store.write(ctx, records)
	if c.overwrites {
		for _, r := range records {
			clear(r.Value)
		}
	}
	if c.hidesCancellation() {
		return nil
	}
	return err
}

func (c *consumer) writeOne(ctx context.Context, r *kgo.Record) error {
	return c.write(ctx, []*kgo.Record{r})
}

func (c *consumer) writeInLoop(ctx context.Context, records []*kgo.Record) error {
	c.background.Add(1) // also between its writes
	defer c.background.Done()
	for i, r := range records {
		if stop, result := c.checkInterrupted(ctx); stop {
			return result
		}
		if c.onCancel == returnsNil && ctx.Err() != nil {
			return nil
		}
		if err := c.writeOne(ctx, r); err != nil {
			return err
		}
		if c.marks {
			member.Progress(ctx, i+1)
		}
	}
	return nil
}

// prepareAndWrite can be interrupted in the middle of a record.
func (c *consumer) prepareAndWrite(ctx context.Context, r *kgo.Record) error {
	time.Sleep(c.latency)
	if stop, result := c.checkInterrupted(ctx); stop {
		return result
	}
	return c.writeOne(ctx, r)
}

// checkInterrupted returns whether the handler stops now, and with which result.
func (c *consumer) checkInterrupted(ctx context.Context) (stop bool, result error) {
	if c.onInterrupt == neverChecks || !member.Interrupted(ctx) {
		return false, nil
	}
	switch c.onInterrupt {
	case stops:
		return true, member.ErrInterrupted
	case stopsWithNil:
		return true, ctx.Err()
	}
	return false, nil
}

func (c *consumer) filters(r row) bool { return c.style == filteredSink && r%7 == 0 }

// wrap counts calls, and applies the program's timeout.
func (c *consumer) wrap(next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		c.calls.Add(1)
		if c.timeout == 0 {
			return next(ctx, records)
		}
		ctx, cancel := context.WithTimeout(ctx, c.timeout)
		defer cancel()
		return next(ctx, records)
	}
}

func (c *consumer) writeAndFinish(ctx context.Context, records []*kgo.Record) error {
	if err := member.Each(c.writeOne)(ctx, records); err != nil {
		if c.joinsError {
			return errors.Join(err, errors.New("no checkpoint was saved"))
		}
		return err
	}
	switch c.style {
	case checkpointed:
		return c.store.work(ctx, 500*time.Millisecond)
	case summarized:
		return c.store.work(ctx, time.Duration(c.countTenants(records))*50*time.Millisecond)
	}
	return c.store.work(ctx, time.Duration(len(records))*c.latency)
}

// writeInTransaction stores its records only if Each succeeds for all of them.
func (c *consumer) writeInTransaction(ctx context.Context, records []*kgo.Record) error {
	if err := member.Each(c.store.try)(ctx, records); err != nil {
		return err
	}
	c.store.commit(records)
	return nil
}

func (c *consumer) countTenants(records []*kgo.Record) int {
	seen := make(map[int]bool)
	for _, r := range records {
		random := rand.New(rand.NewPCG(uint64(rowOf(r)), 0))
		seen[random.IntN(c.tenants)] = true
	}
	return len(seen)
}

func (c *consumer) writeLater(ctx context.Context, records []*kgo.Record) error {
	ack := member.Defer(ctx)
	c.background.Go(func() { ack.Done(c.write(ack.Context(), records)) })
	return nil
}

type partitionHandler member.Handler

func (partitionHandler) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (handle partitionHandler) Handle(ctx context.Context, records []*kgo.Record) error {
	return handle(ctx, records)
}

func (partitionHandler) Close(context.Context, error) error { return nil }
