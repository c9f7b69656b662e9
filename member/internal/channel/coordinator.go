package channel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// coordinator is what a Channel knows about the group's coordinator. The Channel's lock guards it.
type coordinator struct {
	broker   Broker // zero while unknown
	since    time.Time
	changed  context.Context // canceled when broker changes, or while it is unknown, when a lookup fails
	change   context.CancelFunc
	failure  error     // of the last lookup
	lookedUp time.Time // when it ended; zero while one is in flight

	unreachable  error // of the last attempt to send it a request
	heartbeatErr error // of the last such attempt with a heartbeat, which may fail while other requests succeed

	pending      int       // requests that wait for it
	pendingSince time.Time // since when there have been any
	responded    time.Time // when it last responded
	heartbeat    roundTrip // the last one that it responded to
	throttled    time.Time // when it last throttled a classic heartbeat, ours or kgo's
	handshake    roundTrip // the last one that probeCoordinator completed
}

type roundTrip struct {
	sent time.Time
	took time.Duration
}

// ErrUnavailable marks a request that was canceled while it was being retried.
var ErrUnavailable = errors.New("the coordinator is unavailable")

// A Route leads to the group's coordinator.
type Route struct {
	Channel  *Channel
	Priority Priority
}

// Coordinator returns the route for a priority.
func (c *Channel) Coordinator(priority Priority) Route { return Route{Channel: c, Priority: priority} }

// Request is Send for kmsg.Requestor.
func (r Route) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := r.Send(ctx, req)
	return resp.Response, err
}

// Send sends req to the coordinator. While that is unreachable, loading or moving, it retries within ctx,
// kgo.RequestRetries and kgo.RetryTimeout.
func (r Route) Send(ctx context.Context, req kmsg.Request) (Response, error) {
	c := r.Channel
	began := time.Now()
	var last error
	for tries := 1; ; tries++ {
		resp, changed, err := r.try(ctx, req)
		if ctx.Err() == nil {
			c.noteAttempt(req, err)
		}
		refusal := coordinatorError(resp.Response)
		switch code, responded := errors.AsType[*kerr.Error](err); {
		case err == nil && refusal == nil:
			return resp, nil
		case ctx.Err() != nil && last != nil:
			return Response{}, fmt.Errorf("%w: %w: %s", ctx.Err(), ErrUnavailable, last.Error())
		case ctx.Err() != nil:
			return Response{}, ctx.Err()
		case c.client.Context().Err() != nil:
			return Response{}, kgo.ErrClientClosed
		case responded && !code.Retriable: // from SASL, or from the lookup
			return Response{}, err
		}
		last = cmp.Or(err, refusal)
		if refusal != kerr.CoordinatorLoadInProgress {
			xsync.Signal(c.lookups)
		}
		backoff := c.backoff(tries)
		if !kgox.WouldRetry(c.client, req.Key(), tries, time.Since(began)+backoff) {
			return resp, err
		}
		select {
		case <-time.After(backoff):
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Renew is Send for a heartbeat that only renews a lease. It may return the response to an equal heartbeat that
// was sent before the call.
func (r Route) Renew(ctx context.Context, req *kmsg.HeartbeatRequest) (Response, error) {
	return r.Channel.renewals.send(ctx, r, req)
}

var errMoved = errors.New("the group's coordinator has moved")

// try sends req once. The channel is closed when there is another coordinator to try.
func (r Route) try(ctx context.Context, req kmsg.Request) (Response, <-chan struct{}, error) {
	c := r.Channel
	to, changed, _ := c.current()
	if to == (Broker{}) {
		xsync.Signal(c.lookups)
		select {
		case <-changed.Done():
		case <-ctx.Done():
			return Response{}, nil, ctx.Err()
		case <-c.client.Context().Done():
			return Response{}, nil, kgo.ErrClientClosed
		}
		var failure error
		to, changed, failure = c.current()
		if to == (Broker{}) {
			return Response{}, nil, fmt.Errorf("cannot find the coordinator of group %q: %w", c.settings.Group, failure)
		}
	}

	p := c.pool(to)
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(changed, func() {
		cancel()
		p.interrupt()
	})()
	c.update(func(co *coordinator) {
		co.pending++
		if co.pending == 1 {
			co.pendingSince = time.Now()
		}
	})
	resp, err := p.send(attempt, r.Priority, req)
	c.update(func(co *coordinator) {
		co.pending--
		if err != nil || co.broker != to || coordinatorError(resp.Response) == kerr.NotCoordinator {
			return
		}
		co.responded = time.Now()
		if r.Priority == Urgent {
			co.heartbeat = roundTrip{resp.Sent, time.Since(resp.Sent)}
		}
		if heartbeat, ok := resp.Response.(*kmsg.HeartbeatResponse); ok && heartbeat.ThrottleMillis > 0 {
			co.throttled = time.Now()
		}
	})
	if err != nil && changed.Err() != nil {
		err = errMoved
	}
	return resp, changed.Done(), err
}

// Prepare opens the route's connection in the background, if the coordinator is known.
func (r Route) Prepare() {
	if to, _, _ := r.Channel.current(); to != (Broker{}) {
		r.Channel.pool(to).prepare()
	}
}

// IsSlow reports whether the coordinator has recently taken over a quarter of the session timeout for a heartbeat.
func (c *Channel) IsSlow() (slow bool) {
	c.update(func(co *coordinator) {
		slow = co.heartbeat.took > c.settings.Session/4 && time.Since(co.heartbeat.sent) < 2*c.settings.Session
	})
	return slow
}

// throttleMemory exceeds the default window over which brokers measure a quota.
const throttleMemory = time.Minute

// IsThrottled reports whether the coordinator has recently throttled a classic heartbeat. Only a request quota does
// that; a throttled fetch may be due to a byte quota, for which heartbeats cost nothing.
func (c *Channel) IsThrottled() (throttled bool) {
	c.update(func(co *coordinator) { throttled = time.Since(co.throttled) < throttleMemory })
	return throttled
}

func (c *Channel) current() (_ Broker, changed context.Context, failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.coordinator.broker, c.coordinator.changed, c.coordinator.failure
}

func (c *Channel) update(f func(*coordinator)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.coordinator)
}

// found records the result of a lookup, ours or kgo's, and reports whether the coordinator has changed.
func (c *Channel) found(b Broker, failure error) (changed bool) {
	c.update(func(co *coordinator) {
		co.failure = failure
		changed = failure == nil && b != co.broker
		if changed {
			co.broker, co.since = b, time.Now()
		}
		if changed || co.broker == (Broker{}) {
			co.change()
			co.changed, co.change = context.WithCancel(context.Background())
		}
	})
	return changed
}

// locate looks the coordinator up whenever it is in doubt. It prefers other brokers, because the
// coordinator may be slow or hang.
func (c *Channel) locate() {
	ctx := c.client.Context()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.lookups:
		}
		former, _, _ := c.current()
		c.update(func(co *coordinator) { co.lookedUp = time.Time{} })
		var b Broker
		resp, err := c.first(ctx, c.candidates(former.Address), kgox.CoordinatorRequest(c.settings.Group))
		if err == nil {
			found := kgox.CoordinatorIn(resp)
			b = brokerAt(found.NodeID, found.Host, found.Port)
			err = kerr.ErrorForCode(found.ErrorCode)
		}
		c.update(func(co *coordinator) { co.lookedUp = time.Now() })
		if c.found(b, err) {
			xsync.Signal(c.moved)
		}
	}
}

// coordinatorError returns the error with which a broker says that it cannot act as the coordinator, or nil.
func coordinatorError(resp kmsg.Response) error {
	code, _ := coordinatorCode(resp)
	if err := kerr.ErrorForCode(code); isCoordinatorError(err) {
		return err
	}
	return nil
}

// coordinatorCode returns the error code of a response. ok is false unless its request is for the coordinator.
func coordinatorCode(resp kmsg.Response) (code int16, ok bool) {
	switch resp := resp.(type) {
	case *kmsg.HeartbeatResponse:
		code = resp.ErrorCode
	case *kmsg.LeaveGroupResponse:
		code = resp.ErrorCode
	case *kmsg.ConsumerGroupHeartbeatResponse:
		code = resp.ErrorCode
	case *kmsg.OffsetFetchResponse:
		code = kgox.OffsetFetchCode(resp)
	case *kmsg.DescribeGroupsResponse:
		if len(resp.Groups) > 0 {
			code = resp.Groups[0].ErrorCode
		}
	case *kmsg.OffsetCommitResponse:
		if len(resp.Topics) > 0 && len(resp.Topics[0].Partitions) > 0 {
			code = resp.Topics[0].Partitions[0].ErrorCode
		}
	default:
		return 0, false
	}
	return code, true
}

func isCoordinatorError(err error) bool {
	return err == kerr.NotCoordinator || err == kerr.CoordinatorNotAvailable || err == kerr.CoordinatorLoadInProgress
}
