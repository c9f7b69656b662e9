package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// Steps are the parts of a partition handler that a scenario controls. Each may be nil.
type Steps struct {
	Open, Start, Close func(ctx context.Context) error
	Handle             member.Handler
}

// JoinPartitions is Join with RunPartitions. It checks that the ownership periods of a partition never
// overlap, that its fencing tokens increase, and that each handler is closed exactly once.
func (h *Host) JoinPartitions(cfg member.Config, steps Steps) *Member {
	h.c.t.Helper()
	cfg.Group = cmp.Or(cfg.Group, "g")
	if steps.Handle == nil {
		steps.Handle = func(context.Context, []*kgo.Record) error { return nil }
	}
	steps.Handle = h.handles(cfg.Group, steps.Handle)
	h.c.t.Cleanup(func() { h.c.handlers.wantClosed(h) }) // after the member is closed
	return h.start(cfg, func(ctx context.Context, m *member.Member) error {
		return m.RunPartitions(ctx, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
			if err := step(ctx, steps.Open); err != nil {
				return nil, err
			}
			handler := &checkedHandler{host: h, steps: steps, name: fmt.Sprintf("%s-%d of group %s", p.Topic, p.Number, cfg.Group)}
			h.c.handlers.opened(handler)
			return handler, nil
		})
	})
}

func step(ctx context.Context, f func(context.Context) error) error {
	if f == nil {
		return nil
	}
	return f(ctx)
}

// A checkedHandler is a member.PartitionHandler that checks its lifecycle.
type checkedHandler struct {
	host    *Host
	steps   Steps
	name    string // of the partition
	started bool
}

func (c *checkedHandler) Start(ctx context.Context, fence member.Fence) (int64, error) {
	if c.host.killed() {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	alive, cancel := c.host.whileAlive(ctx)
	context.AfterFunc(ctx, cancel)
	c.host.c.handling.begin(alive, c.name, c.host.Name)
	c.host.c.handlers.started(c, fence)
	err := step(ctx, c.steps.Start)
	c.started = err == nil
	return member.Committed, err
}

func (c *checkedHandler) Handle(ctx context.Context, records []*kgo.Record) error {
	if !c.started {
		c.host.c.t.Errorf("%s called Handle for %s before Start or after Close, want it in between", c.host.Name, c.name)
	}
	return c.steps.Handle(ctx, records)
}

func (c *checkedHandler) Close(ctx context.Context, cause error) error {
	if c.started == errors.Is(cause, member.ErrNotStarted) {
		c.host.c.t.Errorf("%s closed %s with the cause %q, want ErrNotStarted exactly if it never started", c.host.Name, c.name, cause)
	}
	c.started = false
	c.host.c.handlers.closed(c)
	return step(ctx, c.steps.Close)
}

// handlerLedger tracks the partition handlers of all hosts. The zero value is ready to use.
type handlerLedger struct {
	mu            sync.Mutex
	open          map[*checkedHandler]bool
	tokens        map[string]member.Fence // the highest of each partition
	opens, starts int
}

func (l *handlerLedger) opened(c *checkedHandler) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open, l.tokens = map[*checkedHandler]bool{}, map[string]member.Fence{}
	}
	l.open[c] = true
	l.opens++
}

func (l *handlerLedger) started(c *checkedHandler, fence member.Fence) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.starts++
	if highest := l.tokens[c.name]; fence.Compare(highest) <= 0 {
		c.host.c.t.Errorf("%s started %s with the fencing token %s, want one above %s", c.host.Name, c.name, fence, highest)
		return
	}
	l.tokens[c.name] = fence
}

func (l *handlerLedger) closed(c *checkedHandler) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.open[c] {
		c.host.c.t.Errorf("%s closed a handler of %s again, want one Close", c.host.Name, c.name)
	}
	delete(l.open, c)
}

func (l *handlerLedger) wantClosed(h *Host) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.open {
		if c.host == h {
			h.c.t.Errorf("%s has stopped without closing a handler of %s, want one Close", h.Name, c.name)
		}
	}
}

func (l *handlerLedger) summary() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return fmt.Sprintf("%d handlers opened and %d started", l.opens, l.starts)
}
