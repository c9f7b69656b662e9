package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// awaitElected waits until all candidates name the same leader, and returns it.
func awaitElected(t *T, candidates ...*Election) (leader *Election) {
	t.Helper()
	await(t, "all candidates name the same leader", func() (bool, string) {
		leader = nil
		named := map[string]bool{}
		for _, e := range candidates {
			l, ok := e.Leader()
			named[fmt.Sprint(ok, l.Member)] = true
			if e.Leading() {
				leader = e
			}
		}
		return leader != nil && len(named) == 1, fmt.Sprint(named)
	})
	return leader
}

// An election needs no topic. Its leader resigns, and the following leaders leave. Terms do not overlap, and their
// fencing tokens increase.
func TestAnElectionHandsOverWhenItsLeaderLeaves(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var candidates []*Election
		for i := range 4 {
			candidates = append(candidates, c.Host(fmt.Sprint("candidate ", i)).Elect("e", member.ElectionConfig{}))
		}
		var before member.FencingToken
		for len(candidates) > 0 {
			leader := awaitElected(t, candidates...)
			l, _ := leader.Leader()
			if l.Fence.Compare(before) <= 0 {
				t.Errorf("got the fencing token %s, want one above %s", l.Fence, before)
			}
			before = l.Fence
			if len(candidates) == 4 {
				if err := leader.Resign(t.Context()); err != nil {
					t.Fatal(err)
				}
				if awaitElected(t, candidates...) == leader {
					t.Errorf("the candidate that resigned leads, want another candidate")
				}
			} else if err := leader.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
			candidates = slices.DeleteFunc(candidates, func(e *Election) bool { return e == leader })
		}
	})
}

// A candidate that an administrator removes learns that its term has ended, and rejoins.
func TestALeaderThatIsRemovedFromItsElectionStops(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		e := c.Host("candidate").Elect("g", member.ElectionConfig{})
		awaitElected(t, e)
		l, _ := e.Leader()
		removeMember(t, c, l.Member)
		time.Sleep(time.Minute)
		if again, ok := e.Leader(); !ok || again.Member == l.Member || !e.Leading() {
			t.Errorf("after the removal of %s the leader is %+v, want the same candidate with a new member ID", l.Member, again)
		}
		if why := lastOf(e, member.EventResigned).Err; !errors.Is(why, member.ErrLost) {
			t.Errorf("the term ended with %v, want ErrLost", why)
		}
	})
}

// A consumer cannot join an election, and a candidate cannot join a consumer group.
func TestElectionsAndConsumersKeepEachOtherOut(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		e := c.Host("candidate").Elect("e", member.ElectionConfig{})
		awaitElected(t, e)
		client := c.Host("consumer").Client()
		defer client.Close()
		join := kmsg.NewPtrJoinGroupRequest()
		join.Group, join.ProtocolType, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = "e", "consumer", 6000, 6000
		join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
		if resp, err := join.RequestWith(t.Context(), client); err != nil || !errors.Is(kerr.ErrorForCode(resp.ErrorCode), kerr.InconsistentGroupProtocol) {
			t.Errorf("a consumer's JoinGroup returned %v, %+v, want INCONSISTENT_GROUP_PROTOCOL", err, resp)
		}

		awaitOwned(t, 4, c.Host("member").Join(member.Config{}, nil))
		lost := c.Host("lost").Elect("g", member.ElectionConfig{})
		time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := lost.WaitLeader(ctx); !errors.Is(err, kerr.InconsistentGroupProtocol) {
			t.Errorf("WaitLeader returned %v, want INCONSISTENT_GROUP_PROTOCOL", err)
		}
		if !e.Leading() {
			t.Errorf("the election's leader lost its term, want it to continue")
		}
	})
}
