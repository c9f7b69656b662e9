//go:build seeded

package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// maxAhead is Config.MaxAhead with ByKey.
const maxAhead = 10

var (
	errFlaky  = errors.New("this call fails now and then")
	errPoison = errors.New("this record always fails")
)

// prepareConsumers creates the topics that members write to, and enables the checks of records.
func (w *randomRun) prepareConsumers() {
	w.c.CheckCommits()
	w.c.handling.allowed = w.conversions.overlap
	w.c.ledger.allowed = w.conversions.rewind
	w.c.owners.allowed = w.conversions.bothOwn
	if w.byKey {
		w.c.CheckKeys()
	}
	if w.orderKey {
		w.c.keys.keyOf = mergedKey
	}
	w.outcomes = newOutcomeLedger(w.c, w.forwards)
	if !w.resets { // which may skip records
		w.c.onStored, w.c.ledger.onCommit = w.outcomes.stored, w.outcomes.committed
	}
	if w.forwards {
		w.c.SetPartitions(resultTopic, 2)
	}
	if w.deadLetters {
		w.c.SetPartitions(deadLetterTopic, 1)
	}
	for _, topic := range runTopics {
		for i, name := range w.retryTopics(topic) {
			w.c.SetPartitions(name, 1) // the coordinators do not learn of topics that members create
			w.outcomes.stages[name] = i + 1
		}
	}
}

func (w *randomRun) retryDelays() []time.Duration {
	if !w.retries {
		return nil
	}
	return []time.Duration{w.session / 5, w.session}
}

func (w *randomRun) retryTopics(topic string) (names []string) {
	for _, delay := range w.retryDelays() {
		names = append(names, fmt.Sprintf("%s-g-retry-%d", topic, delay.Milliseconds()))
	}
	return names
}

func (w *randomRun) memberConfig(p *runProcess) member.Config {
	cfg := member.Config{
		Topics: p.topics, HandOver: p.handOver, WarmUp: p.warmUp, Client: w.options(p), HooksConfig: w.hooksConfig(p),
		BatchWait: p.tuning.BatchWait, MaxBatch: p.tuning.MaxBatch, Concurrency: p.tuning.Concurrency,
		BufferBytes: p.tuning.BufferBytes, StallTimeout: p.tuning.StallTimeout, RetryDelays: w.retryDelays(),
	}
	if !p.canLead() {
		cfg.GroupProtocol = member.ConsumerProtocol
	}
	cfg.AutoBalance = w.balances && p.canLead() && w.roll(5) > 0
	cfg.ObserveOnly = cfg.AutoBalance && w.observes && w.roll(2) == 0
	if w.scrambles && p.canLead() {
		w.addCallbacks(&cfg.HooksConfig, cfg.AutoBalance)
	}
	if w.byKey {
		cfg.Order, cfg.MaxAhead = member.ByKey, maxAhead
	}
	if w.orderKey {
		cfg.OrderKey = func(r *kgo.Record) []byte {
			if crc32.ChecksumIEEE(r.Value)%23 == 0 {
				panic("this record has no key")
			}
			return mergedKey(r)
		}
	}
	decision := member.Retry
	if w.deadLetters {
		decision, cfg.DeadLetterTopic = member.DeadLetter, deadLetterTopic
	}
	if w.deadLetters && !w.retries {
		cfg.Attempts = 2
	}
	cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return decision }
	if w.policy {
		cfg.OnFailure = member.DeadLetterPermanent
	}
	return cfg
}

// mergedKey gives the keys "a" and "b" one order, and "c" and "d" another.
func mergedKey(r *kgo.Record) []byte { return []byte{'a' + (r.Key[0]-'a')&^1} }

// run starts a process that consumes with Member.Run or Member.RunPartitions.
func (w *randomRun) run(p *runProcess) {
	join := func(cfg member.Config, handle member.Handler) *Member {
		return p.host.JoinAs(p.tuning.Style, cfg, handle)
	}
	if p.stateful {
		join = func(cfg member.Config, handle member.Handler) *Member { return w.joinPartitions(p, cfg, handle) }
	}
	p.deferring = w.deferringHandler(p)
	m := join(w.memberConfig(p), func(ctx context.Context, records []*kgo.Record) error {
		err := w.handle(ctx, p, records)
		if err == nil && p.deferring != nil {
			return errDeferred
		}
		w.outcomes.returned(records, err)
		if err == nil && ctx.Err() == nil {
			p.succeeded.Store(true)
		}
		if err != nil && p.swallows(ctx, records) {
			return errSwallowed
		}
		return err
	})
	p.member = &clockedMember{host: p.host, unclocked: m.Member}
	p.client, p.leading, p.close = m.Client(), m.Leading, m.Close
	p.state = m.State
	if p.handOver {
		p.close = m.Stop
	}
	p.owns = func(topic string, partition int32) bool {
		return slices.ContainsFunc(p.member.Partitions(), func(s member.PartitionStatus) bool { return s.Topic == topic && s.Partition == partition })
	}
	go func() {
		switch err := m.Wait(); {
		case p.host.killed():
		case !p.stopping.Load():
			w.t.Errorf("Run of %s returned %v, want it to run until the process is stopped", p.host.Name, err)
		case errors.Is(err, member.ErrUncommitted) && (p.crashed.Load() || !w.health.spared(p)):
		case err != nil && !errors.Is(err, member.ErrClosed): // closed before Run began
			w.t.Errorf("Run of %s returned %v at its shutdown, want nil", p.host.Name, err)
		}
	}()
}

// hasOnlyFailed reports whether a process is unready because none of its handler calls has succeeded.
func (p *runProcess) hasOnlyFailed(h member.Health) bool {
	failed := errors.Is(h.Err, errFlaky) || errors.Is(h.Err, errForgotten) || errors.Is(h.Err, errPoison)
	return h.State == member.HealthStarting && p.tuning.StallTimeout > 0 && failed && !p.succeeded.Load()
}

// handle is the handler of a process.
func (w *randomRun) handle(ctx context.Context, p *runProcess, records []*kgo.Record) error {
	if most := p.tuning.MaxBatch; most > 0 && len(records) > most {
		w.t.Errorf("the handler of %s got %d records, want at most MaxBatch %d", p.host.Name, len(records), most)
	}
	if problem := p.controls.called(ctx, records[0], w.byKey); problem != "" {
		w.t.Errorf("the handler of %s %s", p.host.Name, problem)
	}
	if w.seeks && !w.calm && records[0].Partition >= 0 && w.roll(200) == 0 {
		w.seek(p, place{records[0].Topic, records[0].Partition})
	}
	if p.deferral.Produce { // first, so that a write can fail during the call
		if err := w.produceResults(ctx, p, records); err != nil {
			return err
		}
	}
	work := w.work
	if p.deferring != nil {
		work = w.startDeferred
	}
	if err := work(ctx, p, records); err != nil {
		return err
	}
	if w.forwards && !p.deferral.Produce {
		w.forward(ctx, p, records)
	}
	return nil
}

// work finishes records within the handler call.
func (w *randomRun) work(ctx context.Context, p *runProcess, records []*kgo.Record) error {
	if err := w.poison(records); err != nil {
		return err
	}
	if err := Work(w.workTime(p))(p.workContext(ctx), records); err != nil {
		return err
	}
	if w.stopsEarly(ctx, p) {
		w.t.Logf("the handler of %s is interrupted, and returns %v", p.host.Name, ctx.Err())
		return cmp.Or(ctx.Err(), errSwallowed)
	}
	if (w.byKey || w.deadLetters) && w.roll(20) == 0 {
		return w.flakyError()
	}
	return nil
}

// flakyError returns errFlaky, with or without the mark of an outage.
func (w *randomRun) flakyError() error {
	if w.roll(2) == 0 {
		return fmt.Errorf("%w: %w", errFlaky, errOutage)
	}
	return errFlaky
}

// poison returns an error for one record in 40, which is permanent for half of them.
func (w *randomRun) poison(records []*kgo.Record) error {
	if !w.deadLetters {
		return nil
	}
	for _, r := range records {
		switch crc32.ChecksumIEEE(r.Value) % 80 {
		case 0:
			if w.policy { // it would retry forever
				return member.Permanent(errPoison)
			}
			return errPoison
		case 1:
			return member.Permanent(errPoison)
		}
	}
	return nil
}

// forward produces a result for each record, and leaves the waiting to the member.
func (w *randomRun) forward(ctx context.Context, p *runProcess, records []*kgo.Record) {
	// Without the values of the handler's context, a result holds back the commits of all running calls.
	ctx = []context.Context{context.WithoutCancel(ctx), context.Background()}[w.roll(2)]
	var children sync.WaitGroup
	for _, r := range records {
		produce := func() { p.client.Produce(ctx, &kgo.Record{Topic: resultTopic, Value: r.Value}, nil) }
		if p.fansOut {
			children.Go(produce)
		} else {
			produce()
		}
	}
	children.Wait()
}

// workTime returns how long a handler call takes. Long calls expose overlaps. A throttled member cannot
// keep up with them, so it builds a backlog during faults and speeds up afterwards. ByKey is throttled by
// the few keys of the workload.
func (w *randomRun) workTime(p *runProcess) time.Duration {
	t := p.tuning
	switch throttled := t.Style != Batch || t.MaxBatch > 0 || t.Concurrency > 0 || t.BufferBytes > 0 || w.deadLetters || w.byKey; {
	case throttled && w.calm:
		return 10 * time.Millisecond
	case w.byKey:
		return time.Duration(w.roll(int(longestWork / 2)))
	}
	return longestWork
}
