package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// A Member is a member.Member that runs on a host, with its recorded events.
type Member struct {
	*member.Member
	recorder
	closed chan error // receives the result of Run
	end    context.CancelFunc
	host   *Host
	warmUp time.Duration

	returned chan struct{} // closed when err is set
	err      error
}

// Wait waits until Run returns, and returns its error.
func (m *Member) Wait() error {
	<-m.returned
	return m.err
}

// Stop shuts down a member with HandOver, as a signal does. It fails the scenario if that takes longer than the
// default StopTimeout.
func (m *Member) Stop(context.Context) error {
	began := time.Now()
	m.end()
	err := <-m.closed
	if took := time.Since(began); took > 25*time.Second+m.warmUp {
		m.host.c.t.Errorf("%s took %s to stop (%v), want at most 25 s plus WarmUp", m.host.Name, took, err)
	}
	return err
}

// An Election is a candidate that runs on a host, with its recorded events.
type Election struct {
	*member.Election
	recorder
}

// A Hooked is a kgo client with member.Hooks, with their recorded events.
type Hooked struct {
	*member.Hooks
	Client *kgo.Client
	recorder
}

// Join starts a member on the host. The defaults are the group "g", the topic "t" and a handler that returns
// immediately. The scenario closes the member.
func (h *Host) Join(cfg member.Config, handler member.Handler) *Member {
	h.c.t.Helper()
	return h.JoinAs(Batch, cfg, handler)
}

// JoinAs is [Host.Join] with a handler of the given style.
func (h *Host) JoinAs(style Style, cfg member.Config, handler member.Handler) *Member {
	h.c.t.Helper()
	if handler == nil {
		handler = func(context.Context, []*kgo.Record) error { return nil }
	}
	cfg.Group = cmp.Or(cfg.Group, "g")
	handler = h.styled(style, cfg.Group, handler)
	return h.start(cfg, func(ctx context.Context, m *member.Member) error {
		if cfg.HandOver {
			return m.RunUntil(ctx, handler)
		}
		return m.Run(ctx, handler)
	})
}

// start creates a member, and calls run with a context that Stop cancels.
func (h *Host) start(cfg member.Config, run func(context.Context, *member.Member) error) *Member {
	h.c.t.Helper()
	if cfg.Topics == nil {
		cfg.Topics = []string{"t"}
	}
	cfg.Client = slices.Concat(h.Opts(), cfg.Client)
	if h.c.calls.joins() {
		cfg.Monitors = append(cfg.Monitors, h.c.calls.monitor(h.Name))
	}
	h.c.scrambleConfig(&cfg)
	m := &Member{closed: make(chan error, 1), host: h, warmUp: cfg.WarmUp, returned: make(chan struct{})}
	m.on(h, &cfg.OnEvent)
	cfg.Logger = cmp.Or(cfg.Logger, silent)
	if cfg.GroupProtocol == member.ClassicProtocol {
		cfg.Lead = h.leads(cfg.Lead)
	}
	var err error
	if m.Member, err = member.New(cfg); err != nil {
		h.c.t.Fatalf("%s: %v", h.Name, err)
	}
	if !cfg.Announce && !h.c.staysClassic {
		m.SetAnnounce(false)
	}
	var until context.Context
	until, m.end = context.WithCancel(context.Background())
	go func() {
		m.err = run(until, m.Member)
		close(m.returned)
		m.closed <- m.err
	}()
	h.c.t.Cleanup(func() { h.closed(m.Close) })
	return m
}

// silent is the default logger, because the recorders have the events.
var silent = slog.New(slog.DiscardHandler)

// Elect starts a candidate on the host. The scenario closes it.
func (h *Host) Elect(name string, cfg member.ElectionConfig) *Election {
	h.c.t.Helper()
	cfg.Client = slices.Concat(h.Opts(), cfg.Client)
	cfg.Lead = h.leads(cfg.Lead)
	e := &Election{}
	e.on(h, &cfg.OnEvent)
	cfg.Logger = cmp.Or(cfg.Logger, silent)
	var err error
	if e.Election, err = member.Elect(name, cfg); err != nil {
		h.c.t.Fatalf("%s: %v", h.Name, err)
	}
	h.c.t.Cleanup(func() { h.closed(e.Close) })
	return e
}

// Hook starts a client with hooks on the host, in the group "g" and with the topic "t" unless opts override them.
// The client does not poll. The scenario closes it.
func (h *Host) Hook(cfg member.HooksConfig, opts ...kgo.Opt) *Hooked {
	h.c.t.Helper()
	if cfg.Protocols == nil {
		cfg.Protocols = []member.Protocol{{Assignor: assign.CooperativeSticky()}}
	}
	cfg.Lead = h.leads(cfg.Lead)
	h.c.scrambleHooks(&cfg)
	k := &Hooked{}
	k.on(h, &cfg.OnEvent)
	cfg.Logger = cmp.Or(cfg.Logger, silent)
	var err error
	if k.Hooks, err = member.NewHooks(cfg); err != nil {
		h.c.t.Fatalf("%s: %v", h.Name, err)
	}
	if !cfg.Announce && !h.c.staysClassic {
		k.SetAnnounce(false)
	}
	k.Client = h.Client(slices.Concat([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")}, opts, k.Opts())...)
	if err := k.Attach(k.Client); err != nil {
		h.c.t.Fatalf("%s: %v", h.Name, err)
	}
	h.c.t.Cleanup(func() {
		defer h.useClock()()
		k.Close()
		k.Client.Close()
	})
	return k
}

func (h *Host) closed(shut func(context.Context) error) {
	defer h.useClock()()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := shut(ctx); err != nil {
		h.c.t.Logf("closing %s returned %v", h.Name, err)
	}
}

// leads wraps a Lead function, which may be nil, with the checks of terms.
func (h *Host) leads(lead func(context.Context, member.Term) error) func(context.Context, member.Term) error {
	return func(ctx context.Context, term member.Term) error {
		if h.killed() {
			return member.ErrTermDone
		}
		alive, _ := h.whileAlive(ctx) // canceled with the term, which may outlast this call
		h.c.terms.begin(alive, "group "+term.Group, h.Name)
		h.c.tokens.check(h.Name, term.FencingToken())
		if lead != nil {
			return lead(ctx, term)
		}
		<-ctx.Done()
		return nil
	}
}

// errDeferred makes a scenario's handler return nil to the member, although its records do not count as handled yet.
var errDeferred = errors.New("the records are deferred")

// errSwallowed makes a scenario's handler return nil to the member, although it has not handled its records.
var errSwallowed = errors.New("the cancellation is swallowed")

// handles wraps a handler with the checks of ownership, commits and key order.
func (h *Host) handles(group string, handler member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		if h.killed() {
			<-ctx.Done()
			return ctx.Err()
		}
		ctx, cancel := h.whileAlive(ctx)
		defer cancel()
		h.c.handling.begin(ctx, partitionName(group, records[0].Topic, records[0].Partition), h.Name)
		end := h.c.keys.begin(h.Name, group, records[0])
		err := handler(ctx, records)
		if errors.Is(err, errDeferred) {
			end(true) // the key's next call may begin
			return nil
		}
		if err == nil {
			h.c.ledger.handled(group, records)
		}
		end(err == nil)
		if errors.Is(err, errSwallowed) {
			return nil
		}
		return err
	}
}

func partitionName(group, topic string, partition int32) string {
	return fmt.Sprintf("%s-%d of group %s", topic, partition, group)
}

// A recorder keeps the events of one member, and logs them.
type recorder struct {
	mu     sync.Mutex
	events []member.Event
	states stateCheck
}

// on wraps onEvent so that it records each event first.
func (r *recorder) on(h *Host, onEvent *func(member.Event)) {
	then := *onEvent
	*onEvent = func(e member.Event) {
		if h.c.scrambles {
			defer h.c.scramble(e)
			e = cloneEvent(e)
		}
		r.mu.Lock()
		r.events = append(r.events, e)
		dropped := r.states.observe(e)
		r.mu.Unlock()
		h.c.t.Logf("%s: %s", h.Name, describe(e))
		if dropped != nil {
			h.c.t.Errorf("%s: %v", h.Name, dropped)
		}
		if then != nil {
			then(e)
		}
	}
}

// Events returns the recorded events of the given kinds, or all events if no kind is given.
func (r *recorder) Events(kinds ...member.EventKind) []member.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	var events []member.Event
	for _, e := range r.events {
		if len(kinds) == 0 || slices.Contains(kinds, e.Kind) {
			events = append(events, e)
		}
	}
	return events
}

func describe(e member.Event) string {
	line := []string{string(e.Kind)}
	if e.Generation != 0 {
		line = append(line, fmt.Sprint("generation ", e.Generation))
	}
	if e.Assigned != nil {
		line = append(line, fmt.Sprint(e.Assigned))
	}
	if e.Reason != "" {
		line = append(line, e.Reason)
	}
	if e.Err != nil {
		line = append(line, e.Err.Error())
	}
	return strings.Join(line, ", ")
}
