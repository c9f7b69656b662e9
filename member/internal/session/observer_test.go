package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/membership"
)

// The user's requests through the member's client must neither renew nor end its membership.
func TestOnlyTheMembersOwnRequestsAreObserved(t *testing.T) {
	for _, p := range []protocol{classic, kip848} {
		inGroup(t, "", p, func(t *testing.T, g *group) {
			m := g.start(Config{}, kgo.InstanceID("i"))
			pass(interval)
			heartbeat := func(group, id string) kgox.GroupRequest {
				return kgox.GroupRequest{Group: group, Heartbeat: &kmsg.ConsumerGroupHeartbeatRequest{MemberID: id}}
			}
			leave := func(id string, instance *string) kgox.GroupRequest {
				return kgox.GroupRequest{Group: "g", Leave: &kmsg.LeaveGroupRequest{Members: []kmsg.LeaveGroupRequestMember{{MemberID: id, InstanceID: instance}}}}
			}
			for name, c := range map[string]struct {
				request kgox.GroupRequest
				want    bool
			}{
				"SyncGroup":                      {kgox.GroupRequest{Group: "g"}, true},
				"SyncGroup of another group":     {kgox.GroupRequest{Group: "other"}, false},
				"heartbeat":                      {heartbeat("g", m.id()), p == kip848},
				"heartbeat of another member":    {heartbeat("g", "x"), false},
				"heartbeat of another group":     {heartbeat("other", m.id()), false},
				"LeaveGroup":                     {leave(m.id(), nil), true},
				"LeaveGroup before version 3":    {kgox.GroupRequest{Group: "g", Leave: &kmsg.LeaveGroupRequest{MemberID: m.id()}}, true},
				"LeaveGroup by instance ID":      {leave("", new("i")), true},
				"LeaveGroup of another member":   {leave("x", nil), false},
				"LeaveGroup of another instance": {leave("", new("x")), false},
				"OffsetCommit":                   {kgox.GroupRequest{Group: "g", Commit: new(kmsg.OffsetCommitRequest)}, false},
			} {
				if got := (observer{m.Session}).Claim(&c.request); got != c.want {
					t.Errorf("%s: got claimed %t, want %t", name, got, c.want)
				}
			}
		})
	}
}

// The coordinator also evicts a KIP-848 member that does not revoke partitions within the rebalance timeout, and
// a heartbeat whose response was lost may have asked for them.
func TestWhichKIP848HeartbeatsRenewTheLease(t *testing.T) {
	success := kgox.GroupResponse{Heartbeat: new(kmsg.ConsumerGroupHeartbeatResponse)}
	beat := func(o observer, epoch int32, resp kgox.GroupResponse) {
		o.Finished(&kgox.GroupRequest{Key: kmsg.ConsumerGroupHeartbeat, Sent: time.Now(), Heartbeat: &kmsg.ConsumerGroupHeartbeatRequest{MemberEpoch: epoch}}, resp)
	}
	refusal := kgox.GroupResponse{Refusal: kerr.CoordinatorNotAvailable}
	unread := func(o observer, key kmsg.Key, err error) {
		o.OnBrokerE2E(kgo.BrokerMetadata{}, key.Int16(), kgo.BrokerE2E{ReadErr: err})
	}
	const forever = 3 * rebalance
	for name, c := range map[string]struct {
		each func(observer) // every interval
		want time.Duration
	}{
		"successful":            {func(o observer) { beat(o, 1, success); unread(o, kmsg.ConsumerGroupHeartbeat, nil) }, forever},
		"joining":               {func(o observer) { beat(o, 0, success) }, forever},
		"another request fails": {func(o observer) { unread(o, kmsg.Fetch, io.EOF); beat(o, 1, success) }, forever},
		"leaving":               {func(o observer) { beat(o, -1, success) }, timeout - margin},
		"leaving for a restart": {func(o observer) { beat(o, -2, success) }, timeout - margin},
		"rejected":              {func(o observer) { beat(o, 1, refusal) }, timeout - margin},
		"answered late": {func(o observer) {
			o.Finished(&kgox.GroupRequest{Sent: time.Now().Add(-timeout), Heartbeat: new(kmsg.ConsumerGroupHeartbeatRequest)}, success)
		}, timeout - margin},
		"unanswered":              {func(o observer) { beat(o, 1, kgox.GroupResponse{Failure: io.EOF}) }, timeout - margin},
		"after a rejection":       {func(o observer) { beat(o, 1, refusal); beat(o, 1, success) }, rebalance - margin},
		"after a dropped success": {func(o observer) { unread(o, kmsg.ConsumerGroupHeartbeat, io.EOF); beat(o, 1, success) }, rebalance - margin},
		"during a revocation":     {func(o observer) { o.s.SetRevoking(true); beat(o, 1, success) }, rebalance - margin},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := New(Config{Channel: channel.New(channel.Config{}), Membership: new(membership.Tracker), Events: events.New(events.Config{})}), time.Now()
			s.keeper.Admit(lease.Admission{Settings: kgox.Settings{Session: timeout, Rebalance: rebalance}, Sent: began})
			for s.Status().Lease > 0 && time.Since(began) < forever {
				time.Sleep(interval)
				c.each(observer{s})
			}
			if got := time.Since(began); got != c.want {
				t.Errorf("%s: the lease lasted %s, want %s", name, got, c.want)
			}
		})
	}
}

func (c *consumer) kinds() (kinds []events.Kind) {
	for _, e := range c.events.All() {
		if e.Kind != events.Fenced && (len(kinds) == 0 || e.Kind != events.Assigned || kinds[len(kinds)-1] != e.Kind) {
			kinds = append(kinds, e.Kind)
		}
	}
	return kinds
}

// A loss is one event, with the cause if kgo passes one to its hooks. A classic.Group emits its own events.
func TestALossEndsTheLeaseAndIsReportedOnce(t *testing.T) {
	const once = "[joining syncing assigned lost joining syncing assigned]"
	for _, c := range []struct {
		protocol  protocol
		rejection *kerr.Error
		cause     error
		events    string
		state     events.State
	}{
		{kip848, kerr.UnknownMemberID, lease.ErrLost, once, events.StateLeaderless},
		{kip848, kerr.FencedMemberEpoch, lease.ErrLost, once, events.StateLeaderless},
		{kip848, kerr.GroupAuthorizationFailed, kerr.GroupAuthorizationFailed, once, events.StateLeaderless},
		{fallback, kerr.UnknownMemberID, kerr.UnknownMemberID, once, events.StateFollowing},
		{classic, kerr.UnknownMemberID, nil, "[]", events.StateJoining},
	} {
		inGroup(t, c.rejection.Message, c.protocol, func(t *testing.T, g *group) {
			m := g.join()
			l, _ := m.Lease()
			id := m.id()
			g.fail(c.rejection, 1, kmsg.ConsumerGroupHeartbeat)
			rejection := g.fail(c.rejection, -1, kmsg.Heartbeat) // the member's heartbeats, and those of kgo
			intercept(g, func(*kmsg.JoinGroupRequest) kmsg.Response {
				rejection.Remove()
				return nil
			})
			pass(2 * timeout) // the fake coordinator keeps the old member for a session
			if err := m.CheckLease(l); !errors.Is(err, lease.ErrLost) {
				t.Errorf("CheckLease returned %v for the old lease, want ErrLost", err)
			}
			m.wantWorking(t, 2)
			if got, state := fmt.Sprint(m.kinds()), m.cfg.Events.State(); got != c.events || state != c.state {
				t.Errorf("got the events %s and the state %s, want %s and %s", got, state, c.events, c.state)
			}
			for _, e := range m.all(events.Lost) {
				if e.Member != id || !errors.Is(e.Err, lease.ErrLost) || !errors.Is(e.Err, c.cause) {
					t.Errorf("got %+v, want ErrLost and %v for member %s", e, c.cause, id)
				}
			}
			if got, want := m.HasReported(io.EOF), c.protocol == classic; got != want {
				t.Errorf("HasReported returned %t for an error that only a poll returned, want %t", got, want)
			}
		})
	}
}

func TestARejectedKIP848JoinIsReportedOnce(t *testing.T) {
	for _, rejection := range []*kerr.Error{kerr.GroupIDNotFound, kerr.UnreleasedInstanceID, kerr.GroupAuthorizationFailed} {
		inGroup(t, rejection.Message, kip848, func(t *testing.T, g *group) {
			fault := g.fail(rejection, -1, kmsg.ConsumerGroupHeartbeat)
			m := g.start(Config{})
			pass(3 * timeout)
			lost, s := m.all(events.Lost), m.Status()
			if fault.Hits() < 2 || len(lost) != 1 || !errors.Is(lost[0].Err, rejection) || lost[0].State != events.StateFenced {
				t.Fatalf("got %+v after %d rejections, want one event with StateFenced and %v after several", lost, fault.Hits(), rejection)
			}
			if s.Joined || !errors.Is(s.Err, rejection) || errors.Is(s.Err, lease.ErrLost) {
				t.Errorf("got %+v, want %v and no loss", s, rejection)
			}
			if err := m.client.PollFetches(t.Context()).Err0(); !m.HasReported(err) {
				t.Errorf("HasReported returned false for %v from a poll, want true", err)
			}
			fault.Remove()
			pass(timeout)
			m.wantWorking(t, 2)
			if got, want := fmt.Sprint(m.kinds()), "[joining lost joining syncing assigned]"; got != want {
				t.Errorf("got the events %s, want %s", got, want)
			}
		})
	}
}

// Each attempt to convert a classic group fails its pending JoinGroup requests.
func TestARejectedKIP848MemberLetsAClassicRebalanceComplete(t *testing.T) {
	for name, c := range map[string]struct {
		rejection *kerr.Error
		group     kmsg.DescribeGroupsResponseGroup
		waits     bool
	}{
		"preparing":         {kerr.GroupIDNotFound, kmsg.DescribeGroupsResponseGroup{State: "PreparingRebalance"}, true},
		"completing":        {kerr.UnknownServerError, kmsg.DescribeGroupsResponseGroup{State: "CompletingRebalance"}, true},
		"loading":           {kerr.GroupIDNotFound, kmsg.DescribeGroupsResponseGroup{ErrorCode: kerr.CoordinatorLoadInProgress.Code}, true},
		"stable":            {kerr.GroupIDNotFound, kmsg.DescribeGroupsResponseGroup{State: "Stable"}, false},
		"not describable":   {kerr.GroupIDNotFound, kmsg.DescribeGroupsResponseGroup{ErrorCode: kerr.GroupAuthorizationFailed.Code}, false},
		"another rejection": {kerr.GroupMaxSizeReached, kmsg.DescribeGroupsResponseGroup{State: "PreparingRebalance"}, false},
	} {
		inGroup(t, name, kip848, func(t *testing.T, g *group) {
			c.group.Group = "g"
			intercept(g, func(*kmsg.DescribeGroupsRequest) kmsg.Response {
				return &kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{c.group}}
			})
			g.fail(c.rejection, 1, kmsg.ConsumerGroupHeartbeat)
			m := g.start(Config{})
			pass(rebalance - interval)
			if joined := m.Status().Joined; joined == c.waits {
				t.Errorf("got joined %t within the rebalance timeout, want %t", joined, !c.waits)
			}
			pass(timeout / 2)
			m.wantWorking(t, 2)
		})
	}
}

func TestTheRangeAssignorIsRequestedIfTheBrokersHaveIt(t *testing.T) {
	for _, c := range []struct {
		wanted, supported bool
		want              string
	}{{true, true, "range"}, {true, false, "uniform"}, {false, true, "uniform"}} {
		inGroup(t, fmt.Sprintf("%+v", c), kip848, func(t *testing.T, g *group) {
			var accepted atomic.Value
			intercept(g, func(req *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
				switch name := req.ServerAssignor; {
				case name == nil || req.MemberEpoch != 0:
				case *name == "range" && !c.supported:
					return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: kerr.UnsupportedAssignor.Code}
				default:
					accepted.Store(*name)
				}
				return nil
			})
			m := g.start(Config{RangeAssignor: c.wanted})
			pass(timeout)
			m.wantWorking(t, 2)
			if got := accepted.Load(); got != c.want {
				t.Errorf("the member joined with the assignor %v, want %s", got, c.want)
			}
		})
	}
}

// Nobody consumes a partition between its revocation and the new owner's next heartbeat.
func TestANewKIP848MemberPollsForItsPartitions(t *testing.T) {
	inGroup(t, "", kip848, func(t *testing.T, g *group) {
		g.join()
		m := g.start(Config{})
		pass(interval / 2) // the owner's next heartbeat, and a poll
		m.wantWorking(t, 1)
		pass(interval + interval/20)
		heartbeats := g.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat}, Count: -1, Observe: true})
		pass(5 * interval)
		if got := heartbeats.Hits(); got > 2*5 {
			t.Errorf("got %d heartbeats from two settled members in five intervals, want at most 10", got)
		}
	})
}

// Extra heartbeats would bypass kgo's backoff and use up its retries.
func TestANewKIP848MemberDoesNotPollInAnOutage(t *testing.T) {
	inGroup(t, "", kip848, func(t *testing.T, g *group) {
		g.start(Config{}, kgo.RetryBackoffFn(func(int) time.Duration { return interval }))
		pass(interval / 20)
		fault := g.fail(kerr.CoordinatorLoadInProgress, -1, kmsg.ConsumerGroupHeartbeat)
		pass(interval)
		if got := fault.Hits(); got != 1 {
			t.Errorf("got %d heartbeats within kgo's backoff, want 1", got)
		}
	})
}

// If the coordinator dies while there is nothing to commit, kgo would send KIP-848 heartbeats to it forever.
func TestTheNewCoordinatorIsFound(t *testing.T) {
	for name, c := range map[string]struct {
		drops   bool // its packets are dropped, and connections time out
		refresh bool // the client first learns that the broker has left the cluster
	}{
		"connections are refused":           {},
		"connections time out":              {drops: true},
		"removed from the metadata":         {refresh: true},
		"removed, and connections time out": {drops: true, refresh: true},
	} {
		inGroup(t, name, kip848, func(t *testing.T, g *group) {
			g.described.Store(new("45000"))
			coordinator := g.CoordinatorFor("g")
			dead := g.ListenAddrs()[coordinator]
			conns := make(chan net.Conn, 100) // to the coordinator
			m := g.join(kgo.SessionTimeout(assumedSession), kgo.RebalanceTimeout(time.Minute), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := g.Dial(ctx, network, address)
				switch {
				case err == nil && address == dead:
					conns <- conn
				case err != nil && c.drops:
					xtime.Sleep(ctx, 10*time.Second)
					err = &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
				}
				return conn, err
			}))
			if err := g.RemoveNode(coordinator); err != nil || len(conns) == 0 {
				t.Fatalf("RemoveNode returned %v with %d connections, want nil and at least one", err, len(conns))
			}
			if c.refresh {
				m.client.ForceMetadataRefresh()
				pass(interval)
			}
			for len(conns) > 0 {
				(<-conns).Close()
			}
			pass(timeout)
			for from := time.Now(); m.Status().Lease < assumedSession*9/10-interval && time.Since(from) < 2*time.Minute; {
				pass(interval)
			}
			m.wantSession(t, assumedSession)
			// With dropped packets, Metadata requests may wait for the dead host too.
			if fenced := m.all(events.Fenced); len(fenced) > 0 && !c.drops {
				t.Errorf("handlers were stopped by %v, want them to continue", fenced[0].Err)
			}
		}, kfake.NumBrokers(3))
	}
}

func TestObserverNamesAShareGroupWithTheSameID(t *testing.T) {
	inGroup(t, "", kip848, func(t *testing.T, g *group) {
		g.fail(kerr.GroupIDNotFound, -1, kmsg.ConsumerGroupHeartbeat)
		g.fail(kerr.GroupIDNotFound, -1, kmsg.DescribeGroups)
		intercept(g, func(*kmsg.ListGroupsRequest) kmsg.Response {
			return &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: "g", GroupType: "share"}}}
		})
		const want = "belongs to a share group"
		if err := g.join().Status().Err; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	})
}

func TestObserverFollowsASyncGroupToANewCoordinator(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		r := &kgox.GroupRequest{Key: kmsg.SyncGroup, Group: "g", Broker: kgo.BrokerMetadata{NodeID: 1}}
		observer{m.Session}.Claim(r)
		if got, want := m.cfg.Channel.LastMove(), time.Now(); !got.Equal(want) {
			t.Errorf("the coordinator last moved at %s, want %s", got, want)
		}
	})
}
