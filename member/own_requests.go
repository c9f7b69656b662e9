package member

import (
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ownRequests separates a Member's group requests from those that the user sends through
// [Member.Client], and passes them to the session, the hooks and the coordinator watch. It is the
// groupObserver of the client's connections, and a hook of the client.
type ownRequests struct {
	m      *Member
	client atomic.Pointer[kgo.Client] // set before the first request, unlike Member.client

	rangeUnsupported atomic.Bool // the brokers' group.consumer.assignors omits range
}

// OnNewClient implements kgo.HookNewClient.
func (o *ownRequests) OnNewClient(client *kgo.Client) { o.client.CompareAndSwap(nil, client) }

// OnBrokerConnect implements kgo.HookBrokerConnect. kgo calls it after the handshake and before the
// first request, so the tap starts at a response boundary. Clients that share the member's dialer but
// not its hooks get no tap.
func (o *ownRequests) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err != nil {
		o.m.hooks.coordinator.unreachable(broker.NodeID)
	} else if c, ok := conn.(*brokerConn); ok {
		c.tap.Store(&groupTap{broker: broker, observer: o})
	}
}

func (o *ownRequests) claim(r *groupRequest) bool {
	if !o.isOwn(r) {
		return false
	}
	if isMembershipRequest(r.key) {
		o.m.hooks.coordinator.sending(r.broker)
	}
	// The range assignor spreads each topic evenly. Uniform only evens out totals, so with retry topics
	// one member may get the whole main topic. kgo requests range only if that is also the first protocol
	// that it offers to a classic group, which would make such a group eager.
	if hb := r.heartbeat; hb != nil && hb.ServerAssignor != nil && len(o.m.cfg.RetryDelays) > 0 && !o.rangeUnsupported.Load() {
		hb.ServerAssignor, r.modified = new("range"), true
	}
	return true
}

// isOwn checks the group id, and the member id of the requests that can remove another member.
func (o *ownRequests) isOwn(r *groupRequest) bool {
	if r.group != o.m.cfg.Group {
		return false
	}
	client := o.client.Load()
	id, _ := client.GroupMetadata()
	switch {
	case r.heartbeat != nil:
		return o.m.cfg.GroupProtocol == ConsumerProtocol && r.heartbeat.MemberID == id
	case r.leave != nil:
		instance := optValue[string](client, kgo.InstanceID)
		return r.leave.MemberID == id || slices.ContainsFunc(r.leave.Members, func(m kmsg.LeaveGroupRequestMember) bool {
			return m.MemberID == id || m.InstanceID != nil && *m.InstanceID == instance
		})
	}
	return true
}

// keepsSession reports whether r is a KIP-848 heartbeat that does not leave the group.
func (r *groupRequest) keepsSession() bool { return r.heartbeat != nil && r.heartbeat.MemberEpoch >= 0 }

func (o *ownRequests) written(r *groupRequest, err error) {
	m := o.m
	if m.cfg.GroupProtocol == ClassicProtocol {
		m.hooks.written(r.key, err)
	}
	switch {
	case err != nil:
	case r.key == kmsg.JoinGroup:
		m.speaksKIP848.Store(false)
		m.rejoins.Store(m.cfg.GroupProtocol == ConsumerProtocol)
	case r.key == kmsg.SyncGroup:
		m.session.synced.Store(&r.sent)
	case r.keepsSession():
		if !m.speaksKIP848.Swap(true) {
			signal(m.session.hosted)
		}
		if id := m.lostAs.Swap(nil); id != nil {
			m.emit(Event{Kind: EventLost, Member: *id, Err: ErrLost})
			m.emit(Event{Kind: EventJoining, Reason: "removed from the group by the coordinator"})
		}
	}
}

func (o *ownRequests) finished(r *groupRequest, resp groupResponse) {
	if isMembershipRequest(r.key) {
		o.m.hooks.coordinator.finished(resp)
	}
	if !r.keepsSession() {
		return
	}
	if errors.Is(resp.refusal, kerr.UnsupportedAssignor) {
		o.rangeUnsupported.Store(true)
	}
	o.m.heartbeatFinished(r, resp.heartbeat)
}
