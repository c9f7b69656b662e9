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
	// Client are the options of the client that Elect makes: kgo.SeedBrokers, and what TLS and SASL
	// need. Options for consuming are refused. The election has a client of its own because a
	// JoinGroup that waits for other members holds up all requests to the same coordinator.
	Client []kgo.Opt

	// Lead, if set, runs while this process leads, as [HooksConfig.Lead] does: until ctx ends,
	// never twice at the same time, and not in two processes. If it returns earlier it is called
	// again, unless it returns [ErrTermDone]. That does not end the term; use Resign to do so.
	//
	// If the term ends by Resign or Close, or because another candidate takes over, the next term
	// begins after Lead has returned. If the coordinator was not heard of in time, Lead has a tenth
	// of the session timeout to return, or of the rebalance timeout if that is shorter.
	Lead func(ctx context.Context, term Term) error

	// Priority decides who leads: the candidate with the highest, and any of several with the same.
	// If a candidate has a higher priority than the leader it takes over: the leader's term ends,
	// and after its Lead has returned the candidate's begins. Candidates of the same priority never
	// displace each other.
	Priority int32

	// NoTakeover makes this candidate wait until nobody leads, whatever its priority.
	NoTakeover bool

	// Observer makes this process learn who leads without being a candidate, until Stand.
	Observer bool

	// Payload is sent to all processes while this one leads, for example an address. It may take 1
	// KiB, which leaves room for 300 candidates (max.message.bytes of __consumer_offsets). With
	// payloads as short as an address there is room for thousands.
	Payload []byte

	// OnEvent, if set, is called for each event, one at a time, on a goroutine of the election.
	// EventElected means that this process counts the votes of a round, not that it leads.
	// EventAssigned has the leader's id in LeaderID. OnEvent must not block, and must call neither
	// Close nor Resign. A panic in it is caught and logged.
	OnEvent func(Event)

	// SessionTimeout is how long the coordinator waits for a heartbeat before it puts the process
	// out and the others get another leader. The default is 10 s, the most 45 min. By default,
	// brokers accept 6 s to 30 min (group.min.session.timeout.ms, group.max.session.timeout.ms).
	SessionTimeout time.Duration

	// RebalanceTimeout is how long a round waits for a member that sends heartbeats and does not
	// join. The default is three times SessionTimeout. A leader gives up its term if a round has
	// not ended after this time.
	RebalanceTimeout time.Duration

	// HeartbeatInterval is the time between two heartbeats, and the longest time until this process
	// learns that the leader resigned. The default is a tenth of SessionTimeout, and 500 ms at
	// most.
	HeartbeatInterval time.Duration

	// TakeoverDelay, if set, is how long a new leader waits before its term begins: 0, the default,
	// or at least SessionTimeout. It does not wait if the former leader has said that its term was
	// over. The delay covers the one succession that a lease cannot foresee: an administrator
	// removes the leader from the group.
	TakeoverDelay time.Duration

	// Logger gets each event in words. The default is none.
	Logger *slog.Logger
}

// maxElectionSession bounds SessionTimeout, a third of which the client takes for
// kgo.RequestTimeoutOverhead, of at most 15 min.
const maxElectionSession = 45 * time.Minute

// ErrResigned ends a term, as context.Cause of the context of Lead, if this process called
// Election.Resign.
var ErrResigned = errors.New("the leader resigned")

// A Leader is the process that leads an election.
type Leader struct {
	Member   string // its id in the group
	Priority int32
	Payload  []byte // ElectionConfig.Payload
	Fence    Fence  // of its term
}

// An Election is one process's part in the election of a leader. It needs a Kafka cluster, but no
// topic and no consumer. All processes that call [Elect] with the same name take part.
//
// All methods may be called from any goroutine. But OnEvent and Lead must not call Close or Resign,
// which wait for them.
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

// Elect takes part in the election of the given name until [Election.Close], and returns at once.
// The name is the id of a group, UTF-8 of 32,767 bytes at most. Choose one that no consumer group
// has. The principal needs READ on the group.
//
//	election, err := member.Elect("billing-reports", member.ElectionConfig{
//		Client: []kgo.Opt{kgo.SeedBrokers("localhost:9092")},
//		Lead: func(ctx context.Context, term member.Term) error {
//			return report(ctx, term.Fence())
//		},
//	})
//
// It returns an error if the config is invalid. If the cluster cannot be reached or the process may
// not join, Elect tries again, and EventLost and [Election.WaitLeader] report why.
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
		return nil, fmt.Errorf("the client of election %q cannot be made: %w", name, err)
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
		errs = append(errs, errors.New("the election has no name; give it one that no consumer group has"))
	}
	if err := checkGroupID(name); err != nil {
		errs = append(errs, fmt.Errorf("the election's name is no valid group id: %w", err))
	}
	for _, d := range []struct {
		name  string
		value *time.Duration
	}{
		{"SessionTimeout", &cfg.SessionTimeout}, {"RebalanceTimeout", &cfg.RebalanceTimeout},
		{"HeartbeatInterval", &cfg.HeartbeatInterval}, {"TakeoverDelay", &cfg.TakeoverDelay},
	} {
		if *d.value < 0 {
			errs = append(errs, fmt.Errorf("the election's %s is %s; give 0 for the default, or more", d.name, *d.value))
			*d.value = 0
		}
	}
	if cfg.SessionTimeout == 0 {
		cfg.SessionTimeout = 10 * time.Second
	}
	if cfg.SessionTimeout > maxElectionSession {
		errs = append(errs, fmt.Errorf("the election's SessionTimeout is %s; give %s or less", cfg.SessionTimeout, maxElectionSession))
	}
	if cfg.RebalanceTimeout == 0 {
		cfg.RebalanceTimeout = 3 * cfg.SessionTimeout
	}
	if cfg.HeartbeatInterval == 0 {
		cfg.HeartbeatInterval = min(cfg.SessionTimeout/10, 500*time.Millisecond)
	}
	if cfg.HeartbeatInterval > cfg.SessionTimeout/3 {
		errs = append(errs, fmt.Errorf("the election's HeartbeatInterval of %s is more than a third of its SessionTimeout of %s; lower it", cfg.HeartbeatInterval, cfg.SessionTimeout))
	}
	if cfg.TakeoverDelay > 0 && cfg.TakeoverDelay < cfg.SessionTimeout {
		errs = append(errs, fmt.Errorf("the election's TakeoverDelay of %s is below its SessionTimeout of %s; raise it to that or more, or leave it out", cfg.TakeoverDelay, cfg.SessionTimeout))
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
	const consumes = "an election consumes nothing; leave it out, and consume with another client"
	for _, option := range []struct {
		name string
		set  bool
		but  string
	}{
		{"kgo.ConsumerGroup", optValue[string](client, kgo.ConsumerGroup) != "", consumes},
		{"kgo.ShareGroup", optValue[string](client, kgo.ShareGroup) != "", consumes},
		{"kgo.ConsumeTopics", len(client.GetConsumeTopics()) > 0, consumes},
		{"kgo.InstanceID", optValue[string](client, kgo.InstanceID) != "", "an election has no static members; leave it out"},
	} {
		if option.set {
			return fmt.Errorf("the election's client is given %s, and %s", option.name, option.but)
		}
	}
	return nil
}

// Leader returns who leads, as of the last round in which this process took part. It returns false
// if nobody does, or if the coordinator was not heard of for so long that another process may lead.
// Other processes may learn of a change earlier or later. If something must not be done under a
// former leader, use Fence.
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

// Leaders yields the current leader, and then each change, until ctx ends or the election is
// closed. A Leader without Member means that nobody leads, or that it is not known who does. If
// changes come faster than they are read, only the newest is yielded.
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

// WaitLeader returns the leader, and waits until there is one. If ctx ends first, the error says
// so, and also why this process is not in the group, if it is not.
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
		return Leader{}, fmt.Errorf("no leader of election %q is known: %w, while %w", e.settings.group, context.Cause(ctx), failure)
	}
	return Leader{}, fmt.Errorf("no leader of election %q is known: %w", e.settings.group, context.Cause(ctx))
}

// Leading reports whether this process leads.
func (e *Election) Leading() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.term != nil && e.term.begun && e.term.over() == nil
}

// State returns where this process stands in the election.
func (e *Election) State() State {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.machine.state()
}

// Resign ends the term, if this process leads, and stops it from being a candidate until
// [Election.Stand]. Another candidate leads within a heartbeat interval and two round trips.
// Without one nobody leads. Resign returns when Lead has returned. If ctx ends first, it returns an
// error and resigning goes on.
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

// Stand makes this process a candidate, after Resign or if it is an Observer.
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

// Close ends the term, if this process leads, waits until Lead has returned, and leaves the group,
// so that another process leads at once. If ctx ends first, Close returns an error and goes on in
// the background: until Lead has returned, this process stays in the group and nobody else leads.
// Close may be called repeatedly.
func (e *Election) Close(ctx context.Context) error {
	e.cancel(ErrClosed)
	select {
	case <-e.stopped:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("election %q is not closed yet, and goes on closing: %w", e.settings.group, context.Cause(ctx))
	}
}

// nudge makes the loop look at what it is to do.
func (e *Election) nudge() {
	select {
	case e.wake <- struct{}{}:
	default:
	}
}
