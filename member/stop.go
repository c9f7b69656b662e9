package member

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// defaultStopTimeout leaves Kubernetes, which kills a process 30 s after SIGTERM, some seconds.
const defaultStopTimeout = 25 * time.Second

// What a member that stops gives up when, as shares of its StopTimeout.
const (
	drainShare   = 0.6  // handlers go on until then; then their contexts end
	abandonShare = 0.8  // handlers that have not returned by then are abandoned
	commitShare  = 0.85 // commits are tried until then
	leaveShare   = 0.9  // LeaveGroup is
	requestShare = 0.98 // the client's last requests are ended
)

// A stop has a context for each thing that ends when a member stops. Before the member is asked
// to stop none of them has an end.
type stop struct {
	drain, abandon, commit context.Context

	cancel [3]context.CancelFunc
	timers []*time.Timer // nil before begin
}

func newStop() *stop {
	s := new(stop)
	for i, ctx := range []*context.Context{&s.drain, &s.abandon, &s.commit} {
		*ctx, s.cancel[i] = context.WithCancel(context.Background())
	}
	return s
}

// beginLocked has the contexts end in time, counted from when it was asked to. The member's lock is held.
func (s *stop) beginLocked(told time.Time, timeout time.Duration) {
	if s.timers != nil {
		return
	}
	end := func(cancel context.CancelFunc, share, least float64) {
		left := time.Until(told.Add(part(timeout, share)))
		s.timers = append(s.timers, time.AfterFunc(max(left, part(timeout, least)), cancel))
	}
	end(s.cancel[0], drainShare, 0)
	end(s.cancel[1], abandonShare, 0)
	end(s.cancel[2], commitShare, commitShare-abandonShare) // for what the Run before could not commit
}

// release has the contexts last for whoever still uses them.
func (s *stop) release() {
	for _, t := range s.timers {
		t.Stop()
	}
}

func part(d time.Duration, share float64) time.Duration { return time.Duration(float64(d) * share) }

// stopTimeout returns the configured one or its default.
func (cfg *Config) stopTimeout() time.Duration {
	if cfg.StopTimeout == 0 {
		return max(defaultStopTimeout, part(cfg.DrainTimeout, 1/drainShare))
	}
	return cfg.StopTimeout
}

// beginStop: the member was asked to stop. A Close counts from the end of the Run before it, if
// that was just now.
func (m *Member) beginStop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.beginStopLocked()
}

func (m *Member) beginStopLocked() {
	if now := time.Now(); now.Sub(m.askedToStop) > m.stopTimeout {
		m.askedToStop = now
	}
	m.stop.beginLocked(m.askedToStop, m.stopTimeout)
}

// stopping returns the stop that is under way or to come.
func (m *Member) stopping() *stop {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stop
}

// timeLeft returns how long a member that stops may go on until a share of its StopTimeout has
// passed. It has at least another share, for Lead may have taken longer.
func (m *Member) timeLeft(until, least float64) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(part(m.stopTimeout, until)-time.Since(m.askedToStop), part(m.stopTimeout, least))
}

// errRunsAlready is returned by a second Run.
var errRunsAlready = errors.New("the member is already running; make only one call to Run at a time")

// RunUntil handles records until ctx is canceled, and then shuts down
// gracefully: in-flight handlers finish, handled records are committed, and the
// member is closed as by [Member.Close], or by [Member.Leave] with
// Config.HandOver. Use it in programs that stop on a signal:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	return m.RunUntil(ctx, handle)
//
// After ctx is canceled, RunUntil returns within Config.StopTimeout (25 s by
// default), even if handlers or brokers hang. Handler contexts inherit the
// values of ctx but not its cancellation; the shutdown cancels them only after
// Config.DrainTimeout.
//
// RunUntil returns nil if ctx was canceled or the member was closed, and all
// handlers have returned. Otherwise it returns the same errors as [Member.Run].
// It always closes the member, unless it fails because another Run is active.
// If the error says that Lead has not returned, exit the process: the member
// stays in the group until Lead returns.
func (m *Member) RunUntil(ctx context.Context, handle Handler) error {
	returned, end := context.WithCancel(context.Background())
	defer end()
	err := m.consume(context.WithoutCancel(ctx), ctx, func() {
		if m.cfg.HandOver {
			m.handOver(returned)
		}
		// A static member that kept its place would keep the partitions that nobody took over.
		m.beginClose(m.cfg.HandOver)
	}, handle)
	if errors.Is(err, errRunsAlready) {
		return err
	}
	m.beginClose(false)
	closing, cancel := context.WithTimeout(context.Background(), m.timeLeft(1, 1-commitShare))
	defer cancel()
	return errors.Join(err, m.Close(closing))
}

// beginClose begins to close the member, once, and does not wait.
func (m *Member) beginClose(giveUp bool) {
	m.mu.Lock()
	if !m.closed {
		m.giveUp = m.giveUp || giveUp
	}
	m.closed = true
	r := m.run
	if r != nil && !r.isHalted() {
		for _, p := range m.partitions {
			p.close()
		}
	}
	m.mu.Unlock()
	m.beginStop()
	if r != nil {
		r.stop(nil)
	}
	m.closeOnce.Do(func() {
		go func() {
			defer close(m.finished)
			m.hooks.endLead()
			if r != nil {
				<-r.over
			}
			m.quit()
			m.background.Wait()
			m.leaveOnce.Do(m.leaveGroup)
			m.hooks.closed(ErrClosed)
			patience := m.timeLeft(requestShare, requestShare-leaveShare)
			abort := time.AfterFunc(patience, m.endRequests)
			m.flush(patience)
			m.client.Close()
			abort.Stop()
			m.endRequests()
		}()
	})
}

func (m *Member) close(ctx context.Context, giveUp bool) error {
	m.beginClose(giveUp)
	select {
	case <-m.finished:
		return nil
	case <-ctx.Done():
		what := "the member is still closing in the background"
		if m.hooks.leadRuns() {
			what = "Lead has not returned, and the member stays in the group until it does; exit the process"
		}
		return fmt.Errorf("%s: %w", what, ctx.Err())
	}
}
