package sideclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// refusalLifetime is how long a refusal explains other failures. kgo redials sooner if it still needs the broker.
const refusalLifetime = 30 * time.Second

// A Refusal is a new connection that a broker refused or let time out. The zero value means that there is none.
type Refusal struct {
	Err error
	At  time.Time

	superseded bool // a later connection to the broker had another outcome
}

// isCurrent reports whether the broker is still refusing connections outright.
func (r Refusal) isCurrent() bool {
	return kgox.IsRefusal(r.Err) && !r.superseded && time.Since(r.At) < refusalLifetime
}

// A RefusalHook remembers each broker's last refusal. kgo retries those silently until a request times out. The
// zero value is ready to use.
type RefusalHook struct {
	mu      sync.Mutex
	brokers map[int32]Refusal
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *RefusalHook) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	err = kgox.ExplainRefusal(err)
	interrupted := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrClientClosed)

	h.mu.Lock()
	defer h.mu.Unlock()
	refusal := h.brokers[broker.NodeID]
	switch {
	case kgox.IsRefusal(err):
		refusal = Refusal{Err: err, At: time.Now()}
	case interrupted && refusal.isCurrent(): // the request's own timeout must not hide its cause
	case kgox.IsTimeout(err):
		err = fmt.Errorf("a new connection timed out; check that the broker is reachable, and not at a connection limit (max.connections): %w", err)
		refusal = Refusal{Err: err, At: time.Now()}
	default:
		refusal.superseded = true
	}
	if h.brokers == nil {
		h.brokers = make(map[int32]Refusal)
	}
	h.brokers[broker.NodeID] = refusal
}

// Of returns a broker's last refusal, even if it has accepted another connection since.
func (h *RefusalHook) Of(broker int32) Refusal {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.brokers[broker]
}

// Last returns the latest error of the brokers that are refusing connections, or nil.
func (h *RefusalHook) Last() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var last Refusal
	for _, refusal := range h.brokers {
		if refusal.isCurrent() && refusal.At.After(last.At) {
			last = refusal
		}
	}
	return last.Err
}

// Explain adds the refusal, if any, to the error of a request.
func (h *RefusalHook) Explain(err error) error {
	err = kgox.ExplainRefusal(err)
	if kgox.IsRefusal(err) {
		return err
	}
	last := h.Last()
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrRecordTimeout)
	if timedOut && last != nil {
		return fmt.Errorf("%w: %w", err, last)
	}
	return err
}
