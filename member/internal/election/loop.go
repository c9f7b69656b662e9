package election

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/request"
	"github.com/groupkit/groupkit/member/internal/shutdown"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// The backoff after a failed rebalance doubles between these bounds.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = 5 * time.Second
)

// maxDeclines is how many terms in a row the process declines before it backs off. More suggest a group
// leader that ignores its candidacy.
const maxDeclines = 3

// run takes part in rebalances until the election is closed and the last Lead has returned. Then it leaves.
func (e *Election) run() {
	defer close(e.stopped)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		defer cancel()
		<-e.ctx.Done()
		if last := e.withdraw(context.Cause(e.ctx)); last != nil {
			<-last.Done()
		}
	}()

	backoff := minBackoff
	declines := 0
	for ctx.Err() == nil {
		err := e.rebalance(ctx)
		if err == nil {
			declines++
			if !e.isDeclining() {
				declines = 0
			}
			if declines < maxDeclines {
				backoff = minBackoff
				e.awaitRejoin(ctx)
				continue
			}
		}
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			e.failed(err)
		}
		xtime.Sleep(ctx, backoff/2+rand.N(backoff/2))
		backoff = min(2*backoff, maxBackoff)
	}
	e.leave()
}

func (e *Election) isDeclining() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.declining
}

// awaitRejoin returns when the process has to rejoin, or ctx is canceled.
func (e *Election) awaitRejoin(ctx context.Context) {
	for !e.mustRejoin() {
		select {
		case <-e.wake:
		case <-ctx.Done():
			return
		}
	}
}

func (e *Election) mustRejoin() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stale || e.declining || e.membership.err() != nil {
		return true
	}
	now := e.candidacyLocked()
	if e.me.Holds() && e.term.Err() != nil {
		// The group learns of all changes at once, after Lead has returned. When closing, leave
		// reports them: a JoinGroup that it interrupted could overtake its own.
		return xsync.Closed(e.term.Done()) && e.ctx.Err() == nil && e.me.Release(e.term.Token())
	}
	leaderPayloadChanged := now.Holds && !slices.Equal(now.Payload, e.sent.Payload)
	return now.Candidate != e.sent.Candidate || e.me.PriorityChanged(e.sent.Priority) || leaderPayloadChanged
}

// candidacyLocked returns the metadata for the next JoinGroup. An evicted process does not stand until its Lead
// has returned: it could not begin a term, and nobody would lead.
func (e *Election) candidacyLocked() memberbytes.Candidacy {
	candidacy := e.me.Candidacy()
	leadRunning := e.term != nil && !xsync.Closed(e.term.Done())
	if leadRunning && !candidacy.Holds {
		candidacy.Candidate = false
	}
	return candidacy
}

// failed records that a rebalance failed.
func (e *Election) failed(err error) {
	e.mu.Lock()
	e.failure = err
	m := e.membership
	// A membership reports its own end.
	leftToMembership := m != nil && (m.err() == nil || errors.Is(err, lease.ErrLost))
	e.mu.Unlock()
	if !leftToMembership {
		e.emit(events.Event{Kind: events.Lost, Err: err})
	}
}

// leave leaves the group, after the last term has finished.
func (e *Election) leave() {
	e.mu.Lock()
	if e.term != nil {
		e.me.Release(e.term.Token())
	}
	announce := e.cfg.TakeoverDelay > 0 && e.me.WonLast()
	e.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), e.cfg.Settings.Session)
	defer cancel()
	// The others cannot tell a member that left from one that was removed, and would wait for
	// TakeoverDelay. The sleep lets slow members sync before the next rebalance starts.
	if announce && e.rebalance(ctx) == nil {
		xtime.Sleep(ctx, e.cfg.Settings.Heartbeat)
	}
	e.mu.Lock()
	id, m := e.me.ID, e.membership // that rebalance may have replaced both
	e.mu.Unlock()
	if id != "" {
		_ = request.Leave(ctx, e.channel, id, new("the election was closed")) // otherwise the session expires
	}
	if m != nil {
		m.cancel(shutdown.ErrClosed)
	}
	e.workers.Wait()
	e.client.Close()
	e.emit(events.Event{Kind: events.Closed, Err: shutdown.ErrClosed})
}
