package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/sideclient"
)

// A Member is a consumer group member with at-least-once delivery: it commits
// offsets only after the handler has processed the records. The package
// documentation lists its guarantees.
//
// All methods are safe for concurrent use. The handler, Lead, OnEvent and
// OnFailure must not call Close or Leave, which wait for them.
type Member struct {
	cfg          Config
	drainTimeout time.Duration
	stopTimeout  time.Duration
	settings     settings
	client       *kgo.Client
	endRequests  context.CancelFunc // ends whatever the client waits for, for good
	hooks        *Hooks

	workers       sync.Map // the goroutines that call handlers: goroutine.ID → *lane
	topics        knownTopics
	startOffset   kgo.Offset // kgo.ConsumeStartOffset
	adjustOffsets offsetsFn  // kgo.AdjustFetchOffsetsFn of the user; nil if there is none
	keepsMarkers  bool       // the user has kgo.KeepControlRecords

	session      session
	marks        marks
	answered     answered               // KIP-848 only
	speaksKIP848 atomic.Bool            // what the client last joined with
	lostAs       atomic.Pointer[string] // ConsumerProtocol only: the member id of a loss that EventLost is still to report; see lost
	rejoins      atomic.Bool            // a round of the classic protocol goes on, in a member of ConsumerProtocol

	waiting           atomic.Pointer[error] // what keeps it from joining
	refusedConnection atomic.Pointer[error] // why the last connection was not made; nil when it was
	managed           atomic.Pointer[error] // why kgo last gave up its membership, or was given none

	handing  handingOver
	fetching fetching
	polls    pollGate
	buffer   *buffer
	sizes    fetchSizer

	responses fetchResponses
	limits    progressLimits

	committing requestLock               // held while a commit is under way
	lastStray  atomic.Pointer[time.Time] // when a commit last got no answer

	traitsMu sync.Mutex // held while traits are changed; taken before mu
	traits   Traits     // as the user set them

	mu            sync.Mutex // taken before a partition's
	partitions    map[topicPartition]*partition
	lingering     map[topicPartition]*worker // workers of partitions that were given up, whose handler has not returned
	refused       map[topicPartition]bool    // see release
	suspended     map[topicPartition]bool    // by Pause; outlasts a round that gives the partition back
	resubscribing map[string]bool
	formerRetries []string           // topics, see consumeFormerRetries
	cancelCommit  context.CancelFunc // of the last commit
	run           *run               // under way
	stop          *stop
	askedToStop   time.Time // when the member was last asked to stop
	closed        bool
	giveUp        bool  // by Leave
	fatal         error // why Run cannot go on

	writer      *sideclient.Writer // of dead-letter and retry records
	retryTopics retryTopicStatus

	background sync.WaitGroup // see inBackground
	life       context.Context
	quit       context.CancelFunc // ends life
	ready      chan struct{}      // closed when New is done
	leaveOnce  sync.Once
	closeOnce  sync.Once
	finished   chan struct{}
}

// New creates a member and its kgo client, which starts joining the group
// immediately. Call Run or RunUntil to consume. Close the member even if it
// never ran. If cfg is invalid, the error lists all problems.
func New(cfg Config) (*Member, error) {
	problems := cfg.check()
	cfg = cfg.withDefaults()
	m := &Member{
		cfg: cfg, traits: cfg.Traits, ready: make(chan struct{}), finished: make(chan struct{}),
		partitions: make(map[topicPartition]*partition), lingering: make(map[topicPartition]*worker),
		refused: make(map[topicPartition]bool), suspended: make(map[topicPartition]bool), resubscribing: make(map[string]bool), stop: newStop(), stopTimeout: cfg.stopTimeout(),
	}
	m.session.m, m.session.changed, m.session.hosted = m, make(chan struct{}, 1), make(chan struct{}, 1)
	m.handing.over = make(chan struct{}, 1)
	m.buffer = newBuffer(cfg.BufferBytes)

	opts := slices.Concat([]kgo.Opt{kgo.FetchMaxWait(fetchMaxWait)}, m.sizes.options(cfg.BufferBytes, cfg.Client), cfg.Client)
	if timeout := cfg.rebalanceTimeout(); timeout > 0 {
		opts = slices.Insert(opts, 0, kgo.Opt(kgo.RebalanceTimeout(timeout)))
	}
	if cfg.GroupProtocol == ClassicProtocol {
		hooksConfig := cfg.HooksConfig
		hooksConfig.Protocols = make([]Protocol, len(cfg.Protocols))
		for i, p := range cfg.Protocols {
			if hooksConfig.Protocols[i] = p; p.Assignor != nil {
				hooksConfig.Protocols[i].Assignor = refusing{p.Assignor}
			}
		}
		hooks, err := NewHooks(hooksConfig)
		if problems = errors.Join(problems, err); problems != nil {
			return nil, problems
		}
		m.hooks = hooks
		hooks.owner.attached, hooks.owner.drains = m.ready, true
		hooks.owner.expelled = func(why error) { m.session.lost(why) }
		hooks.owner.planned = m.planned
		hooks.owner.numbered, hooks.owner.termBegan, hooks.owner.synced = m.noteTerm, m.markTerm, m.checkReturn
		hooks.owner.retryDelay = m.cfg.retryDelay
		hooks.settings.group = cfg.Group // the client may join before it is attached
		opts = append(opts, hooks.Opts()...)
	} else {
		if problems != nil {
			return nil, problems
		}
		m.hooks = newObserver(cfg.HooksConfig)
		opts = append(opts, kgo.ServerSideBalancer(), kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.WithHooks(&m.hooks.coordinator))
	}
	callback := func(f func(context.Context, *kgo.Client, map[string][]int32)) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
			if <-m.ready; m.client != nil {
				f(ctx, client, partitions)
			}
		}
	}
	m.adjustOffsets, m.keepsMarkers = offsetOptions(cfg.Client)
	opts = append(opts,
		kgo.KeepControlRecords(), // without them nobody knows that a transaction has no record left
		kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if <-m.ready; m.client == nil {
				return offsets, nil
			}
			return m.trackStart(ctx, offsets, m.begin)
		}),
		kgo.ConsumerGroup(cfg.Group),
		kgo.ConsumeTopics(cfg.Topics...),
		kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(callback(m.assigned)),
		kgo.OnPartitionsRevoked(callback(m.revoked)),
		kgo.OnPartitionsLost(callback(m.lost)),
		kgo.WithHooks(&ownRequests{m: m}, memberHook{m}, &m.responses),
	)
	opts, m.endRequests = withContext(opts)
	opts = withDialer(opts, m.hooks.coordinator.forMember(func() bool {
		in, _, _ := m.session.state()
		return in
	}))
	if err := kgo.ValidateOpts(opts...); err != nil {
		return nil, fmt.Errorf("cannot create the client for group %q: %w", cfg.Group, err)
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("cannot create the client for group %q: %w", cfg.Group, err)
	}
	err = m.attach(client)
	close(m.ready)
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("cannot use the client for group %q: %w", cfg.Group, err)
	}
	return m, nil
}

// attach takes the client into use.
func (m *Member) attach(client *kgo.Client) error {
	m.settings = settings{
		group:     m.cfg.Group,
		session:   optValue[time.Duration](client, kgo.SessionTimeout),
		rebalance: optValue[time.Duration](client, kgo.RebalanceTimeout),
		interval:  optValue[time.Duration](client, kgo.HeartbeatInterval),
		instance:  optValue[string](client, kgo.InstanceID),
		clientID:  optValue[string](client, kgo.ClientID),
	}
	m.session.settings = m.settings
	var err error
	if m.drainTimeout, err = m.cfg.drainTimeout(m.settings.rebalance); err != nil {
		return err
	}
	if m.cfg.GroupProtocol == ClassicProtocol {
		if err := m.hooks.Attach(client); err != nil {
			return err
		}
	} else {
		m.hooks.observe(client, m.settings)
	}
	m.client = client
	m.sizes.attach(client)
	m.responses.maxBytes.Store(m.sizes.initial.total)
	m.limits = progressLimits{stallTimeout: m.cfg.StallTimeout, fetchWait: optValue[time.Duration](client, kgo.FetchMaxWait)}
	m.startOffset = optValue[kgo.Offset](client, kgo.ConsumeStartOffset)
	m.life, m.quit = context.WithCancel(context.Background())
	m.inBackground(func(ctx context.Context) { m.session.keep(ctx, m.heartbeat) })
	m.inBackground(m.reportObstacles)
	m.startWriter()
	if m.beginsAtEnd() {
		m.inBackground(func(ctx context.Context) { m.topics.know(ctx, m) })
	}
	if m.cfg.DeadLetterTopic != "" && !optValue[bool](client, kgo.AllowAutoTopicCreation) {
		m.inBackground(m.checkDeadLetterTopic)
	}
	if len(m.cfg.RetryDelays) > 0 {
		m.retryTopics.check = make(chan struct{}, 1)
		m.inBackground(m.keepRetryTopics)
	}
	if m.cfg.GroupProtocol == ConsumerProtocol {
		m.inBackground(m.session.followSession)
	}
	return nil
}

// inBackground runs f on a goroutine until the member is closed, which waits for it. If the member
// is closing already f does not run.
func (m *Member) inBackground(f func(ctx context.Context)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.background.Go(func() { f(m.life) })
	}
}

// Client returns the member's kgo client, for producing and for your own
// requests. Do not use it to poll, commit, pause or change subscriptions.
// [Member.Close] closes the client; if anything else closes it, Run returns
// kgo.ErrClientClosed. Do not use it to join another group: kgo sends all
// JoinGroup requests to a broker over one connection, so they block each other.
//
// A handler can produce without waiting for the result: its input is committed
// only after the brokers acknowledge its output. A write that fails after the
// handler returned counts as a handler failure. If it fails earlier, kgo
// reports the error to the handler, through ProduceSync or the Produce promise,
// and the handler's return value decides. After nil, the input is committed and
// EventProduceFailed is emitted.
//
// Commits wait for records produced on the handler's goroutine, or on any
// goroutine with the handler's context or one derived from it. They do not wait
// for other records, which Close flushes.
func (m *Member) Client() *kgo.Client { return m.client }

// Leading reports whether this member is the group leader; see [Hooks.Leading].
// With KIP-848 it is always false.
func (m *Member) Leading() bool { return m.hooks.Leading() }

// State returns the member's current state in its group.
func (m *Member) State() State { return m.hooks.State() }

// SetTraits replaces this member's traits; see [Hooks.SetTraits]. It returns an
// error with KIP-848, which has no leader. During a handover (Config.HandOver),
// the member keeps draining regardless of the new traits.
func (m *Member) SetTraits(traits Traits) error {
	if m.cfg.GroupProtocol == ConsumerProtocol {
		return errors.New("traits have no effect with KIP-848, which has no group leader: use ClassicProtocol")
	}
	if _, err := traits.encode(); err != nil {
		return err
	}
	m.traitsMu.Lock()
	traits.Draining = traits.Draining || m.handing.asked.Load() // or it would get everything back
	m.traits = traits
	m.traitsMu.Unlock()
	return m.sendRefused(true)
}

// Replan triggers a rebalance that recomputes the assignment; see
// [Hooks.Replan]. With KIP-848 it does nothing.
func (m *Member) Replan(reason string) {
	if m.cfg.GroupProtocol == ClassicProtocol {
		m.hooks.Replan(reason)
	}
}

// SetAnnounce changes HooksConfig.Announce; see [Hooks.SetAnnounce]. With
// KIP-848 it does nothing.
func (m *Member) SetAnnounce(on bool) {
	if m.cfg.GroupProtocol == ClassicProtocol {
		m.hooks.SetAnnounce(on)
	}
}

// emit reports an event to the user. No lock may be held.
func (m *Member) emit(e Event) { m.hooks.emit(e) }

// owned lists the member's partitions.
func (m *Member) owned() []assign.TopicPartitions {
	m.mu.Lock()
	defer m.mu.Unlock()
	owned := make(map[string][]int32)
	for tp := range m.partitions {
		owned[tp.topic] = append(owned[tp.topic], tp.partition)
	}
	return toTopicPartitions(owned)
}

// fenced: another process has the member's instance id. This one stops for good, for to
// join again would be to fight over the place.
func (m *Member) fenced(err error) {
	m.fail(fmt.Errorf("instance %q of group %q: %w: %w", m.settings.instance, m.cfg.Group, ErrFenced, err))
}

// fail has Run return err, also every later one, and takes the member out of the group
// once Lead has returned, or has had its time to.
func (m *Member) fail(err error) {
	m.mu.Lock()
	if m.fatal != nil || m.closed {
		m.mu.Unlock()
		return
	}
	m.fatal = err
	r := m.run
	// Not on the caller's goroutine, which may be kgo's group management.
	m.background.Go(func() {
		<-m.ready
		returned := m.hooks.stepDown(fmt.Errorf("%w: %w", ErrLeft, err))
		if r != nil {
			<-r.over
		}
		if m.client != nil {
			<-returned
			m.leaveOnce.Do(m.leaveGroup)
		}
	})
	m.mu.Unlock()
	m.beginStop()
	if r != nil {
		r.stop(err)
	}
}

// errClientClosed is why Run cannot go on after a Close of the client that is not the
// member's.
var errClientClosed = fmt.Errorf("the member's client was closed; close the member and create a new one: %w", kgo.ErrClientClosed)

// clientClosed: the client was closed. It returns what Run does then.
func (m *Member) clientClosed() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fatal == nil && !m.closed {
		m.fatal = errClientClosed
	}
	return m.fatal
}

// leaveGroup leaves the group. A static member's place is given up only if Leave,
// HandOver or StallLeave said so.
func (m *Member) leaveGroup() {
	ctx, cancel := context.WithTimeout(context.Background(), m.timeLeft(leaveShare, leaveShare-commitShare))
	defer cancel()
	id, _ := m.client.GroupMetadata()
	m.mu.Lock()
	giveUp := m.giveUp
	m.mu.Unlock()
	err := m.client.LeaveGroupContext(ctx)
	if giveUp && m.settings.instance != "" && id != "" { // which kgo keeps
		if m.speaksKIP848.Load() {
			err = m.leaveInstance848(ctx, id)
		} else {
			err = m.leaveInstance(ctx, id)
		}
	}
	if err != nil {
		m.cfg.Logger.Warn("could not leave the group; the member remains until its session expires", "group", m.cfg.Group, "member", id, "instance", m.settings.instance, "err", err)
	}
}

// leaveInstance gives up the place of a static member.
func (m *Member) leaveInstance(ctx context.Context, id string) error {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = m.cfg.Group
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID, member.InstanceID = id, &m.settings.instance
	req.Members = append(req.Members, member)
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	for _, left := range resp.Members {
		if err := kerr.ErrorForCode(left.ErrorCode); err != nil {
			return err
		}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// leaveInstance848 is leaveInstance in KIP-848.
func (m *Member) leaveInstance848(ctx context.Context, id string) error {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = m.cfg.Group, id, -1, &m.settings.instance
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// Close shuts the member down gracefully. It stops Run and Lead, waits for
// both, commits the handled records, leaves the group and closes the client.
// The group then reassigns its partitions immediately. In-flight handlers get
// Config.DrainTimeout to finish. Close takes at most Config.StopTimeout, even
// if brokers hang, unless Lead takes longer to return.
//
// A static member (kgo.InstanceID) stays in the group until its session
// expires, so that a restart moves nothing. It leaves only through
// [Member.Leave], or if it has just revoked partitions that other members are
// waiting for. A leader with [Hold] also reserves the partitions of members
// that it identifies by label.
//
// If ctx is canceled first, Close returns its error and continues in the
// background. The member stays in the group until Lead has returned, so exit
// the process if Lead may hang. Close may be called more than once.
func (m *Member) Close(ctx context.Context) error { return m.close(ctx, false) }

// Leave is like Close, but a static member also leaves the group, so its
// partitions are reassigned immediately unless the leader uses [Hold]. After
// Close, Leave has no effect.
func (m *Member) Leave(ctx context.Context) error { return m.close(ctx, true) }
