package events

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// Config configures an Emitter.
type Config struct {
	Name  string // the prefix of log messages, such as "election"
	Group string // empty if it is unknown until Attach

	// ConsumerProtocol is true for a member that joins with KIP-848.
	ConsumerProtocol bool

	Logger  *slog.Logger
	OnEvent func(Event) // may be nil

	Panicked safecall.PanicFunc
	// ErrAttrs returns the log attributes of an error.
	ErrAttrs func(error) []slog.Attr
}

// An Emitter delivers events in order, and tracks the state that they lead to.
type Emitter struct {
	cfg        Config
	faults     faults.Board
	delivering xsync.Mutex // held while OnEvent runs; taken before mu
	closeOnce  sync.Once
	panics     int    // consecutive panics of OnEvent; guarded by delivering
	closing    *Event // the Closed event, while it waits for a term to finish; guarded by delivering

	mu       sync.Mutex
	machine  machine
	settings kgox.Settings
	identity func() (string, int32) // nil before Attach
}

// New returns an emitter in StateJoining.
func New(cfg Config) *Emitter {
	em := &Emitter{cfg: cfg, machine: machine{phase: StateJoining, serverSide: cfg.ConsumerProtocol}, settings: kgox.Settings{Group: cfg.Group}}
	em.faults.Log = func(message string, err error) { em.Warn(message, slog.Any("err", err)) }
	return em
}

// Faults returns the board for lasting failures, which logs to the emitter's logger.
func (em *Emitter) Faults() *faults.Board { return &em.faults }

// Attach makes later events name the client. identity returns its current member ID and generation.
func (em *Emitter) Attach(s kgox.Settings, identity func() (member string, generation int32)) {
	em.mu.Lock()
	defer em.mu.Unlock()
	em.settings, em.identity = s, identity
}

// Emit applies e to the state, logs it and calls OnEvent. The caller must not hold a lock that OnEvent may need.
func (em *Emitter) Emit(e Event) {
	em.delivering.Lock()
	defer em.delivering.Unlock()
	em.deliver(e)
	em.deliverClosed()
}

func (em *Emitter) deliver(e Event) {
	em.mu.Lock()
	e.From, e.State = em.machine.apply(e.Kind, e.Leader)
	s, identity := em.settings, em.identity
	em.mu.Unlock()

	e.Time = time.Now()
	e.Group = cmp.Or(s.Group, e.Group)
	logger := em.cfg.Logger
	if identity != nil {
		id, generation := identity()
		e.Member, e.Generation = cmp.Or(e.Member, id), cmp.Or(e.Generation, max(generation, 0))
		logger = withClient(logger, s, e.Kind)
	}
	ctx := context.Background()
	if e.isAlwaysLogged() {
		ctx = context.WithValue(ctx, unlimitedKey{}, true)
	}
	if level := e.level(identity != nil && s.Instance == "" && !em.cfg.ConsumerProtocol); logger.Enabled(ctx, level) {
		logger.LogAttrs(ctx, level, em.cfg.Name+" "+string(e.Kind), e.attrs(em.cfg.ErrAttrs)...)
	}
	if em.cfg.OnEvent == nil {
		return
	}
	err := em.callOnEvent(e)
	em.noteOnEvent(err)
	if err != nil {
		logger.LogAttrs(ctx, slog.LevelError, em.cfg.Name, em.cfg.ErrAttrs(err)...)
	}
}

func (em *Emitter) callOnEvent(e Event) (err error) {
	defer em.faults.Enter(faults.OnEvent).Exit()
	defer func() { // the goroutine is often kgo's, where a panic would end the process
		if p := recover(); p != nil {
			err = em.cfg.Panicked("OnEvent", p)
		}
	}()
	em.cfg.OnEvent(e)
	return nil
}

// noteOnEvent records the result of a call. A stable group has no events, so consecutive panics do not expire
// until a call has returned.
func (em *Emitter) noteOnEvent(err error) {
	if err == nil {
		if em.panics > 1 {
			em.faults.Retrying(faults.OnEvent, 0)
		}
		em.panics = 0
		return
	}
	em.panics++
	if em.panics > 1 {
		em.faults.Set(faults.OnEvent, err)
	} else {
		em.faults.Recur(faults.OnEvent, err)
	}
}

// Warn logs a warning that has no event. It adds the group, unless attrs has it.
func (em *Emitter) Warn(message string, attrs ...slog.Attr) {
	em.mu.Lock()
	group := slog.String("group", em.settings.Group)
	em.mu.Unlock()
	// Before Attach, only the caller can know the group.
	if !slices.ContainsFunc(attrs, func(a slog.Attr) bool { return a.Key == group.Key }) {
		attrs = append([]slog.Attr{group}, attrs...)
	}
	em.cfg.Logger.LogAttrs(context.Background(), slog.LevelWarn, message, attrs...)
}

// Close emits the Closed event, once. During a term, the event follows LeadReturned. Close does not wait for
// that, because Lead itself may be closing the client.
func (em *Emitter) Close(cause error) {
	em.closeOnce.Do(func() {
		em.delivering.Lock()
		defer em.delivering.Unlock()
		reportOmitted(em.cfg.Logger)
		em.closing = &Event{Kind: Closed, Err: cause}
		em.deliverClosed()

		// Only the event waits: a leader must not become a follower when its Lead returns.
		em.mu.Lock()
		defer em.mu.Unlock()
		em.machine.apply(Closed, false)
	})
}

// deliverClosed delivers the Closed event if it is due.
func (em *Emitter) deliverClosed() {
	if em.closing == nil || em.snapshot().term != "" {
		return
	}
	closed := *em.closing
	em.closing = nil
	em.deliver(closed)
}

// HasCallback reports whether OnEvent is set.
func (em *Emitter) HasCallback() bool { return em.cfg.OnEvent != nil }

// Enabled reports whether OnEvent or the logger receives informational events.
func (em *Emitter) Enabled() bool {
	return em.HasCallback() || em.cfg.Logger.Enabled(context.Background(), slog.LevelInfo)
}

// State returns the current state.
func (em *Emitter) State() State { return em.snapshot().state() }

// Phase returns the state of the membership alone, which State hides during a term.
func (em *Emitter) Phase() State { return em.snapshot().phase }

// Rebalancing reports whether the member is between JoinGroup and the SyncGroup response.
func (em *Emitter) Rebalancing() bool {
	phase := em.Phase()
	return phase == StateJoining || phase == StateSyncing
}

// ReportedLeaderless reports whether the events so far say that the group has no leader.
func (em *Emitter) ReportedLeaderless() bool { return em.snapshot().serverSide }

// SetServerSide records who computed the assignment that the next Assigned event reports.
func (em *Emitter) SetServerSide(serverSide bool) {
	em.mu.Lock()
	defer em.mu.Unlock()
	em.machine.serverSide = serverSide
}

func (em *Emitter) snapshot() machine {
	em.mu.Lock()
	defer em.mu.Unlock()
	return em.machine
}
