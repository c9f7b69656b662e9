package member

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

// A coordinatorWatch moves a client off a coordinator that hangs. kgo looks a coordinator up again
// only if it refuses a connection, returns NOT_COORDINATOR or leaves the metadata. A frozen broker
// accepts connections and returns nothing, and kgo refreshes metadata every five minutes.
//
// While group requests go unanswered the watch refreshes the metadata. kgo then drops a broker that
// the controller has fenced, and retries its requests elsewhere. If the client dials through the
// watch's connections, the watch also abandons a former coordinator that is still in the metadata,
// and connections that hang in their handshake.
//
// The watch is a hook of the client. It renews no lease.
type coordinatorWatch struct {
	connections connections
	tapped      bool // requests are reported by a groupTap, not by kgo's hooks; set before the client exists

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

func isMembershipRequest(key kmsg.Key) bool {
	return key == kmsg.JoinGroup || key == kmsg.SyncGroup || key == kmsg.Heartbeat || key == kmsg.ConsumerGroupHeartbeat
}

// forMember prepares the watch for the client of a Member, which also carries the user's requests
// about other groups. It returns the wrapper for the client's dialer. While inGroup returns true, kgo
// retries refused and closed connections.
func (w *coordinatorWatch) forMember(inGroup func() bool) func(dialFunc) dialFunc {
	w.tapped, w.connections.retriesEOF = true, inGroup
	return func(dial dialFunc) dialFunc { return w.connections.track(patientDialer(dial, inGroup)) }
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (w *coordinatorWatch) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if !w.tapped && isMembershipRequest(kmsg.Key(key)) {
		w.sending(broker)
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (w *coordinatorWatch) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if !w.tapped && isMembershipRequest(kmsg.Key(key)) {
		w.finished(groupResponse{failure: e2e.Err()})
	}
}

// sending records a group request to broker.
func (w *coordinatorWatch) sending(broker kgo.BrokerMetadata) {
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

// finished records the outcome of a group request.
func (w *coordinatorWatch) finished(resp groupResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if resp.failure != nil {
		w.status, w.movedAt = requestFailed, time.Now()
		return
	}
	w.status, w.statusAt = requestAnswered, time.Now()
	switch resp.refusal {
	case kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.CoordinatorNotAvailable:
		w.movedAt = time.Now()
	}
}

// unreachable records a failed connection to a broker. A group request may have been waiting for it.
func (w *coordinatorWatch) unreachable(broker int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.broker.Host != "" && w.broker.NodeID == broker {
		w.status, w.movedAt = requestFailed, time.Now()
	}
}

// lastMove returns when a group request last went to another broker, failed as it does when the
// broker restarts, or got a coordinator error. A coordinator restarts all sessions when it loads the
// group, and cannot expire one while its writes time out.
func (w *coordinatorWatch) lastMove() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.movedAt
}

// run watches the coordinator until the client is closed, which includes its LeaveGroup.
func (w *coordinatorWatch) run(client *kgo.Client, s settings) {
	ctx := client.Context()
	period := min(max(s.session/10, 500*time.Millisecond), 2*time.Second)
	lookup := coordinatorLookup{client: client, group: s.group, timeout: period}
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
		if status == requestAnswered && silent < max(s.session/3, s.interval)+period || status == requestInFlight && silent < period {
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

// A coordinatorLookup sends the requests of a coordinatorWatch. Any broker may hang, so each request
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
	return prompt(ctx, func(ctx context.Context) (kmsg.Response, error) { return to(ctx, req) })
}

func brokersRequest() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // none; nil requests all
	return req
}

func (l *coordinatorLookup) responds(ctx context.Context, broker int32) bool {
	_, err := l.send(ctx, l.client.Broker(int(broker)).Request, brokersRequest())
	return err == nil
}

// refreshBrokers has kgo drop the brokers that have left the cluster.
func (l *coordinatorLookup) refreshBrokers(ctx context.Context) {
	_, _ = l.send(ctx, l.client.Request, brokersRequest())
}

// evict clears kgo's cached coordinator, which happens when a retriable request fails to dial it.
// KIP-848 heartbeats are not retriable requests.
func (l *coordinatorLookup) evict(ctx context.Context, broker int32) {
	_, _ = l.send(ctx, l.client.Broker(int(broker)).RetriableRequest, brokersRequest())
}

// movedFrom reports whether another broker says that former is no longer the coordinator.
func (l *coordinatorLookup) movedFrom(ctx context.Context, former int32) bool {
	cached, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	known, err := l.client.RequestCachedMetadata(cached, brokersRequest(), time.Hour)
	if err != nil {
		return false
	}
	others := slices.DeleteFunc(known.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == former })
	if len(others) == 0 {
		return false
	}
	l.turn++
	resp, err := l.send(ctx, l.client.Broker(int(others[l.turn%len(others)].NodeID)).Request, coordinatorRequest(l.group))
	if err != nil {
		return false
	}
	coordinator, code := coordinatorIn(resp)
	return code == 0 && coordinator != former
}

// coordinatorRequest names the group in both the single and the batched form of FindCoordinator.
func coordinatorRequest(group string) *kmsg.FindCoordinatorRequest {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey, req.CoordinatorKeys = group, []string{group}
	return req
}

// coordinatorIn reads either form of the response to coordinatorRequest.
func coordinatorIn(resp kmsg.Response) (broker int32, code int16) {
	found := resp.(*kmsg.FindCoordinatorResponse)
	broker, code = found.NodeID, found.ErrorCode
	for _, c := range found.Coordinators {
		broker, code = c.NodeID, c.ErrorCode
	}
	return broker, code
}
