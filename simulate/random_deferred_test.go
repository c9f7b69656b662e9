//go:build seeded

package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

var errForgotten = errors.New("this acknowledgement was forgotten")

// A deferral says which work of a process continues after its handler has returned.
type deferral struct {
	Defer   bool
	Sink    member.SinkConfig // zero without a sink
	Produce bool              // results are written with Member.Produce
}

func (d deferral) hasSink() bool { return d.Sink != member.SinkConfig{} }

func (w *randomRun) drawDeferral(stateful bool) (d deferral) {
	if !w.defers {
		return d
	}
	d.Produce = w.forwards && w.styles.IntN(2) == 0
	switch n := w.styles.IntN(3); {
	case n == 0:
		d.Defer = true
	case n == 1 && !stateful:
		d.Sink.MaxRecords = 2 << w.styles.IntN(5)
		d.Sink.MaxBytes = 16 << w.styles.IntN(5) // a record has about 4 bytes
		d.Sink.MaxWait = w.session / 10 * time.Duration(1+w.styles.IntN(10))
	}
	return d
}

// deferredCounts show what a run has covered.
type deferredCounts struct {
	acks, failed, late, forgotten atomic.Int64
	writes, produced              atomic.Int64
}

func (c *deferredCounts) summary() string {
	return fmt.Sprintf("%d acks (%d failed, %d late, %d forgotten), %d sink writes, %d calls of Produce",
		c.acks.Load(), c.failed.Load(), c.late.Load(), c.forgotten.Load(), c.writes.Load(), c.produced.Load())
}

// deferringHandler returns the handler to which a process passes its work, or nil if it defers none.
func (w *randomRun) deferringHandler(p *runProcess) member.Handler {
	switch {
	case p.deferral.hasSink():
		write := func(ctx context.Context, records []*kgo.Record) error { return w.write(ctx, p, records) }
		return member.Sink(p.deferral.Sink, w.c.scramblingHandler(write))
	case p.deferral.Defer:
		return func(ctx context.Context, records []*kgo.Record) error {
			go w.acknowledge(p, member.Defer(ctx), records)
			return nil
		}
	}
	return nil
}

// startDeferred starts the work of a handler call. The work may end before the call does.
func (w *randomRun) startDeferred(ctx context.Context, p *runProcess, records []*kgo.Record) error {
	var copies []*kgo.Record // the handler may scramble the originals
	for _, r := range records {
		copied := *r
		copied.Headers = slices.Clone(r.Headers)
		copies = append(copies, &copied)
	}
	if err := p.deferring(ctx, copies); err != nil {
		return err
	}
	if w.calm || w.roll(10) > 0 {
		return nil
	}
	if w.roll(4) == 0 {
		return w.flakyError()
	}
	return Work(w.deferredTime())(ctx, records)
}

// deferredTime is random, so that acknowledgements overtake each other.
func (w *randomRun) deferredTime() time.Duration {
	longest := longestWork
	if w.calm {
		longest = 20 * time.Millisecond
	}
	return time.Duration(w.roll(int(longest)))
}

// occupy counts the process as handling the records' partitions until the returned context is canceled.
func (w *randomRun) occupy(ctx context.Context, p *runProcess, records []*kgo.Record) context.Context {
	if p.host.killed() {
		return p.host.alive
	}
	ctx, _ = p.host.whileAlive(ctx) // the member has to cancel it
	occupied := map[string]bool{}
	for _, r := range records {
		name := partitionName("g", r.Topic, r.Partition)
		if !occupied[name] && ctx.Err() == nil {
			occupied[name] = true
			w.c.handling.begin(ctx, name, p.host.Name)
		}
	}
	return ctx
}

// acknowledge does the work of an Ack, and reports the result.
func (w *randomRun) acknowledge(p *runProcess, ack *member.Ack, records []*kgo.Record) {
	w.deferred.acks.Add(1)
	ctx := w.occupy(ack.Context(), p, records)
	err := w.deferredWork(ctx, records)
	if err == nil && !w.calm && w.roll(100) == 0 {
		err = w.forget(ctx, p)
	}
	if p.host.killed() || ack.Context().Err() != nil {
		w.deferred.late.Add(1)
		if w.roll(2) == 0 {
			w.sleepUpTo(time.Second)
		}
		ack.Done(p.host.alive.Err()) // the records were dropped, so nil must not finish them
		return
	}
	for _, r := range records {
		w.settle(p, r, err)
	}
	ack.Done(err)
	if ack.Context().Err() == nil {
		w.t.Errorf("the context of an Ack of %s is valid after Done, want it canceled", p.host.Name)
	}
	if err != nil {
		w.deferred.failed.Add(1)
		ack.Done(nil) // only the first result counts
	}
}

// forget waits until an Ack has ended or the faults stop. The member has to report a long wait.
func (w *randomRun) forget(ctx context.Context, p *runProcess) error {
	w.deferred.forgotten.Add(1)
	w.t.Logf("%s forgets an Ack", p.host.Name)
	overdue := time.Now().Add(max(time.Minute, p.tuning.StallTimeout))
	deadline := overdue.Add(w.rebalance) // a partition that is being revoked is not blocked, but its Acks end
	mustReport := !w.pauses              // an earlier record may wait for Resume
	for !w.calm && Work(w.session/5)(ctx, nil) == nil {
		if time.Now().After(overdue) {
			err := p.member.Health().Err
			if err != nil && !isOnlyLeaderless(err) {
				mustReport = false
			}
		}
		if mustReport && time.Now().After(deadline) {
			w.t.Errorf("the health of %s is %q with a forgotten Ack, want an error", p.host.Name, p.member.Health())
			break
		}
	}
	return errForgotten
}

// write is the write function of a sink.
func (w *randomRun) write(ctx context.Context, p *runProcess, records []*kgo.Record) error {
	w.deferred.writes.Add(1)
	if most := p.deferral.Sink.MaxRecords; len(records) > most {
		w.t.Errorf("the sink of %s writes %d records, want at most MaxRecords %d", p.host.Name, len(records), most)
	}
	err := w.deferredWork(w.occupy(ctx, p, records), records)
	ordered := err == nil && p.tuning.Style != SplitEach
	for _, r := range records {
		if ordered && w.outcomes.overtakes(r) {
			w.t.Errorf("the sink of %s writes offset %d of %s before its predecessor, want offset order", p.host.Name, r.Offset, place{r.Topic, r.Partition})
		}
		w.settle(p, r, err)
	}
	if err != nil && p.swallows(ctx, records) {
		return nil
	}
	return err
}

func (w *randomRun) deferredWork(ctx context.Context, records []*kgo.Record) error {
	if err := Work(w.deferredTime())(ctx, records); err != nil {
		return err
	}
	if !w.calm && w.roll(20) == 0 {
		return w.flakyError()
	}
	return w.poison(records)
}

// settle reports the result of deferred work to the ledgers.
func (w *randomRun) settle(p *runProcess, r *kgo.Record, err error) {
	w.outcomes.returned([]*kgo.Record{r}, err)
	if err == nil {
		p.succeeded.Store(true)
		w.c.ledger.handled("g", []*kgo.Record{r})
	}
}

// produceResults writes a result for each record with Member.Produce.
func (w *randomRun) produceResults(ctx context.Context, p *runProcess, records []*kgo.Record) error {
	w.deferred.produced.Add(1)
	var results []*kgo.Record
	for _, r := range records {
		value := slices.Clone(r.Value)
		defer clear(value) // as if it were a pooled buffer
		results = append(results, &kgo.Record{Topic: resultTopic, Value: value})
	}
	defer w.c.scramble(results)
	return p.member.Produce(ctx, results...)
}
