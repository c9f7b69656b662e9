package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusalSize is that of a ConsumerGroupHeartbeatResponse with an error code and nothing else, in bytes on
// the wire. kgo's hooks report only the size of an answer.
const refusalSize = 27

// slowAnswer is the time after which an answer of refusalSize counts as a write that timed out, even
// if successes of this broker may be as short.
const slowAnswer = time.Second

// answered is what is known of kgo's heartbeats in KIP-848.
//
// The coordinator puts a member out if that has not given partitions back a rebalance timeout after
// the heartbeat in whose answer it first asked for them (GroupMetadataManager.maybeReconcile). That
// answer may have been lost, or have become an error because the log was slow. So a heartbeat shows
// that the member owes nothing from before only if it and the one before it succeeded, and the member was
// not giving partitions up.
type answered struct {
	mu      sync.Mutex
	by      int32     // who answered the last one that was answered
	sent    time.Time // when that was sent
	settled time.Time // when the last one was sent that shows that the member owed nothing

	failed   bool      // the last one got an error, or no answer
	namesUs  bool      // a success has repeated the member's id, as Kafka's do, and so was longer than an error
	revoking bool      // partitions are being given up
	revoked  time.Time // when that was last done
}

// note takes note of a heartbeat of the member with this id.
func (a *answered) note(broker int32, id string, sent time.Time, e2e kgo.BrokerE2E) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e2e.Err() != nil {
		a.failed = true
		return
	}
	a.namesUs = a.namesUs || id != "" && e2e.BytesRead == refusalSize+len(id)
	failed := e2e.BytesRead == refusalSize && (a.namesUs || e2e.DurationE2E() >= slowAnswer)
	if !failed && !a.failed && !a.revoking && !sent.Before(a.revoked) {
		a.settled = sent
	}
	a.by, a.sent, a.failed = broker, sent, failed
}

// setRevoking notes that the member begins to give partitions up, or has done so.
func (a *answered) setRevoking(revoking bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.revoking, a.revoked = revoking, time.Now()
}

func (a *answered) last() (by int32, sent, settled time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.by, a.sent, a.settled
}

// confirm reports whether the coordinator acknowledged kgo's last heartbeat, and when that
// was sent. A heartbeat of our own would take away from kgo what the answer assigns, and
// that kgo's was answered does not say what the answer was. So the broker that answered
// it is asked something that changes nothing, the offsets of no topic, with an epoch that no
// member has: when it is the coordinator and says that the epoch is stale, then it knows the member,
// and that heartbeat has renewed the session. An answer without an error comes of a group that was
// deleted, or that the classic protocol has taken over. errRebalancing says that the member may owe
// partitions, see answered.
func (m *Member) confirm(ctx context.Context) (sent time.Time, err error) {
	by, sent, settled := m.answered.last()
	id, _ := m.client.GroupMetadata()
	if sent.IsZero() {
		return sent, errors.New("no broker has answered a heartbeat yet")
	}
	// kgo's heartbeats go on to a coordinator that is dead for as long as the client takes it
	// for a broker of the cluster, or until a request that is tried again, which they are
	// not, fails to connect: one of the classic protocol, about no member, is. Connections to
	// a host that is down take long to fail.
	answer, cancel := context.WithTimeout(ctx, m.settings.session/5)
	defer cancel()
	resp, err := m.client.Broker(int(by)).Request(answer, m.asMember(id))
	if err != nil {
		m.client.ForceMetadataRefresh()
		lookUp := kmsg.NewPtrHeartbeatRequest()
		lookUp.Group = m.cfg.Group
		_, _ = lookUp.RequestWith(ctx, m.client)
		return sent, err
	}
	fetched := resp.(*kmsg.OffsetFetchResponse)
	code := fetched.ErrorCode
	for _, g := range fetched.Groups {
		code = g.ErrorCode
	}
	err = kerr.ErrorForCode(code)
	switch {
	case errors.Is(err, kerr.StaleMemberEpoch): // is said to members only
		if settled.Equal(sent) {
			return sent, nil
		}
		if l, _ := m.session.current(); l != nil {
			l.settle(settled) // which may lie between two calls
		}
		return sent, errRebalancing
	case err == nil:
		err = kerr.GroupIDNotFound
	case !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.GroupIDNotFound):
		return sent, err
	}
	if now, _ := m.client.GroupMetadata(); now == id {
		err = fmt.Errorf("%w: %w", ErrLost, err)
	}
	return sent, err
}

// asMember asks for the offsets of no topic with an epoch that is never the member's.
func (m *Member) asMember(id string) *kmsg.OffsetFetchRequest {
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group, group.MemberID, group.MemberEpoch = m.cfg.Group, &id, math.MaxInt32
	group.Topics = []kmsg.OffsetFetchRequestGroupTopic{} // none; nil asks for all
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = append(req.Groups, group)
	return req
}
