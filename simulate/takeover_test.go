package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// A disconnected member does not learn of a rebalance, in which the coordinator evicts it long before its session
// expires.
func TestATermEndsBeforeAShortRebalanceTimeout(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		short := []kgo.Opt{kgo.SessionTimeout(25 * time.Second), kgo.RebalanceTimeout(3 * time.Second)}
		host := c.Host("a")
		former := host.Hook(member.HooksConfig{}, short...)
		awaitLeader(t, former)
		host.Cut(time.Minute)
		cut := time.Now()
		awaitLeader(t, c.Host("b").Hook(member.HooksConfig{}, short...))
		if took := time.Since(cut); took > 10*time.Second {
			t.Errorf("the next leader began after %s, want the rebalance timeout to evict the former leader within 10 s", took)
		}
		if why := lastOf(former, member.EventResigned).Err; !errors.Is(why, member.ErrLeaseExpired) {
			t.Errorf("the term ended with %v, want ErrLeaseExpired", why)
		}
	})
}

// The former leader is cut off, so it does not learn that it was replaced. TakeoverDelay makes the successor wait
// until the former leader's lease has expired.
func TestASuccessorWaitsForALeaseThatItCannotSee(t *testing.T) {
	const session = 10 * time.Second
	for name, replaced := range map[string]struct {
		opts   []kgo.Opt
		remove bool
	}{
		"an administrator removes the leader":   {nil, true},
		"another process takes the instance id": {[]kgo.Opt{kgo.InstanceID("i")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				cfg, opts := member.HooksConfig{TakeoverDelay: session}, append(replaced.opts, kgo.SessionTimeout(session), kgo.HeartbeatInterval(200*time.Millisecond))
				host := c.Host("former")
				former := host.Hook(cfg, opts...)
				awaitLeader(t, former)
				host.Cut(time.Minute)
				if replaced.remove {
					removeMember(t, c, idOf(former))
				}
				successor := c.Host("successor").Hook(cfg, opts...)
				await(t, "the successor is elected", func() (bool, string) {
					return len(successor.Events(member.EventElected)) > 0, string(successor.State())
				})
				if !former.Leading() || successor.Leading() {
					t.Errorf("the former leader is %s and the successor is %s, want only the former to lead", former.State(), successor.State())
				}
				awaitLeader(t, former, successor)
				awaitLeader(t, successor)
			})
		})
	}
}

// The former leader keeps kgo's interval of 3 s, whereas its successor waits for only 2 s. As in every scenario, the
// terms must not overlap.
func TestTakeoverFromARemovedLeaderWithSlowHeartbeats(t *testing.T) {
	slowToStop := member.HooksConfig{Lead: func(ctx context.Context, _ member.Term) error {
		<-ctx.Done()
		time.Sleep(900 * time.Millisecond)
		return nil
	}}
	for phase := time.Duration(0); phase < 3*time.Second; phase += 750 * time.Millisecond {
		simulate(t, Setup{}, func(t *T, c *Cluster) {
			former := c.Host("former").Hook(slowToStop)
			awaitLeader(t, former)
			successor := c.Host("successor").Join(member.Config{}, nil)
			time.Sleep(time.Minute + phase)
			removeMember(t, c, idOf(former))
			time.Sleep(10 * time.Second)
			if !successor.Leading() {
				t.Errorf("the successor is %s, want it to lead", successor.State())
			}
		})
	}
}

// removeMember removes a member from the group, as an administrator can.
func removeMember(t *T, c *Cluster, id string) {
	t.Helper()
	client := c.Host("administrator").Client()
	defer client.Close()
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.Members = "g", []kmsg.LeaveGroupRequestMember{{MemberID: id}}
	left, err := leave.RequestWith(t.Context(), client)
	if err == nil {
		err = kerr.ErrorForCode(left.ErrorCode)
	}
	if err != nil || len(left.Members) != 1 || left.Members[0].ErrorCode != 0 {
		t.Fatalf("cannot remove member %s: %v, %+v", id, err, left)
	}
}

// The client leaves the group before the hooks are closed, and Lead is slow to return.
func TestASuccessorWaitsForWorkThatOutlastsTheMembership(t *testing.T) {
	const session = 10 * time.Second
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var stopped atomic.Pointer[time.Time]
		opts := []kgo.Opt{kgo.SessionTimeout(session), kgo.HeartbeatInterval(200 * time.Millisecond)}
		former := c.Host("former").Hook(member.HooksConfig{TakeoverDelay: session, Lead: func(ctx context.Context, _ member.Term) error {
			<-ctx.Done()
			time.Sleep(session / 20) // half of the lease's margin
			now := time.Now()
			stopped.Store(&now)
			return nil
		}}, opts...)
		awaitLeader(t, former)
		successor := c.Host("successor").Hook(member.HooksConfig{TakeoverDelay: session}, opts...)
		awaitShare(t, c, former, successor)
		former.Client.Close()
		awaitLeader(t, successor)
		began, elected := lastOf(successor, member.EventLeading).Time, successor.Events(member.EventElected)[0].Time
		if waited := began.Sub(elected); waited < session {
			t.Errorf("the term began %s after the election, want %s", waited, session)
		}
		if at := stopped.Load(); at == nil || !at.Before(began) {
			t.Errorf("the term began at %s, want it after the former leader stopped at %s", began, at)
		}
	})
}

// A KIP-848 member joins and immediately leaves. The coordinator then picks a leader by the hashes of the member
// IDs, although the former leader is still in the group.
func TestTermsDoNotOverlapWhenTheCoordinatorNamesAnotherLeader(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		start := func(i int) *Hooked {
			return c.Host(fmt.Sprint("member ", i)).Hook(member.HooksConfig{}, kgo.HeartbeatInterval(200*time.Millisecond))
		}
		members := []*Hooked{start(1), start(2), start(3)}
		awaitShare(t, c, members...)
		for changes, visits := 0, 0; changes < 3; visits++ {
			if visits == 200 {
				t.Fatalf("the leader changed only %d times in 200 attempts, want more", changes)
			}
			former := awaitLeader(t, members...)
			rebalances := len(former.Events(member.EventAssigned))
			if message, err := visitAs848(t, c); err != nil {
				t.Fatal(err, message)
			}
			await(t, "a rebalance completes", func() (bool, string) {
				n := len(former.Events(member.EventAssigned))
				return n > rebalances, fmt.Sprint(n)
			})
			leader := awaitLeader(t, members...)
			awaitShare(t, c, members...)
			if leader != former {
				changes++
				continue
			}
			// The same member IDs would select the same leader again.
			i := slices.Index(members, leader)
			members[i].Close()
			members[i].Client.Close()
			members[i] = start(visits + 4)
			awaitShare(t, c, members...)
		}
	})
}
