package session

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member/internal/request"
)

// joinSlowly starts the static member "pod", in a rebalance that waits 4 s more for the other member.
func (g *group) joinSlowly() (static, other *consumer) {
	g.t.Helper()
	other = g.join(kgo.HeartbeatInterval(8 * interval))
	static = g.start(Config{}, kgo.InstanceID("pod"))
	pass(interval)
	if id := static.id(); id != "" || !static.Rejoining() {
		g.t.Fatalf("got the member ID %q, want a pending JoinGroup request without one", id)
	}
	return static, other
}

func (c *consumer) seesStaticMember(t *testing.T) bool {
	t.Helper()
	described, err := request.DescribeGroup(t.Context(), c.cfg.Channel)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(described.Members, func(m kmsg.DescribeGroupsResponseGroupMember) bool { return m.InstanceID != nil })
}

func TestLeaveWhileJoiningDoesNotWaitForTheRebalance(t *testing.T) {
	for _, p := range []protocol{classic, fallback} {
		inGroup(t, "", p, func(t *testing.T, g *group) {
			static, other := g.joinSlowly()
			static.Leave(interval, true, func() {})
			pass(interval)
			if other.seesStaticMember(t) {
				t.Error("the static member is in the group, want it to have left")
			}
		})
	}
}

func TestLeaveWhileJoiningKeepsAnInstanceThatIsNotReleased(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		static, other := g.joinSlowly()
		static.Leave(interval, false, func() {})
		if !other.seesStaticMember(t) {
			t.Error("the static member has left, want it in the group")
		}
	})
}

func TestLeaveWhileJoiningUsesTheJoinResponseIfDescribeFails(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		static, other := g.joinSlowly()
		fault := g.fail(kerr.GroupAuthorizationFailed, -1, kmsg.DescribeGroups)
		static.Leave(timeout, true, func() {})
		fault.Remove()
		if other.seesStaticMember(t) {
			t.Error("the static member is in the group, want it to have left")
		}
	})
}

// The replacement joins while the DescribeGroups request is in flight, so the response has its member ID.
func TestLeaveWhileJoiningSparesAReplacement(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		static, _ := g.joinSlowly()
		intercept(g, func(*kmsg.DescribeGroupsRequest) kmsg.Response {
			g.SleepControl(func() { time.Sleep(interval) })
			return nil
		})
		var leaves atomic.Int32
		intercept(g, func(*kmsg.LeaveGroupRequest) kmsg.Response {
			leaves.Add(1)
			return nil
		})
		go static.Leave(timeout, true, func() {})
		pass(interval)
		replacement := g.start(Config{}, kgo.InstanceID("pod"))
		pass(rebalance)
		if got := leaves.Load(); got != 0 {
			t.Errorf("got %d LeaveGroup requests, want 0", got)
		}
		replacement.wantWorking(t, 1)
	})
}
