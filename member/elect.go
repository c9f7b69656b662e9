package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// ElectionConfig configures an [Election]. Only Client is required.
type ElectionConfig struct {
	// Client holds the options for the kgo client that Elect creates:
	// kgo.SeedBrokers, TLS and SASL. Consumer options are rejected. An election
	// needs its own client because a pending JoinGroup blocks all other
	// requests to the same coordinator.
	Client []kgo.Opt

	// Lead, if set, runs while this process is the leader, like
	// [HooksConfig.Lead]. It should run until ctx is canceled. It runs in one
	// process at a time, and never concurrently with itself. If it returns
	// early it is restarted, unless it returns [ErrTermDone]. Returning does
	// not end the term; Resign does.
	//
	// After Resign, Close or a takeover by another candidate, the next term
	// starts once Lead has returned. If the lease expires, Lead has a tenth of
	// SessionTimeout to return, or of RebalanceTimeout if that is shorter.
	Lead func(ctx context.Context, term Term) error

	// Priority selects the leader: the candidate with the highest priority
	// wins, and ties are broken arbitrarily. A candidate with a higher priority
	// than the current leader takes over: the leader's term ends, and the new
	// term starts once its Lead has returned. Candidates with equal priority
	// never displace each other.
	Priority int32

	// NoTakeover prevents this candidate from displacing a current leader,
	// whatever its priority.
	NoTakeover bool

	// Observer makes this process follow the election without being a
	// candidate, until Stand is called.
	Observer bool

	// Payload is published to all participants while this process is the
	// leader, for example its address. The limit is 1 KiB. At that size,
	// max.message.bytes of __consumer_offsets allows 300 candidates; with a
	// payload as short as an address, it allows thousands.
	Payload []byte

	// OnEvent, if set, is called for one event at a time, on one of the
	// election's goroutines. EventElected means that this process is Kafka's
	// group leader and computes the election result, not that it won.
	// EventAssigned has the winner's member ID in LeaderID. OnEvent must not
	// block, or call Close or Resign. Panics are recovered and logged.
	OnEvent func(Event)

	// SessionTimeout is how long the coordinator waits for a heartbeat before
	// it evicts the process, and so the failover time after a crash. The
	// default is 10 s and the maximum 45 min. By default, brokers accept 6 s to
	// 30 min (group.min.session.timeout.ms, group.max.session.timeout.ms).
	SessionTimeout time.Duration

	// RebalanceTimeout is how long a rebalance waits for a member that sends
	// heartbeats but does not rejoin. The default is 3 × SessionTimeout. A
	// leader's term ends if a rebalance does not complete within this time.
	RebalanceTimeout time.Duration

	// HeartbeatInterval is the time between heartbeats, and so the longest that
	// this process takes to learn of a resignation. The default is a tenth of
	// SessionTimeout, capped at 500 ms.
	HeartbeatInterval time.Duration

	// TakeoverDelay is how long a new leader waits before its term starts. It
	// must be 0 (the default) or at least SessionTimeout. There is no wait if
	// the previous leader announced the end of its term. The delay covers the
	// one case that a lease cannot: an administrator removing the leader from
	// the group.
	TakeoverDelay time.Duration

	// Logger logs each event. The default is no logging.
	Logger *slog.Logger
}

// maxElectionSession bounds SessionTimeout, a third of which the client takes for
// kgo.RequestTimeoutOverhead, of at most 15 min.
const maxElectionSession = 45 * time.Minute

// ErrResigned is the context.Cause of Lead's context after Election.Resign.
var ErrResigned = errors.New("the leader resigned")

// A Leader identifies the winner of an election.
type Leader struct {
	Member   string // member ID
	Priority int32
	Payload  []byte // ElectionConfig.Payload
	Fence    Fence  // fencing token of its term
}

// An Election is one process's participation in a leader election. It needs a
// Kafka cluster, but no topic or consumer. All processes that call [Elect] with
// the same name participate.
//
// All methods are safe for concurrent use. OnEvent and Lead must not call Close
// or Resign, which wait for them.
type Election struct {
	cfg      ElectionConfig
	settings settings
	client   *kgo.Client

	ctx     context.Context // ends with Close
	cancel  context.CancelCauseFunc
	stopped chan struct{} // closed when the process has left the group
	wake    chan struct{} // holds a token when the loop has something to look at

	memberships sync.WaitGroup // of goroutines of memberships and terms

	events requestLock // held while OnEvent runs; taken with no other lock held

	mu         sync.Mutex
	machine    machine
	me         candidate
	told       candidacy // as last sent to the group
	membership *membership
	generation int32
	joining    bool // from JoinGroup until SyncGroup is answered
	between    bool // JoinGroup was answered, SyncGroup was not
	stale      bool // by a heartbeat, because another round is on
	rejoin     bool // the last verdict has to be answered
	leader     Leader
	leaderOf   *membership   // the membership in which leader was heard of
	changed    chan struct{} // closed when leader changes
	failure    error         // why the process is not in the group
	term       *term         // the last one of this process, whether or not it is over
}

// Elect joins the named election in the background, and participates until
// [Election.Close]. The name is a group ID (valid UTF-8, at most 32,767 bytes)
// that no consumer group may use. The principal needs READ on the group.
//
//	election, err := member.Elect("billing-reports", member.ElectionConfig{
//		Client: []kgo.Opt{kgo.SeedBrokers("localhost:9092")},
//		Lead: func(ctx context.Context, term member.Term) error {
//			return report(ctx, term.Fence())
//		},
//	})
//
// Elect returns an error if the config is invalid. If the cluster is
// unreachable or rejects the process, the election keeps retrying, and
// EventLost and [Election.WaitLeader] report the cause.
func Elect(name string, cfg ElectionConfig) (*Election, error) {
	if err := cfg.complete(name); err != nil {
		return nil, err
	}
	coordinator := new(coordinatorWatch)
	client, err := kgo.NewClient(withDialer(slices.Concat([]kgo.Opt{
		// A connection that went silent must not cost the session: two tries
		// have to fit into it.
		kgo.RequestTimeoutOverhead(max(cfg.SessionTimeout/3, 100*time.Millisecond)),
		kgo.DialTimeout(cfg.SessionTimeout / 3),
		kgo.RetryTimeout(cfg.SessionTimeout),
		kgo.WithHooks(coordinator),
	}, cfg.Client), coordinator.connections.track)...)
	if err != nil {
		return nil, fmt.Errorf("cannot create the client for election %q: %w", name, err)
	}
	if err := checkElectionClient(client); err != nil {
		client.Close()
		return nil, err
	}
	e := &Election{
		cfg: cfg,
		settings: settings{
			group: name, clientID: optValue[string](client, kgo.ClientID),
			session: cfg.SessionTimeout, rebalance: cfg.RebalanceTimeout, interval: cfg.HeartbeatInterval,
		},
		client:  client,
		machine: newMachine(),
		me: candidate{
			wants: !cfg.Observer, priority: cfg.Priority, takes: !cfg.NoTakeover, payload: slices.Clone(cfg.Payload),
		},
		stopped: make(chan struct{}),
		wake:    make(chan struct{}, 1),
		changed: make(chan struct{}),
	}
	e.ctx, e.cancel = context.WithCancelCause(context.Background())
	go coordinator.run(client, e.settings)
	go e.run()
	return e, nil
}

// complete checks the config and fills in defaults.
func (cfg *ElectionConfig) complete(name string) error {
	var errs []error
	if name == "" {
		errs = append(errs, errors.New("the election has no name: choose one that no consumer group uses"))
	}
	if err := checkGroupID(name); err != nil {
		errs = append(errs, fmt.Errorf("the election name is not a valid group ID: %w", err))
	}
	for _, d := range []struct {
		name  string
		value *time.Duration
	}{
		{"SessionTimeout", &cfg.SessionTimeout}, {"RebalanceTimeout", &cfg.RebalanceTimeout},
		{"HeartbeatInterval", &cfg.HeartbeatInterval}, {"TakeoverDelay", &cfg.TakeoverDelay},
	} {
		if *d.value < 0 {
			errs = append(errs, fmt.Errorf("invalid ElectionConfig.%s %s: use a positive duration, or 0 for the default", d.name, *d.value))
			*d.value = 0
		}
	}
	if cfg.SessionTimeout == 0 {
		cfg.SessionTimeout = 10 * time.Second
	}
	if cfg.SessionTimeout > maxElectionSession {
		errs = append(errs, fmt.Errorf("invalid ElectionConfig.SessionTimeout %s: use %s or less", cfg.SessionTimeout, maxElectionSession))
	}
	if cfg.RebalanceTimeout == 0 {
		cfg.RebalanceTimeout = 3 * cfg.SessionTimeout
	}
	if cfg.HeartbeatInterval == 0 {
		cfg.HeartbeatInterval = min(cfg.SessionTimeout/10, 500*time.Millisecond)
	}
	if cfg.HeartbeatInterval > cfg.SessionTimeout/3 {
		errs = append(errs, fmt.Errorf("ElectionConfig.HeartbeatInterval of %s is more than a third of SessionTimeout of %s: lower it", cfg.HeartbeatInterval, cfg.SessionTimeout))
	}
	if cfg.TakeoverDelay > 0 && cfg.TakeoverDelay < cfg.SessionTimeout {
		errs = append(errs, fmt.Errorf("ElectionConfig.TakeoverDelay of %s is below SessionTimeout of %s: use at least that, or 0 for no delay", cfg.TakeoverDelay, cfg.SessionTimeout))
	}
	if err := memberbytes.CheckElectionPayload(cfg.Payload); err != nil {
		errs = append(errs, fmt.Errorf("the election's payload is too large: %w", err))
	}
	if err := checkNoneNil("election", cfg.Client); err != nil {
		errs = append(errs, err)
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return errors.Join(errs...)
}

// checkElectionClient refuses a client that would consume, or be a static member.
func checkElectionClient(client *kgo.Client) error {
	const consumes = "an election does not consume; remove it, and consume with another client"
	for _, option := range []struct {
		name string
		set  bool
		but  string
	}{
		{"kgo.ConsumerGroup", optValue[string](client, kgo.ConsumerGroup) != "", consumes},
		{"kgo.ShareGroup", optValue[string](client, kgo.ShareGroup) != "", consumes},
		{"kgo.ConsumeTopics", len(client.GetConsumeTopics()) > 0, consumes},
		{"kgo.InstanceID", optValue[string](client, kgo.InstanceID) != "", "an election has no static members; remove it"},
	} {
		if option.set {
			return fmt.Errorf("%s is not allowed in ElectionConfig.Client: %s", option.name, option.but)
		}
	}
	return nil
}

// Leader returns the leader as of this process's last rebalance. It returns
// false if there is none, or if the coordinator has been unresponsive for so
// long that the leader may have changed. Processes learn of a change at
// different times, so use the fencing token to reject work by a former leader.
func (e *Election) Leader() (Leader, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.leaderLocked()
}

func (e *Election) leaderLocked() (Leader, bool) {
	if e.leader.Member == "" || e.leaderOf == nil || e.leaderOf != e.membership || e.leaderOf.over() != nil {
		return Leader{}, false
	}
	l := e.leader
	l.Payload = slices.Clone(l.Payload)
	return l, true
}

// Leaders yields the current leader and then each change, until ctx is canceled
// or the election is closed. An empty Leader.Member means that there is no
// known leader. A slow reader skips to the latest change.
//
//	for leader := range election.Leaders(ctx) {
//		connect(string(leader.Payload))
//	}
func (e *Election) Leaders(ctx context.Context) iter.Seq[Leader] {
	return func(yield func(Leader) bool) {
		var before Leader
		for first := true; ctx.Err() == nil && e.ctx.Err() == nil; first = false {
			e.mu.Lock()
			now, _ := e.leaderLocked()
			changed := e.changed
			e.mu.Unlock()
			if first || now.Fence != before.Fence || !bytes.Equal(now.Payload, before.Payload) {
				if !yield(now) {
					return
				}
				before = now
			}
			select {
			case <-changed:
			case <-e.ctx.Done():
			case <-ctx.Done():
			}
		}
	}
}

// WaitLeader blocks until there is a leader, and returns it. If ctx is canceled
// first, the error wraps its cause and, if this process is not in the group,
// the reason for that.
func (e *Election) WaitLeader(ctx context.Context) (Leader, error) {
	for leader := range e.Leaders(ctx) {
		if leader.Member != "" {
			return leader, nil
		}
	}
	if e.ctx.Err() != nil {
		return Leader{}, context.Cause(e.ctx)
	}
	e.mu.Lock()
	failure := e.failure
	e.mu.Unlock()
	if failure != nil {
		return Leader{}, fmt.Errorf("election %q has no known leader: %w; last error: %w", e.settings.group, context.Cause(ctx), failure)
	}
	return Leader{}, fmt.Errorf("election %q has no known leader: %w", e.settings.group, context.Cause(ctx))
}

// Leading reports whether this process is the leader.
func (e *Election) Leading() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.term != nil && e.term.begun && e.term.over() == nil
}

// State returns this process's current state in the election.
func (e *Election) State() State {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.machine.state()
}

// Resign ends the term, if this process is the leader, and withdraws its
// candidacy until [Election.Stand]. Another candidate, if there is one, takes
// over within a heartbeat interval plus two round trips. Resign waits for Lead
// to return. If ctx is canceled first, Resign returns an error and the
// resignation continues in the background.
func (e *Election) Resign(ctx context.Context) error {
	e.mu.Lock()
	e.me.wants = false
	term := e.term
	if term != nil {
		term.cancel(ErrResigned)
	}
	e.mu.Unlock()
	e.nudge()
	return term.returned(ctx)
}

// Stand makes this process a candidate, after Resign or if it started as an
// Observer.
func (e *Election) Stand() {
	e.mu.Lock()
	e.me.wants = true
	e.mu.Unlock()
	e.nudge()
}

// SetPriority changes the priority of this process.
func (e *Election) SetPriority(priority int32) {
	e.mu.Lock()
	e.me.priority = priority
	e.mu.Unlock()
	e.nudge()
}

// SetPayload changes ElectionConfig.Payload. It returns an error if the payload is too large.
func (e *Election) SetPayload(payload []byte) error {
	if err := memberbytes.CheckElectionPayload(payload); err != nil {
		return fmt.Errorf("the election's payload is too large: %w", err)
	}
	e.mu.Lock()
	e.me.payload = slices.Clone(payload)
	e.mu.Unlock()
	e.nudge()
	return nil
}

// Close ends the term, if this process is the leader, waits for Lead to return,
// and leaves the group, so that another candidate takes over immediately. If
// ctx is canceled first, Close returns an error and continues in the
// background; the process stays in the group, and no other candidate leads,
// until Lead has returned. Close may be called more than once.
func (e *Election) Close(ctx context.Context) error {
	e.cancel(ErrClosed)
	select {
	case <-e.stopped:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("election %q is still closing in the background: %w", e.settings.group, context.Cause(ctx))
	}
}

// nudge makes the loop look at what it is to do.
func (e *Election) nudge() { signal(e.wake) }
