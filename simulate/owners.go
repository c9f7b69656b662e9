package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member"
)

// Stateful scripts the partition handlers of a member. A nil function succeeds at once, and Start then
// returns member.Committed.
type Stateful struct {
	Open   func(context.Context, member.Partition) error
	Start  func(context.Context, member.Partition) (offset int64, err error)
	Handle member.Handler
	Close  func(ctx context.Context, cause error) error
	Style  Style // of Handle
}

// JoinPartitions is Join for [member.Member.RunPartitions].
func (h *Host) JoinPartitions(cfg member.Config, script Stateful) *Member {
	h.c.t.Helper()
	cfg.Group = cmp.Or(cfg.Group, "g")
	open := h.opens(cfg.Group, script)
	return h.start(cfg, func(ctx context.Context, m *member.Member) error { return m.RunPartitions(ctx, open) })
}

// opens returns an open function whose handlers run the script, with the checks of their lifecycle.
func (h *Host) opens(group string, script Stateful) func(context.Context, member.Partition) (member.PartitionHandler, error) {
	if script.Handle == nil {
		script.Handle = Work(0)
	}
	if script.Style == Each { // the Handle method wraps it
		script.Style = WrappedEach
	}
	script.Handle = h.styled(script.Style, group, script.Handle)
	return func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
		if script.Open != nil {
			if err := script.Open(ctx, p); err != nil {
				return nil, err
			}
		}
		return h.c.owners.add(&checkedHandler{
			HandlerLife: HandlerLife{Host: h.Name, Partition: p},
			host:        h, script: script, resource: partitionName(group, p.Topic, p.Number),
		}), nil
	}
}

// A HandlerLife is the history of one partition handler. Times are zero until the step has succeeded.
type HandlerLife struct {
	Host      string
	Partition member.Partition

	Opened, Started, Closed time.Time
	Token                   int64 // of the last Start
	Cause                   error // of Close
	Canceled                bool  // Close got a canceled context
}

// An ownerLedger checks the lifecycle and the fencing tokens of partition handlers. Cluster.handling checks that
// their ownership periods overlap neither each other nor the handler calls of other members.
type ownerLedger struct {
	t *T

	// allowed reports whether a host's token may be lower than that of another host. If nil, none may.
	allowed func(on, who, other string) bool

	mu       sync.Mutex
	handlers []*checkedHandler
	highest  map[string]HandlerLife     // by resource, the Start with the highest token
	running  map[string]*checkedHandler // by host and resource, from Start until Close has returned
	stored   map[string]*storedToken    // by resource
	excused  int                        // number of allowed tokens that did not increase
}

// newOwnerLedger fails the scenario if a handler is still open after all members are closed.
func newOwnerLedger(t *T) *ownerLedger {
	l := &ownerLedger{
		t:       t,
		highest: map[string]HandlerLife{},
		running: map[string]*checkedHandler{},
		stored:  map[string]*storedToken{},
	}
	t.Cleanup(func() {
		for range 60 { // a handler may outlast its member
			if len(l.unclosed()) == 0 {
				return
			}
			time.Sleep(time.Minute)
		}
		t.Errorf("the handlers %+v were never closed, want one Close each", l.unclosed())
	})
	return l
}

func (l *ownerLedger) add(k *checkedHandler) *checkedHandler {
	l.mu.Lock()
	defer l.mu.Unlock()
	k.ledger = l
	k.Opened = time.Now()
	l.handlers = append(l.handlers, k)
	l.t.Logf("%s has opened %s", k.Host, k.Partition)
	return k
}

// committed records the token in the metadata of a commit.
func (l *ownerLedger) committed(resource, host, metadata string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	overlaps := func(other string) bool { return l.allows(resource, host, other) }
	l.storedOf(resource).commit(host, memberbytes.OffsetMetadata(metadata).Owner(), overlaps)
}

// storedOf returns the entry of a resource; l.mu is held.
func (l *ownerLedger) storedOf(resource string) *storedToken {
	if l.stored[resource] == nil {
		l.stored[resource] = &storedToken{byHost: map[string]int64{}}
	}
	return l.stored[resource]
}

// allows reports whether a host's token may be lower than that of another host.
func (l *ownerLedger) allows(resource, host, other string) bool {
	return l.allowed != nil && host != other && l.allowed(resource, host, other)
}

// find returns the handlers that match, in the order in which they were opened.
func (l *ownerLedger) find(match func(HandlerLife) bool) (found []HandlerLife) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.handlers {
		if match(k.HandlerLife) {
			found = append(found, k.HandlerLife)
		}
	}
	return found
}

// of returns the handlers of a host.
func (l *ownerLedger) of(host string) []HandlerLife {
	return l.find(func(h HandlerLife) bool { return h.Host == host })
}

func (l *ownerLedger) unclosed() []HandlerLife {
	return l.find(func(h HandlerLife) bool { return h.Closed.IsZero() })
}

// A checkedHandler runs a script, and reports to the ledger, whose lock guards its mutable fields.
type checkedHandler struct {
	HandlerLife
	ledger   *ownerLedger
	host     *Host
	script   Stateful
	resource string

	calling string          // the method that is running, or ""
	owning  context.Context // of the last Start
	stale   int64           // the token that Start last returned in member.StaleToken
}

// enter checks that a method may be called now, and calls check with the ledger's lock held.
func (k *checkedHandler) enter(method string, check func() (problem string)) (leave func()) {
	l := k.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	var problem string
	switch {
	case k.calling != "":
		problem = "during " + k.calling + ", want one call at a time"
	case !k.Closed.IsZero():
		problem = "after Close, want no further call"
	default:
		problem = check()
	}
	k.calling = method
	if problem != "" {
		l.t.Errorf("%s calls %s for %s %s", k.Host, method, k.resource, problem)
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		k.calling = ""
	}
}

// Start implements member.PartitionHandler.
func (k *checkedHandler) Start(ctx context.Context, fence member.FencingToken) (offset int64, err error) {
	l := k.ledger
	var rejection error
	defer k.enter("Start", func() string {
		l.t.Logf("%s starts %s with the token %d", k.Host, k.Partition, fence.Number)
		other, highest := l.running[k.Host+k.resource], l.highest[k.resource]
		k.Token = fence.Number
		k.owning = ctx
		l.running[k.Host+k.resource] = k
		switch {
		case !k.Started.IsZero():
			return "again after it succeeded, want once"
		case other != nil && other != k:
			return "before its previous handler is closed, want Close first"
		case k.host.killed(): // a real process would not get here
		case k.Token > highest.Token:
			l.highest[k.resource] = k.HandlerLife
		case k.Token <= k.stale:
			return fmt.Sprintf("with the token %d after StaleToken(%d), want a higher one", k.Token, k.stale)
		case l.allows(k.resource, k.Host, highest.Host):
			l.excused++
		case l.storedOf(k.resource).excuses(k.Token, highest.Token): // only the application's store has the highest
			l.excused++
			k.stale = highest.Token
			rejection = member.StaleToken(highest.Token)
		default:
			return fmt.Sprintf("with the token %d, want one above the %d of %s", k.Token, highest.Token, highest.Host)
		}
		return ""
	})()
	if rejection != nil {
		return 0, rejection
	}
	alive, _ := k.host.whileAlive(ctx) // canceled with the ownership, which outlasts this call
	if !k.host.killed() {
		k.host.c.handling.begin(alive, k.resource, k.Host)
	}
	offset = member.Committed
	if k.script.Start != nil {
		offset, err = k.script.Start(alive, k.Partition)
	}
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		k.Started = time.Now()
	}
	return offset, err
}

// Handle implements member.PartitionHandler.
func (k *checkedHandler) Handle(ctx context.Context, records []*kgo.Record) error {
	defer k.enter("Handle", func() string {
		if r := records[0]; k.Started.IsZero() || r.Topic != k.Partition.Topic || r.Partition != k.Partition.Number {
			return fmt.Sprintf("with records of %s-%d after a Start at %v, want its own records after a successful Start", r.Topic, r.Partition, k.Started)
		}
		return ""
	})()
	return k.script.Handle(ctx, records)
}

// Close implements member.PartitionHandler.
func (k *checkedHandler) Close(ctx context.Context, cause error) (err error) {
	l := k.ledger
	defer k.enter("Close", func() string {
		l.t.Logf("%s closes %s: %v", k.Host, k.Partition, cause)
		k.Closed = time.Now()
		k.Cause = cause
		k.Canceled = ctx.Err() != nil
		switch lost := errors.Is(cause, member.ErrLost); {
		case k.Started.IsZero() != errors.Is(cause, member.ErrNotStarted):
			return fmt.Sprintf("with the cause %q after a Start at %v, want ErrNotStarted if and only if it never started", cause, k.Started)
		case k.Started.IsZero():
		case !lost && !errors.Is(cause, member.ErrRevoked):
			return fmt.Sprintf("with the cause %q, want ErrRevoked or ErrLost", cause)
		case lost && !k.Canceled:
			return "with ErrLost and a live context, want it canceled"
		case !k.Canceled && k.owning.Err() != nil:
			return "with a live context after that of Start was canceled, want both canceled"
		}
		return ""
	})()
	if k.script.Close != nil {
		err = k.script.Close(ctx, cause)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running[k.Host+k.resource] == k {
		delete(l.running, k.Host+k.resource)
	}
	return err
}
