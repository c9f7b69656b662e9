package member

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// run is one call of Run. Its own goroutine polls; each partition has a goroutine that
// calls the handler; one commits, one keeps the lease, one is the watchdog.
type run struct {
	m      *Member
	handle Handler
	ctx    context.Context // the handlers'; ends at the latest when Run returns
	cancel context.CancelCauseFunc

	slots    chan struct{}   // holds one for each handler more that may run; nil for no bound
	waiters  atomic.Int32    // lanes that wait for a slot
	each     bool            // the handler is one that Each returned, and not a wrapper of it
	produced chan struct{}   // capacity 1: a call waits for its results
	dirty    chan struct{}   // capacity 1: there is something to commit
	brokeOff atomic.Int64    // calls that did not finish because the context of Run ended
	given    context.Context // to Run
	reviving map[string]bool // topics, see revive; under the member's lock, as is revived
	revived  map[string]time.Time
	halted   chan struct{} // closed when Run has to end
	over     chan struct{} // closed when Run returns
	helpers  sync.WaitGroup

	mu   sync.Mutex
	err  error // what Run returns
	halt bool
}

// Run handles records until ctx is canceled or the member is closed, and then
// returns nil. It returns early with:
//
//   - a *[Failure], if the handler failed and the decision was [StopMember];
//   - [ErrFenced], if another process took the member's instance ID;
//   - [ErrStalled], if a handler stalled and Config.OnStall is [StallLeave];
//   - kgo.ErrClientClosed, if the client was closed directly instead of through
//     the member.
//
// Except for a Failure, these errors are final: later calls return the same
// error. Run also returns [ErrOutOfRange] with [OutOfRangeStop], and
// [ErrRecreated] with [RecreatedStop]. After Close, it returns [ErrClosed].
// Only one call may be active at a time.
//
// Canceling ctx cancels in-flight handlers immediately; use [Member.RunUntil]
// for a graceful shutdown. If the member is closed instead, handlers get
// Config.DrainTimeout to finish. Run waits for handlers as it does for a
// revoked partition, within Config.StopTimeout, and returns [ErrAbandoned] if
// one is still running.
//
// Handled records are committed before Run returns. Records that were fetched
// but not handled go to the next Run, or to the partition's next owner. The
// member stays in the group until Close.
func (m *Member) Run(ctx context.Context, handle Handler) error {
	return m.consume(ctx, ctx, nil, handle)
}

// consume is Run with two contexts: that of the handlers, and the one until which it runs.
// ended is called when that ends, and may be nil.
func (m *Member) consume(ctx, until context.Context, ended func(), handle Handler) error {
	if handle == nil {
		return errors.New("the handler is nil: pass a Handler to Run")
	}
	r := &run{
		m: m, handle: handle, each: isEach(handle), given: ctx,
		produced: make(chan struct{}, 1), dirty: make(chan struct{}, 1), halted: make(chan struct{}), over: make(chan struct{}),
	}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	if m.cfg.Concurrency > 0 {
		r.slots = make(chan struct{}, m.cfg.Concurrency)
		for range m.cfg.Concurrency {
			r.giveSlot()
		}
	}
	m.mu.Lock()
	var refused error
	switch {
	case m.closed:
		refused = ErrClosed
	case m.fatal != nil:
		refused = m.fatal
	case m.run != nil:
		refused = errRunsAlready
	default:
		m.run, m.askedToStop = r, time.Time{}
		for _, p := range m.partitions {
			r.start(p)
		}
	}
	m.mu.Unlock()
	if refused != nil {
		r.cancel(nil)
		return refused
	}

	unwatch := context.AfterFunc(until, func() {
		if ended != nil {
			ended()
		}
		r.stop(nil)
	})
	defer unwatch()
	r.toCommit() // where partitions begin that were assigned before
	r.helpers.Go(r.commits)
	for _, topic := range m.fetching.topics() { // since an earlier Run
		r.beginRevive(topic)
	}
	r.helpers.Go(r.watchProgress)
	r.helpers.Go(r.refetchTrimmed)
	if m.cfg.StallTimeout > 0 {
		r.helpers.Go(r.watch)
	}
	r.helpers.Go(func() {
		<-r.halted
		m.polls.interrupt()
	})
	var flushing sync.WaitGroup // outlasts the helpers, because handlers that drain produce too
	defer flushing.Wait()
	flushing.Go(r.flushResults)
	r.poll()
	return r.finish()
}

// stop has Run return err, unless it has another reason already.
func (r *run) stop(err error) {
	r.m.mu.Lock()
	if r.m.run == r { // else a handler or OnFailure that was abandoned has returned at last
		r.m.beginStopLocked()
	}
	r.m.mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil {
		r.err = err
	}
	if !r.halt {
		r.halt = true
		close(r.halted)
	}
}

// isHalted reports whether Run has to end.
func (r *run) isHalted() bool {
	select {
	case <-r.halted:
		return true
	default:
		return false
	}
}

// finish waits for everything that the run started, commits, and returns what Run does.
func (r *run) finish() error {
	m := r.m
	m.mu.Lock()
	parts := m.list()
	m.mu.Unlock()
	for _, p := range parts {
		p.interrupt()
	}
	ctx, cancel := context.WithTimeout(m.stopping().commit, 2*m.drainTimeout)
	defer cancel()
	abandoned := m.drain(parts, ErrClosed)
	defer context.AfterFunc(ctx, m.giveUpCommit)() // which may be one that a helper waits for
	r.helpers.Wait()
	m.commitFinally(ctx, parts)
	if n := r.brokeOff.Load(); n > 0 {
		m.cfg.Logger.Warn("canceling Run's context interrupted handlers; use RunUntil to let them finish", "group", m.cfg.Group, "handlers", n)
	}
	m.mu.Lock()
	m.run = nil
	if !m.closed { // the member may run again
		m.stop.release()
		m.stop = newStop()
	}
	if m.cfg.OnRecreated == RecreatedStop {
		clear(m.resubscribing) // the next Run may find it again
	}
	m.mu.Unlock()
	r.cancel(ErrClosed)
	close(r.over)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil && abandoned != nil {
		return abandoned
	}
	return r.err
}

// work handles the records of one partition until it is given up or the run ends.
func (r *run) work(p *partition) {
	for {
		if err := p.isOutOfRange(); err != nil {
			r.stop(err)
			return
		}
		halted := r.isHalted()
		closing, _ := p.drainState() // before next, which may have a last call to make
		if r.handleNext(p) {
			continue
		}
		if halted || closing {
			return
		}
		due, over := p.untilDue()
		select {
		case <-p.wake:
		case <-due:
		case <-r.halted:
		}
		over()
	}
}

// handleNext has the partition's oldest records handled, and reports whether to continue at once.
func (r *run) handleNext(p *partition) bool {
	records := p.next(r.batching(p))
	if records == nil {
		return false
	}
	if r.slots != nil {
		if !r.takeSlot(&p.lane) {
			return p.wasMoved()
		}
		if records = p.next(r.batching(p)); records == nil { // with what was queued during the wait
			r.giveSlot()
			return true
		}
		p.hasSlot = true
	}
	if r.process(&p.lane, records, nil) || p.wasMoved() {
		return true
	}
	p.stopFilling()
	return false
}

// process has the records handled, and tries again and decides as configured. It
// returns false when it stopped before all of them were, and should not go on before
// the partition's worker is woken. batch is the decision for the batch that the records came
// from, or nil.
func (r *run) process(l *lane, records []*kgo.Record, batch *batchDecision) bool {
	p, attempts := l.of, 0
	w := r.monitoring(p)
	defer w.end(OutcomeInterrupted, false) // if nothing else became of the records
	for len(records) > 0 {
		n, single, err, ended := r.attempt(l, records, w)
		next := records[len(records)-1].Offset + 1
		if n > 0 {
			attempts = 0
			records = records[n:]
		}
		switch {
		case ended:
			return false
		case err == nil:
			continue
		case len(records) == 0: // all were reported by Progress: there is nothing to try again
			r.m.emit(Event{Kind: EventHandlerFailed, Topic: p.topic, Partition: p.partition, Offset: next, Attempt: 1, Err: err})
			continue
		case l.wasMoved(): // and goes on elsewhere
			r.m.emit(Event{Kind: EventHandlerFailed, Topic: p.topic, Partition: p.partition, Offset: records[0].Offset, Records: len(records), Attempt: attempts + 1, Err: err})
			return false
		}
		attempts++
		f := &Failure{Topic: p.topic, Partition: p.partition, Records: records, Attempts: attempts, Err: err, monitoring: w}
		if single {
			f.Records = records[:1]
		}
		r.m.emit(Event{Kind: EventHandlerFailed, Topic: p.topic, Partition: p.partition, Offset: records[0].Offset, Records: len(f.Records), Attempt: attempts, Err: err})
		if attempts < r.m.cfg.Attempts && !isPermanent(err) {
			l.noteRetry(f)
			if !r.pause(l, r.m.backoff(attempts)) {
				return false
			}
			continue
		}
		attempts = 0
		n, ok := r.decide(l, f, batch.decisionFor(err))
		if !ok {
			return false
		}
		records = records[n:]
	}
	return true
}

// attempt calls the handler once, takes what it handled out of the queue, and returns
// how many records those were. ended says that the call was cut short, or not made, for
// another reason than an error of the handler.
func (r *run) attempt(l *lane, records []*kgo.Record, w *monitoring) (n int, single bool, err error, ended bool) {
	c := r.begin(l, records)
	if c == nil {
		return 0, false, nil, true
	}
	defer r.end(c)
	c.monitoring = w
	n, unwritten, err := r.settle(c, c.invoke(r.handle))
	p := l.of
	p.called.Store(true)
	p.each.Store(c.Single.Load())
	w.settled(c, n, err)
	if r.advance(l, n); unwritten != nil && n > 0 {
		r.m.emit(Event{Kind: EventProduceFailed, Topic: p.topic, Partition: p.partition, Offset: records[0].Offset, Records: n, Err: unwritten})
	}
	if err != nil && (c.Halting.Load() && errors.Is(err, ErrHalted) || c.Err() != nil) {
		if ended = n < len(records); !ended {
			err = nil
		} else if r.given.Err() != nil && !errors.Is(err, ErrHalted) {
			r.brokeOff.Add(1)
		}
	}
	// If a result failed that the handler did not wait for, nobody knows of which record it was.
	return n, c.Single.Load() && n == int(c.Handled.Load()), err, ended
}

// begin makes the context of a call, with a slot, or nil when none is to be made.
func (r *run) begin(l *lane, records []*kgo.Record) *call {
	if !r.takeSlot(l) {
		return nil
	}
	lease, fenced := r.m.session.current()
	var c *call
	if !fenced {
		c = l.begin(r, records, lease)
	}
	if c == nil {
		r.giveSlot()
		return nil
	}
	// Both may have come about while the call was made, too early to find it.
	if r.isHalted() && !c.owed {
		c.askToStop()
	}
	if why := r.m.session.ended(lease); why != nil {
		c.end(why)
	}
	return c
}

func (r *run) end(c *call) {
	released := c.lane.finish(c)
	c.leave()
	if released {
		r.m.unrelease(c.lane.of)
	}
}

// takeSlot waits for the right to call a handler, and returns false when there is
// nothing to call it for any more.
func (r *run) takeSlot(l *lane) bool {
	if r.slots == nil {
		return true
	}
	if l.hasSlot {
		l.hasSlot = false
		return true
	}
	select {
	case <-r.slots:
		return true
	default:
	}
	defer l.waitFor(errNoSlot)()
	r.waiters.Add(1)
	defer r.waiters.Add(-1)
	if wait(r, l, r.slots) {
		return true
	}
	if !l.isOwed() {
		return false
	}
	select {
	case <-r.slots:
		return true
	case <-l.of.expired:
		return false
	case <-r.ctx.Done():
		return false
	}
}

func (r *run) giveSlot() {
	if r.slots != nil {
		r.slots <- struct{}{}
	}
}

// advance counts the oldest n records as handled.
func (r *run) advance(l *lane, n int) {
	if n == 0 {
		return
	}
	handled := l.of.handled
	if l != &l.of.lane {
		handled = l.handled
	}
	if handled(n) {
		r.m.resumeFetching(l.of)
	}
	r.toCommit()
}

// toCommit has the committing goroutine look for something to commit.
func (r *run) toCommit() { signal(r.dirty) }

// pause waits before the handler is called again, which is no stalling, and returns false
// when the partition is given up or moved, or the run ends, first.
func (r *run) pause(l *lane, d time.Duration) bool {
	l.countFrom(time.Now().Add(d))
	return r.sleep(l, d)
}

// sleep waits, and returns false when the partition is given up or moved, or the run ends, first.
func (r *run) sleep(l *lane, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	if wait(r, l, timer.C) {
		return true
	}
	l.stopFilling()
	return false
}

// wait waits for something, and returns false when the lane's partition is given up or moved by Seek,
// or the run ends, first.
func wait[T any](r *run, l *lane, something <-chan T) bool {
	moved := l.moving()
	select {
	case <-something:
		return true
	case <-r.halted:
		return false
	case <-l.of.over:
		return false
	case <-moved:
		return false
	}
}

// decide asks what becomes of the records, sees to it, and returns how many are done
// with. It returns false when nothing more is to be handled for the time being.
func (r *run) decide(l *lane, f *Failure, decision Decision) (n int, ok bool) {
	if decision == undecided && r.m.isPostponed(f) {
		if len(f.Records) > 1 {
			f.decided(OutcomeRetried)
			return len(f.Records), r.handleAlone(l, f.Records, nil)
		}
		written, ok := r.postpone(l, f)
		if !ok {
			return 0, false
		}
		if written {
			f.decided(OutcomeRetried)
			r.advance(l, 1)
			r.m.emit(Event{Kind: EventRetryLater, Topic: f.Topic, Partition: f.Partition, Offset: f.Records[0].Offset, Records: 1, Err: f.Err})
			return 1, true
		}
	}
	if decision == undecided {
		if l.isOwed() { // the next owner decides, so that a graceful shutdown does not fail
			l.stopFilling()
			return 0, false
		}
		if decision, ok = r.ask(l, f); !ok {
			return 0, false
		}
		if len(f.Records) > 1 && (decision == Skip || decision == DeadLetter) {
			f.decided(OutcomeRetried)
			return len(f.Records), r.handleAlone(l, f.Records, &batchDecision{decision, isPermanent(f.Err)})
		}
	}
	if decision == DeadLetter {
		if decision, f, ok = r.setAside(l, f); !ok {
			return 0, false
		}
	}
	p := l.of
	done := Event{Topic: p.topic, Partition: p.partition, Offset: f.Records[0].Offset, Records: len(f.Records), Err: f.Err}
	switch decision {
	case Retry:
		l.noteRetry(f)
		f.decided(OutcomeRetried)
		return 0, r.pause(l, r.m.backoff(f.Attempts))
	case Skip:
		done.Kind = EventSkipped
	case DeadLetter: // they are written
		done.Kind = EventDeadLettered
	case StopPartition:
		f.decided(OutcomeStopped)
		r.m.stopPartition(p, f)
		return 0, false
	default:
		f.decided(OutcomeStopped)
		r.stop(f)
		return 0, false
	}
	f.decided(Outcome(done.Kind))
	r.advance(l, len(f.Records))
	r.m.emit(done)
	return len(f.Records), true
}

// handleAlone redelivers each record of a failed batch alone, because only some of them may be bad.
func (r *run) handleAlone(l *lane, records []*kgo.Record, batch *batchDecision) bool {
	for i := range records {
		if !r.process(l, records[i:i+1], batch) {
			return false
		}
	}
	return true
}

// ask asks the user what becomes of the records, and returns false when nothing more is
// to be handled for the time being.
func (r *run) ask(l *lane, f *Failure) (decision Decision, ok bool) {
	c := r.begin(l, f.Records)
	if c == nil {
		return 0, false
	}
	defer r.end(c)
	decision = r.m.ask(outside{c}, f)
	_, _, err := r.settle(c, nil)
	if err == nil {
		return decision, !l.wasMoved()
	}
	if decision == Skip { // OnFailure may have written the records somewhere itself
		decision = Retry
		f.Err = errors.Join(f.Err, err)
		r.m.emit(Event{Kind: EventHandlerFailed, Topic: f.Topic, Partition: f.Partition, Offset: f.Records[0].Offset, Records: len(f.Records), Attempt: f.Attempts, Err: f.Err})
	}
	return decision, c.Err() == nil && !l.wasMoved()
}
