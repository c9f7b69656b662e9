package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
)

// defaultSessionTimeout is kgo's, for rounds before Attach.
const defaultSessionTimeout = 45 * time.Second

// Hooks add assignors, the leader hooks and events to one kgo client:
//
//	hooks, err := member.NewHooks(member.HooksConfig{…})
//	client, err := kgo.NewClient(append(hooks.Opts(), kgo.ConsumerGroup("orders"), …)...)
//	err = hooks.Attach(client)
//	…
//	hooks.Close() // cancels Lead and waits for it
//	client.Close()
//
// All methods are safe for concurrent use. OnEvent must not call Attach or
// Close, and Lead must not call Close.
type Hooks struct {
	cfg HooksConfig

	ctx    context.Context // ends with Close
	cancel context.CancelCauseFunc

	weightsGuard, assignGuard, onPlanGuard, loadGuard guard

	weights func(context.Context, []assign.Topic) (map[string][]float64, error) // nil if partitions have none

	closedOnce sync.Once
	events     requestLock // held while OnEvent runs; taken with no other lock held

	owner owner

	coordinator coordinatorWatch

	created atomic.Pointer[kgo.Client] // made with Opts; known before Attach
	counts  partitionCounts
	static  staticJoin

	mu             sync.Mutex // guards all that follows
	machine        machine
	client         *kgo.Client // nil before Attach
	settings       settings
	traits         []byte      // as they are sent
	sentTraits     []byte      // with the last JoinGroup
	announce       bool        // see SetAnnounce
	attachReminder *time.Timer // warns once that Attach was not called; nil before the first round

	round   *round // that this member leads, until SyncGroup is answered
	adopted *round // the last one whose plan the group adopted, while this member leads: the next is compared with it

	membership clientMembership
	lastRound  lastRound
	terms      terms
	due        dueRound
	hosting    hosting
}

// An owner is the Member that Hooks belong to. It has to act where a client with Hooks alone goes
// on. All functions may be nil.
type owner struct {
	attached  <-chan struct{}             // closed when the hooks are; the client joins after that
	drains    bool                        // before it gives partitions up, and commits nothing of them afterwards
	expelled  func(why error)             // the client is about to join under another id, see detectExpulsion
	numbered  func(t *term, waits func()) // returns when t may begin, see noteTerm
	termBegan func(*term)                 // runs until the term ends, see markTerm
	synced    func() error                // SyncGroup was answered and another member leads, see checkReturn

	retryDelay func(topic string) time.Duration // how long records wait in a topic before they are due; 0 for most

	// planned is called after each round, with the traits that the leader knew and what the member is to have.
	planned func(traits []byte, owned []assign.TopicPartitions)
}

// clientMembership is what is known of the client's place in its group.
type clientMembership struct {
	joined  bool
	id      string // with which it joined; "" if it is out or not attached. A client that was put out may only change its id
	refusal reminder
	owned   []assign.TopicPartitions // also sent to the leader after an eager member gave it up, to get it back
	trusted string                   // the member id whose plans the coordinator is known to use, see doubtLocked
}

// lastRound says how the last round went: in the first one by an eager protocol members may still
// hold partitions, see mayStillOwnLocked.
type lastRound struct {
	eager bool
	heard bool // SyncGroup was answered; otherwise the group may have changed its protocol since
}

// terms are those of this member.
type terms struct {
	current *term // nil if it does not lead
	last    *term // its Lead may still be running, and the next term waits for it
	pending *term // was won before Attach, and waits for that
}

// A dueRound is a round that this member brings about.
type dueRound struct {
	atAttach  bool        // Attach brings it about, because there was no client yet
	timer     *time.Timer // brings it about; nil if none is due
	at        time.Time   // when timer does
	reasons   []string
	anew      bool      // Replan asked for it: a plan that is not in place yet is made again, not completed
	replanned time.Time // when Replan last brought one about, for ReplanInterval
}

// hosting is how the member finds out whether the broker hosts the group, see findOutHosted.
type hosting struct {
	question int            // the number of the newest; answers to older ones are out of date
	asking   sync.WaitGroup // goroutines that ask; added to before Close, with Hooks.mu held

	// See downgrade.go.
	unled        bool                     // the group was hosted, and no round has been called or led by a kgo client since
	otherClients bool                     // since then it was seen to have a member that is no Member
	joinedWith   []assign.TopicPartitions // what the client had at its last JoinGroup
	drops        int                      // rounds in a row in which partitions were dropped
}

// settings are what Hooks read from the client.
type settings struct {
	group, instance, clientID    string
	session, rebalance, interval time.Duration
}

// NewHooks validates cfg and returns hooks for one client.
func NewHooks(cfg HooksConfig) (*Hooks, error) {
	traits, traitsErr := cfg.Traits.encode()
	var timeoutErr, delayErr error
	if cfg.PlanTimeout < 0 {
		timeoutErr = fmt.Errorf("invalid PlanTimeout %s: use a positive duration, or 0 for the default", cfg.PlanTimeout)
	}
	if cfg.TakeoverDelay < 0 {
		delayErr = fmt.Errorf("invalid TakeoverDelay %s: use at least the session timeout, or 0 for no delay", cfg.TakeoverDelay)
	}
	if cfg.ReplanInterval < 0 {
		delayErr = errors.Join(delayErr, fmt.Errorf("invalid ReplanInterval %s: use a positive duration, or 0 for the default", cfg.ReplanInterval))
	}
	if err := errors.Join(checkProtocols(cfg.Protocols), traitsErr, timeoutErr, delayErr, cfg.Hold.check(), cfg.ReplanOnLoad.check()); err != nil {
		return nil, err
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	h := &Hooks{cfg: cfg, traits: traits, announce: cfg.Announce, machine: newMachine(), settings: settings{session: defaultSessionTimeout}}
	weights := "Weights"
	if h.weights = cfg.Weights; h.weights == nil && cfg.ReplanOnLoad.Every > 0 {
		h.weights, weights = h.lag, "the request for the group's lag"
	}
	h.loadGuard.what = weights
	h.weightsGuard.what, h.assignGuard.what, h.onPlanGuard.what = weights, "the assignor", "OnPlan"
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	return h, nil
}

// Opts returns options to pass to kgo.NewClient along with your own. They
// include a kgo.Hook and kgo.Balancers, which you must not override. Use them
// for one client only.
//
// These additional options are recommended:
//
//   - kgo.FetchMaxWait of about 500 ms, the default for a [Member]. With kgo's
//     default of 5 s, a newly assigned partition can wait that long for an
//     in-flight fetch to the same broker.
//   - [Dialer]. Without it, a broker restart can make kgo drop its membership,
//     which ends the term.
//   - kgo.RebalanceTimeout well above the session timeout, such as 90 s.
//     Otherwise a rebalance that waits for crashed members can outlast the
//     leader's lease.
//
// You can also set kgo.GroupProtocol, to the same value on all members. With a
// protocol type other than "consumer", the coordinator rejects KIP-848 members,
// so the group never switches to server-side assignment. It also rejects
// standard consumers. Commits, lag and DescribeGroups still work, but
// kafka-consumer-groups.sh does not list the group.
func (h *Hooks) Opts() []kgo.Opt {
	balancers := make([]kgo.GroupBalancer, len(h.cfg.Protocols))
	for i, p := range h.cfg.Protocols {
		balancers[i] = &balancer{hooks: h, protocol: p, first: i == 0}
	}
	return []kgo.Opt{kgo.Balancers(balancers...), kgo.WithHooks(clientHook{h}, &h.coordinator)}
}

// Attach connects h to the client that was created with Opts. Call it as soon
// as kgo.NewClient returns.
//
// Until then, the assignors and OnPlan work, but Lead does not start and this
// member cannot trigger rebalances: for SetTraits, Replan, ReplanOnLoad, an
// expired Hold, or partitions withheld because of an isolated member. If Attach
// is not called within 3 s of a rebalance, the hooks emit EventUnattached and
// log a warning. The client stays in its group.
//
// Attach returns an error if the client was not created with Opts, has no group
// or an invalid group ID, or uses KIP-848, or if h is already attached to
// another client. It also fails unless the client's session timeout is longer
// than PlanTimeout and, if TakeoverDelay is set, no longer than TakeoverDelay.
func (h *Hooks) Attach(client *kgo.Client) error {
	if client == nil {
		return errors.New("cannot attach a nil client: pass the client that kgo.NewClient created with Hooks.Opts")
	}
	balancers, _ := client.OptValue(kgo.Balancers).([]kgo.GroupBalancer)
	ours := len(balancers) > 0
	for _, b := range balancers {
		own, ok := b.(*balancer)
		ours = ours && ok && own.hooks == h
	}
	if !ours {
		return errors.New("the client was not created with these hooks: pass Hooks.Opts to kgo.NewClient, and do not set kgo.Balancers")
	}
	s := settings{
		session:   optValue[time.Duration](client, kgo.SessionTimeout),
		rebalance: optValue[time.Duration](client, kgo.RebalanceTimeout),
		interval:  optValue[time.Duration](client, kgo.HeartbeatInterval),
		group:     optValue[string](client, kgo.ConsumerGroup),
		instance:  optValue[string](client, kgo.InstanceID),
		clientID:  optValue[string](client, kgo.ClientID),
	}
	if s.group == "" {
		return errors.New("the client has no consumer group: pass kgo.ConsumerGroup to kgo.NewClient")
	}
	if err := checkGroupID(s.group); err != nil {
		return fmt.Errorf("the client's group ID is invalid: %w", err)
	}
	if optValue[bool](client, kgo.ServerSideBalancer) {
		return errors.New("the client uses server-side assignment (KIP-848), which has no group leader: remove kgo.ServerSideBalancer to use assignors and leader hooks")
	}
	if h.cfg.PlanTimeout >= s.session {
		return fmt.Errorf("PlanTimeout of %s is not below the session timeout of %s: lower PlanTimeout or raise kgo.SessionTimeout", h.cfg.PlanTimeout, s.session)
	}
	if delay := h.cfg.TakeoverDelay; delay > 0 && delay < s.session {
		return fmt.Errorf("TakeoverDelay of %s is below the session timeout of %s: use at least that, or 0 for no delay", delay, s.session)
	}
	h.mu.Lock()
	if h.client != nil && h.client != client {
		h.mu.Unlock()
		return errors.New("the hooks are attached to another client: create separate Hooks for each client")
	}
	if h.client == nil {
		go h.coordinator.run(client, s)
	}
	h.client, h.settings = client, s
	if h.attachReminder != nil {
		h.attachReminder.Stop()
	}
	pending, replan := h.terms.pending, h.due.atAttach
	h.terms.pending, h.due.atAttach = nil, false
	if h.membership.joined {
		h.joinedLocked()
	}
	if pending != nil {
		h.installLocked(pending)
	}
	h.mu.Unlock()
	if pending != nil {
		if id, _ := client.GroupMetadata(); id != pending.Member {
			h.end(pending, ErrLost) // it joined anew meanwhile
		}
		h.run(pending)
	}
	if replan {
		client.ForceRebalance()
	}
	return nil
}

func optValue[T any](client *kgo.Client, opt any) T {
	v, _ := client.OptValue(opt).(T)
	return v
}

// Close ends the term, if this member is the leader, and waits for Lead to
// return. The client stays in the group and still computes assignments if
// elected, but Lead does not run again. Call Close before closing the client,
// so that no other member can lead while Lead is still running. Close may be
// called more than once.
func (h *Hooks) Close() {
	h.endLead()
	h.closed(ErrClosed)
}

// endLead is Close without the event.
func (h *Hooks) endLead() {
	if last := h.retire(ErrClosed); last != nil {
		<-last.done
	}
	h.hosting.asking.Wait()
}

// retire ends the term, if this member leads, and lets no other begin. It returns the last
// one, whose Lead may still be running, or nil.
func (h *Hooks) retire(why error) *term {
	h.cancel(why)
	h.endTerm(why)
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.terms.last
}

// leadRuns reports whether Lead has not returned from the last term.
func (h *Hooks) leadRuns() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.terms.last != nil && !closed(h.terms.last.done)
}

// closed reports that the member is closed, once.
func (h *Hooks) closed(why error) {
	h.closedOnce.Do(func() {
		h.mu.Lock()
		if h.attachReminder != nil {
			h.attachReminder.Stop()
		}
		h.mu.Unlock()
		h.emit(Event{Kind: EventClosed, Err: why})
	})
}

// stepDown retires. The channel is closed when Lead has returned, or has had the time
// that a lease leaves it.
func (h *Hooks) stepDown(why error) (returned <-chan struct{}) {
	last := h.retire(why)
	over := make(chan struct{})
	go func() {
		defer close(over)
		if last == nil {
			return
		}
		margin := time.NewTimer(last.lease.margin)
		defer margin.Stop()
		select {
		case <-last.done:
		case <-margin.C:
		}
	}()
	return over
}

// SetTraits replaces this member's traits, for example to start draining, and
// triggers a rebalance to send them to the leader. All fields are replaced, so
// include capacity and labels again. It returns an error if a value is out of
// range or the encoded traits are too large.
func (h *Hooks) SetTraits(traits Traits) error {
	encoded, err := traits.encode()
	if err != nil {
		return err
	}
	h.mu.Lock()
	h.traits = encoded
	h.reasonLocked("traits changed")
	client := h.client
	h.mu.Unlock()
	if client != nil {
		client.ForceRebalance()
	}
	return nil
}

func (h *Hooks) encodedTraits() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sentTraits = h.traits
	return h.traits
}

// Leading reports whether this member is the leader: it was elected, the group
// adopted its plan, and its lease has not expired.
func (h *Hooks) Leading() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.terms.current != nil && h.terms.current.begun && h.terms.current.over() == nil
}

// forceRebalance brings about a round if the client is still in the group.
func (h *Hooks) forceRebalance() {
	h.mu.Lock()
	client := h.client
	h.mu.Unlock()
	if client != nil {
		client.ForceRebalance()
	}
}

// State returns the member's current state in its group.
func (h *Hooks) State() State {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.machine.state()
}

// emit takes note of what an event makes of the member's state and reports it to the user.
// Changes of state are reported in the order in which they are made. No lock of h may
// be held.
func (h *Hooks) emit(e Event) {
	h.events.Lock()
	defer h.events.Unlock()
	h.mu.Lock()
	e.From, e.State = h.machine.take(e.Kind, e.Leader)
	e.Group = h.settings.group
	client, s := h.client, h.settings
	h.mu.Unlock()
	e.Time = time.Now()
	logger := h.cfg.Logger
	if client != nil {
		id, generation := client.GroupMetadata()
		if e.Member == "" {
			e.Member = id
		}
		if e.Generation == 0 && generation > 0 {
			e.Generation = generation
		}
		logger = s.named(logger, e.Kind)
	}
	asksForID := client != nil && s.instance == "" && len(h.cfg.Protocols) > 0 // which KIP-848 members have none of
	report(h.ctx, logger, e.level(asksForID), "group member", h.cfg.OnEvent, e)
}

// attachPatience is how long after the first balance a client may still be attached
// before a warning says that it was not. Most often that is done before the balance.
const attachPatience = 3 * time.Second

var errUnattached = errors.New("Hooks.Attach was not called, so Lead does not run and this member cannot trigger rebalances: call it as soon as kgo.NewClient returns")

// expectAttachLocked: SyncGroup was answered. It is no error to be without Attach then: the
// plans are made all the same, and to fail here would cost the member its partitions. The
// lock is held.
func (h *Hooks) expectAttachLocked() {
	if h.client == nil && h.attachReminder == nil && h.ctx.Err() == nil {
		h.attachReminder = time.AfterFunc(attachPatience, h.remindOfAttach)
	}
}

func (h *Hooks) remindOfAttach() {
	h.mu.Lock()
	missed := h.client == nil && h.ctx.Err() == nil && h.machine.phase != StateClosed
	h.mu.Unlock()
	if missed {
		h.emit(Event{Kind: EventUnattached, Err: errUnattached})
	}
}
