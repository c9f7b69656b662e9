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

// A Member consumes topics as a member of a group, at least once: it commits offsets only after the
// handler has processed the records. The package comment says what it promises.
//
// All methods may be called from any goroutine. But the handler, Lead, OnEvent and OnFailure must
// not call Close or Leave, which wait for them.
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

// New creates a member and its client, which joins the group at once. Call Run to consume, and
// Close even if you never called Run. If cfg is invalid the error lists everything that is wrong
// with it.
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
		return nil, fmt.Errorf("the client of group %q cannot be made: %w", cfg.Group, err)
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("the client of group %q cannot be made: %w", cfg.Group, err)
	}
	err = m.attach(client)
	close(m.ready)
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("the client of group %q cannot be used: %w", cfg.Group, err)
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

// Client returns the kgo client, for producing and for requests of your own. Leave polling,
// commits, pausing and subscriptions to the member. Close closes the client. If anything else
// closes it, the member cannot go on, and Run returns kgo.ErrClientClosed. Do not join a group through
// it: kgo sends all JoinGroup requests to a broker over one connection, so they wait for each other.
//
// A handler need not wait for what it produces. Its records are committed once the brokers have
// acknowledged the results. If a result fails after the handler returned, the handler has failed. If
// one fails before, kgo tells the handler, by ProduceSync or the promise of Produce, and what it
// returns counts: after nil its records are committed, with an EventProduceFailed.
//
// A result belongs to the handler if it is produced on the goroutine on which the handler was
// called, or on any goroutine with the handler's context or one derived from it. Commits do not
// wait for what others produce. Close writes everything that is left.
func (m *Member) Client() *kgo.Client { return m.client }

// Leading reports whether this member leads the group now, see Hooks.Leading. On KIP-848 no member
// does.
func (m *Member) Leading() bool { return m.hooks.Leading() }

// State returns where this member stands in its group; see Hooks.State.
func (m *Member) State() State { return m.hooks.State() }

// SetTraits replaces what this member tells the leader about itself, see Hooks.SetTraits. On
// KIP-848 there is no leader, and it returns an error. A member that hands over (Config.HandOver) goes
// on draining.
func (m *Member) SetTraits(traits Traits) error {
	if m.cfg.GroupProtocol == ConsumerProtocol {
		return errors.New("traits have no effect on KIP-848, because the brokers assign partitions and no member leads; use ClassicProtocol")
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

// Replan makes the leader plan anew, see Hooks.Replan. On KIP-848 it does nothing.
func (m *Member) Replan(reason string) {
	if m.cfg.GroupProtocol == ClassicProtocol {
		m.hooks.Replan(reason)
	}
}

// SetAnnounce changes whether this member announces itself when it leads, see Hooks.SetAnnounce. On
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
var errClientClosed = fmt.Errorf("the member's client was closed; close the member and make another one: %w", kgo.ErrClientClosed)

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
		m.cfg.Logger.Warn("the member could not leave the group, which keeps it until its session ends", "group", m.cfg.Group, "member", id, "instance", m.settings.instance, "err", err)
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

// Close ends Run and Lead, waits for both, commits what was handled, leaves the group and closes
// the client. Other members get the partitions at once. Handlers may go on for Config.DrainTimeout.
// All of it takes Config.StopTimeout at most, whatever brokers do, unless Lead takes longer.
//
// A static member (kgo.InstanceID) keeps its place in the group until its session ends, so that a
// restart moves nothing. It leaves the group only if it has just given up partitions that others
// wait for, or by [Member.Leave]. If the leader has a [Hold], it keeps the place of every member
// that it recognises by the label.
//
// If ctx ends first, Close returns its error and goes on in the background. The member stays in the
// group until Lead has returned, so exit the process if Lead may hang. Close may be called
// repeatedly.
func (m *Member) Close(ctx context.Context) error { return m.close(ctx, false) }

// Leave is Close, but a static member also gives up its place, and others get its partitions at
// once, unless the leader has a [Hold]. After Close it has no effect.
func (m *Member) Leave(ctx context.Context) error { return m.close(ctx, true) }
