package kgox

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A CoordinatorWatch moves a client off a coordinator that hangs. kgo looks a coordinator up again
// only if it refuses a connection, returns NOT_COORDINATOR or leaves the metadata. A frozen broker
// accepts connections and returns nothing, and kgo refreshes metadata every five minutes.
//
// While group requests go unanswered the watch refreshes the metadata. kgo then drops a broker that
// the controller has fenced, and retries its requests elsewhere. If the client dials through the
// watch's Dialer, the watch also abandons a former coordinator that is still in the metadata,
// and connections that hang in their handshake.
//
// The watch learns of group requests either as a hook of the client, or through Sending and
// Finished if the client also carries requests for other groups. It renews no lease. The zero value is
// ready to use.
type CoordinatorWatch struct {
	connections connections

	mu       sync.Mutex
	broker   kgo.BrokerMetadata // where the last group request went; no Host before the first
	status   requestStatus
	statusAt time.Time
	movedAt  time.Time
}

// requestStatus is the state of the latest group request.
type requestStatus int

const (
	requestAnswered requestStatus = iota
	requestInFlight
	requestFailed
)

// Dialer wraps dial, so that the watch can close its connections.
func (w *CoordinatorWatch) Dialer(dial DialFunc) DialFunc { return w.connections.track(dial) }

// MemberDialer is like Dialer, and also makes kgo retry refused and closed connections while inGroup
// returns true. Call it before the client is created.
func (w *CoordinatorWatch) MemberDialer(dial DialFunc, inGroup func() bool) DialFunc {
	w.connections.retriesEOF = inGroup
	return w.Dialer(RetryingDialer(dial, inGroup))
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (w *CoordinatorWatch) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if IsMembershipRequest(kmsg.Key(key)) {
		w.Sending(broker)
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (w *CoordinatorWatch) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if IsMembershipRequest(kmsg.Key(key)) {
		w.Finished(GroupResponse{Failure: e2e.Err()})
	}
}

// Sending records a group request to broker.
func (w *CoordinatorWatch) Sending(broker kgo.BrokerMetadata) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if broker.NodeID != w.broker.NodeID {
		w.movedAt = time.Now()
	}
	w.broker = broker
	if w.status == requestAnswered {
		w.status, w.statusAt = requestInFlight, time.Now()
	}
}

// Finished records the outcome of a group request.
func (w *CoordinatorWatch) Finished(resp GroupResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if resp.Failure != nil {
		w.status, w.movedAt = requestFailed, time.Now()
		return
	}
	w.status, w.statusAt = requestAnswered, time.Now()
	switch resp.Refusal {
	case kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.CoordinatorNotAvailable:
		w.movedAt = time.Now()
	}
}

// Unreachable records a failed connection to a broker. A group request may have been waiting for it.
func (w *CoordinatorWatch) Unreachable(broker int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.broker.Host != "" && w.broker.NodeID == broker {
		w.status, w.movedAt = requestFailed, time.Now()
	}
}

// LastMove returns when a group request last went to another broker, failed as it does when the
// broker restarts, or got a coordinator error. A coordinator restarts all sessions when it loads the
// group, and cannot expire one while its writes time out.
func (w *CoordinatorWatch) LastMove() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.movedAt
}

// Run watches the coordinator until the client is closed, which includes its LeaveGroup.
func (w *CoordinatorWatch) Run(client *kgo.Client, s Settings) {
	ctx := client.Context()
	period := min(max(s.Session/10, 500*time.Millisecond), 2*time.Second)
	lookup := coordinatorLookup{client: client, group: s.Group, timeout: period}
	started := time.Now()
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		w.mu.Lock()
		broker, status, silent := w.broker, w.status, min(time.Since(w.statusAt), time.Since(started))
		w.mu.Unlock()
		// Hooks do not see a request that waits for a connection, so long silence counts too.
		if status == requestAnswered && silent < max(s.Session/3, s.Heartbeat)+period || status == requestInFlight && silent < period {
			continue
		}
		address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
		known := broker.Host != "" && !w.connections.refuses(address)
		responds := known && lookup.responds(ctx, broker.NodeID)
		if responds && status == requestInFlight {
			continue // JoinGroup and SyncGroup wait for other members
		}
		if known && !responds && lookup.movedFrom(ctx, broker.NodeID) {
			// For long enough that kgo does not pick this broker for its own lookup.
			w.connections.abandon(address, 3*period)
			lookup.evict(ctx, broker.NodeID)
		}
		lookup.refreshBrokers(ctx)
	}
}

// A coordinatorLookup sends the requests of a CoordinatorWatch. Any broker may hang, so each request
// has a short timeout.
type coordinatorLookup struct {
	client  *kgo.Client
	group   string
	timeout time.Duration
	turn    int // rotates through the brokers
}

type requestFunc = func(context.Context, kmsg.Request) (kmsg.Response, error)

func (l *coordinatorLookup) send(ctx context.Context, to requestFunc, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	return Await(ctx, func(ctx context.Context) (kmsg.Response, error) { return to(ctx, req) })
}

func (l *coordinatorLookup) responds(ctx context.Context, broker int32) bool {
	_, err := l.send(ctx, l.client.Broker(int(broker)).Request, MetadataRequest())
	return err == nil
}

// refreshBrokers has kgo drop the brokers that have left the cluster.
func (l *coordinatorLookup) refreshBrokers(ctx context.Context) {
	_, _ = l.send(ctx, l.client.Request, MetadataRequest())
}

// evict clears kgo's cached coordinator, which happens when a retriable request fails to dial it.
// KIP-848 heartbeats are not retriable requests.
func (l *coordinatorLookup) evict(ctx context.Context, broker int32) {
	_, _ = l.send(ctx, l.client.Broker(int(broker)).RetriableRequest, MetadataRequest())
}

// movedFrom reports whether another broker says that former is no longer the coordinator.
func (l *coordinatorLookup) movedFrom(ctx context.Context, former int32) bool {
	cached, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	known, err := l.client.RequestCachedMetadata(cached, MetadataRequest(), time.Hour)
	if err != nil {
		return false
	}
	others := slices.DeleteFunc(known.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == former })
	if len(others) == 0 {
		return false
	}
	l.turn++
	resp, err := l.send(ctx, l.client.Broker(int(others[l.turn%len(others)].NodeID)).Request, CoordinatorRequest(l.group))
	if err != nil {
		return false
	}
	coordinator, code := CoordinatorIn(resp)
	return code == 0 && coordinator != former
}
