package sideclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// refusalLifetime is how long a refusal explains other failures. kgo redials sooner if it still needs the broker.
const refusalLifetime = 30 * time.Second

// A Refusal is a new connection that a broker refused or let time out. The zero value means that there is none.
type Refusal struct {
	Err error
	At  time.Time
}

func (r Refusal) isRecent() bool { return time.Since(r.At) < refusalLifetime }

// explainsMore prefers an error with a known cause, and then the later one.
func (r Refusal) explainsMore(other Refusal) bool {
	if kgox.IsRefusal(r.Err) != kgox.IsRefusal(other.Err) {
		return kgox.IsRefusal(r.Err)
	}
	return r.At.After(other.At)
}

// A RefusalHook remembers each broker's failed connections. kgo retries those silently until a request times out. The
// zero value is ready to use.
type RefusalHook struct {
	mu      sync.Mutex
	brokers map[int32]Refusal
	failing map[int32]Refusal // the brokers whose last connection has failed, for any reason

	produced map[int32]time.Time // by broker: its last Produce response
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *RefusalHook) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	err = kgox.ExplainRefusal(err)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.brokers == nil {
		h.brokers = make(map[int32]Refusal)
		h.failing = make(map[int32]Refusal)
	}
	previous := h.failing[broker.NodeID]
	isRefusing := previous.isRecent() && kgox.IsRefusal(previous.Err)
	switch {
	case err == nil:
		delete(h.failing, broker.NodeID)
		return
	case kgox.IsRefusal(err):
		h.brokers[broker.NodeID] = Refusal{Err: err, At: time.Now()}
	case errors.Is(err, context.Canceled), errors.Is(err, kgo.ErrClientClosed):
		return
	case errors.Is(err, context.DeadlineExceeded) && isRefusing: // the request's own timeout must not hide its cause
		return
	case kgox.IsTimeout(err):
		err = fmt.Errorf("a new connection timed out; check that the broker is reachable, and not at a connection limit (max.connections): %w", err)
		h.brokers[broker.NodeID] = Refusal{Err: err, At: time.Now()}
	default:
		err = fmt.Errorf("cannot connect or log in to %s:%d: %w", broker.Host, broker.Port, err)
	}
	h.failing[broker.NodeID] = Refusal{Err: kgox.ConnectFailure(err), At: time.Now()}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (h *RefusalHook) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err != nil || key != kmsg.Produce.Int16() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.produced == nil {
		h.produced = make(map[int32]time.Time)
	}
	h.produced[broker.NodeID] = time.Now()
}

// explainWrite is Explain, unless the record's leader is responding to writes.
func (h *RefusalHook) explainWrite(client *kgo.Client, r *kgo.Record, err error) error {
	leader, _, _ := client.PartitionLeader(r.Topic, r.Partition)
	h.mu.Lock()
	responded := h.produced[leader]
	h.mu.Unlock()
	if time.Since(responded) < refusalLifetime {
		return kgox.ExplainRefusal(err)
	}
	return h.Explain(err)
}

// Of returns a broker's last refusal, even if it has accepted another connection since.
func (h *RefusalHook) Of(broker int32) Refusal {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.brokers[broker]
}

// Last returns the error of a broker to which new connections are failing, or nil.
func (h *RefusalHook) Last() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var last Refusal
	for _, refusal := range h.failing {
		if refusal.isRecent() && refusal.explainsMore(last) {
			last = refusal
		}
	}
	return last.Err
}

// Explain adds the result of Last to the error of a request.
func (h *RefusalHook) Explain(err error) error {
	err = kgox.ExplainRefusal(err)
	if kgox.IsRefusal(err) || kgox.IsConnectFailure(err) {
		return err
	}
	last := h.Last()
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, kgo.ErrRecordTimeout)
	wasRetried := timedOut || kgo.IsRetryableBrokerErr(err)
	if wasRetried && last != nil {
		return fmt.Errorf("%w: %w", err, last)
	}
	return err
}
