package member

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/ballot"
	"github.com/groupkit/groupkit/member/internal/election"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A Leader identifies the winner of an election.
type Leader struct {
	Member   string       // the leader's member ID
	Priority int32        // the leader's ElectionConfig.Priority, unless StepDownAfter has lowered it
	Payload  []byte       // the leader's ElectionConfig.Payload
	Fence    FencingToken // the fencing token of the leader's term
}

// An Election is one process's participation in a leader election. It needs a
// Kafka cluster, but no topic or consumer. All processes that call [Elect] with
// the same name participate.
//
// All methods are safe for concurrent use. OnEvent and Lead must not call Close
// or Resign, which wait for them.
type Election struct {
	name     string
	events   *events.Emitter
	election *election.Election
}

// Elect joins the named election in the background, and participates until
// [Election.Close]. The name is a group ID (valid UTF-8, at most 32,767 bytes)
// that no consumer group may use. The principal needs READ on the group.
//
//	election, err := member.Elect("billing-reports", member.ElectionConfig{
//		Client: []kgo.Opt{kgo.SeedBrokers("localhost:9092")},
//		Lead:   lead, // runs until its context is canceled
//	})
//
// Elect returns an error if the config is invalid. If the cluster is
// unreachable or rejects the process, the election keeps retrying, and
// EventLost and [Election.WaitLeader] report the cause.
func Elect(name string, cfg ElectionConfig) (*Election, error) {
	if err := cfg.complete(name); err != nil {
		return nil, err
	}
	emitter := newEmitter(events.Config{Name: "election", Logger: cfg.Logger}, cfg.OnEvent)
	e, err := election.Start(election.Config{
		Client:        cfg.Client,
		Settings:      kgox.Settings{Group: name, Session: cfg.SessionTimeout, Rebalance: cfg.RebalanceTimeout, Heartbeat: cfg.HeartbeatInterval},
		Candidate:     ballot.Candidate{Standing: !cfg.Observer, Priority: cfg.Priority, TakesOver: !cfg.NoTakeover, Payload: slices.Clone(cfg.Payload)},
		TakeoverDelay: cfg.TakeoverDelay, StepDownAfter: cfg.StepDownAfter, Lead: leadFunc(cfg.Lead), Events: emitter, Panicked: panicked,
	})
	if err != nil {
		return nil, err
	}
	return &Election{name: name, events: emitter, election: e}, nil
}

// Leader returns the leader as of this process's last rebalance. It returns
// false if there is none, if that was this process and its term has ended, or if
// the coordinator has been unresponsive for so long that the leader may have
// changed. Processes learn of a change at different times, so fence a former
// leader's work with [Leader.Fence]; see [FencingToken].
func (e *Election) Leader() (Leader, bool) {
	leader, _ := e.leader()
	return leader, leader.Member != ""
}

func (e *Election) leader() (_ Leader, changed <-chan struct{}) {
	l, changed := e.election.Leader()
	if l.Member == "" {
		return Leader{}, changed
	}
	return Leader{Member: l.Member, Priority: l.Priority, Payload: l.Payload, Fence: FencingToken{Group: e.name, Member: l.Member, Number: l.Token}}, changed
}

// Leaders yields the current leader and then each change, until ctx is canceled
// or the election is closed. An empty Leader.Member means that there is no
// known leader. If the leader changes several times while the loop body runs,
// only the latest leader is yielded.
//
//	for leader := range election.Leaders(ctx) {
//		connect(string(leader.Payload))
//	}
func (e *Election) Leaders(ctx context.Context) iter.Seq[Leader] {
	return func(yield func(Leader) bool) {
		var last Leader
		for first := true; ctx.Err() == nil && !xsync.Closed(e.election.Closing()); first = false {
			leader, changed := e.leader()
			if first || leader.Fence != last.Fence || !bytes.Equal(leader.Payload, last.Payload) {
				last = leader
				leader.Payload = slices.Clone(leader.Payload) // the loop body may modify it
				if !yield(leader) {
					return
				}
			}
			select {
			case <-changed:
			case <-e.election.Closing():
			case <-ctx.Done():
			}
		}
	}
}

// WaitLeader blocks until there is a leader, and returns it. If ctx is canceled
// first, the error wraps the context's cause. If this process has been unable
// to join the election, the error also says why. After Close, WaitLeader
// returns [ErrClosed].
func (e *Election) WaitLeader(ctx context.Context) (Leader, error) {
	for leader := range e.Leaders(ctx) {
		if leader.Member != "" {
			return leader, nil
		}
	}
	if xsync.Closed(e.election.Closing()) {
		return Leader{}, ErrClosed
	}
	if failure := e.election.Failure(); failure != nil {
		return Leader{}, fmt.Errorf("election %q has no known leader: %w; last error: %w", e.name, context.Cause(ctx), failure)
	}
	return Leader{}, fmt.Errorf("election %q has no known leader: %w", e.name, context.Cause(ctx))
}

// Leading reports whether this process is the leader.
func (e *Election) Leading() bool { return e.election.Leading() }

// State returns this process's current state in the election.
func (e *Election) State() State { return State(e.events.State()) }

// Resign ends the term, if this process is the leader, and withdraws its
// candidacy until [Election.Campaign] is called. Another candidate, if there is
// one, takes over within a heartbeat interval plus two round trips. Resign
// waits for Lead to return. If ctx is canceled first, Resign returns an error
// and the resignation continues in the background.
func (e *Election) Resign(ctx context.Context) error { return e.election.Resign(ctx) }

// Campaign makes this process a candidate, after Resign or if it started with
// [ElectionConfig.Observer] set. It also restores the priority of a process that
// has stepped down; see [ElectionConfig.StepDownAfter]. It does not block or end
// the current term, so Lead may call it.
func (e *Election) Campaign() { e.election.Update((*ballot.Candidate).Campaign) }

// SetPriority changes the priority of this process. If the process has stepped
// down, the new priority takes effect with [Election.Campaign].
func (e *Election) SetPriority(priority int32) {
	e.election.Update(func(c *ballot.Candidate) { c.Priority = priority })
}

// SetPayload changes ElectionConfig.Payload. It returns an error if the payload is too large.
func (e *Election) SetPayload(payload []byte) error {
	if err := memberbytes.CheckElectionPayload(payload); err != nil {
		return fmt.Errorf("the election's payload is too large: %w", err)
	}
	e.election.Update(func(c *ballot.Candidate) { c.Payload = slices.Clone(payload) })
	return nil
}

// Close leaves the election. If this process is the leader, Close first cancels
// Lead and waits for it to return. Another candidate then takes over within
// two heartbeat intervals plus 1 s.
//
// If ctx is canceled while Close waits, Close returns an error and continues in
// the background. A ctx that is already canceled, such as that of a signal, does
// not shorten the wait: Close then waits for up to the session timeout. No other
// candidate can lead until Lead has returned. Close may be called more than once.
func (e *Election) Close(ctx context.Context) error { return e.election.Close(ctx) }
