package simulate

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// describedAs returns the protocol that the coordinator selected for the group "g".
func describedAs(t *T, c *Cluster) string {
	t.Helper()
	client := c.Host("observer").Client()
	defer client.Close()
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{"g"}
	resp, err := req.RequestWith(t.Context(), client)
	if err != nil || len(resp.Groups) != 1 {
		t.Fatalf("cannot describe the group: %v, %+v", err, resp)
	}
	return resp.Groups[0].Protocol
}

func shut(t *T, m *Member) {
	t.Helper()
	if err := m.Close(context.Background()); err != nil {
		t.Errorf("cannot close a member: %v", err)
	}
}

// A consuming group switches from an eager protocol to a cooperative one, and back. Each member restarts once to
// offer both, and once to offer only the new protocol.
func TestAGroupChangesItsProtocolByRollingRestart(t *testing.T) {
	eager := member.Protocol{Assignor: assign.Range(), Name: "ranged", Eager: true} // ignores current ownership
	cooperative := member.Protocol{Assignor: assign.Balanced{}, Name: "balanced"}
	for name, path := range map[string][2]member.Protocol{
		"eager to cooperative": {eager, cooperative},
		"cooperative to eager": {cooperative, eager},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
				old, next := path[0], path[1]
				var l ledger
				start := func(name string, offered ...member.Protocol) *Member {
					return c.Host(name).Join(member.Config{HooksConfig: member.HooksConfig{Protocols: offered}}, l.handler(50*time.Millisecond))
				}
				c.Produce("t", 100*time.Millisecond)
				members := []*Member{start("a", old), start("b", old), start("c", old)}
				awaitOwned(t, 2, members...)
				if got := describedAs(t, c); got != old.Name {
					t.Errorf("got the initial protocol %q, want the old one", got)
				}
				for _, offered := range [][]member.Protocol{{next, old}, {next}} {
					for i, name := range []string{"a", "b", "c"} {
						shut(t, members[i])
						time.Sleep(10 * time.Second) // so that partitions move when it returns
						members[i] = start(name, offered...)
						awaitOwned(t, 2, members...)
					}
					if got := describedAs(t, c); got != next.Name {
						t.Errorf("all members offer %q, but the group uses %q", next.Name, got)
					}
				}
				if total, redelivered := l.awaitHandled(t, c); redelivered > 0 {
					t.Errorf("%d of %d records were redelivered, want 0", redelivered, total)
				}
			})
		})
	}
}

// Members switch to KIP-848 and back, one at a time, while they consume.
func TestNothingIsLostWhileAGroupMovesToKIP848AndBack(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		var l ledger
		start := func(name string, protocol member.GroupProtocol) *Member {
			return c.Host(name).Join(member.Config{GroupProtocol: protocol}, l.handler(50*time.Millisecond))
		}
		c.Produce("t", 100*time.Millisecond)
		members := []*Member{start("a", member.ClassicProtocol), start("b", member.ClassicProtocol), start("c", member.ClassicProtocol)}
		awaitOwned(t, 2, members...)
		for _, protocol := range []member.GroupProtocol{member.ConsumerProtocol, member.ClassicProtocol} {
			for i, name := range []string{"a", "b", "c"} {
				shut(t, members[i])
				members[i] = start(name, protocol)
				awaitOwned(t, 2, members...)
				before, _, _ := l.counts(c)
				time.Sleep(30 * time.Second)
				if now, missing, _ := l.counts(c); now-missing < before+500 {
					t.Errorf("the mixed group handled %d records in 30 s, want at least 500", now-missing-before)
				}
			}
			want := map[member.GroupProtocol]string{member.ConsumerProtocol: "", member.ClassicProtocol: "cooperative-sticky"}[protocol]
			if got := describedAs(t, c); (got == "") != (want == "") {
				t.Errorf("all members use %s, but DescribeGroups returns the protocol %q", protocol, got)
			}
		}
		total, redelivered := l.awaitHandled(t, c)
		t.Logf("%d records, %d of them redelivered", total, redelivered)
	})
}

// The coordinator gives a restarted static leader its previous assignment (KIP-814), even if its subscription
// changed.
func TestARestartedStaticLeaderAssignsItsNewTopics(t *testing.T) {
	for _, protocol := range []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.Balanced{}, Name: "cooperative-sticky"}} {
		t.Run(protocol.Name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 4, "u": 4}}, func(t *T, c *Cluster) {
				var fences []member.FencingToken
				start := func(instance string, topics ...string) *Hooked {
					return c.Host(instance).Hook(member.HooksConfig{Protocols: []member.Protocol{protocol}, Lead: func(ctx context.Context, term member.Term) error {
						fences = append(fences, term.FencingToken()) // terms do not overlap, so no lock is needed
						<-ctx.Done()
						return nil
					}}, kgo.InstanceID(instance), kgo.ConsumeTopics(topics...))
				}
				leader := start("a", "t")
				awaitLeader(t, leader)
				follower := start("b", "t")
				awaitShare(t, c, leader, follower)
				leader.Close()
				leader.Client.Close()
				leader = start("a", "t", "u")
				awaitShare(t, c, leader, follower)
				time.Sleep(time.Minute)
				others := 0
				for _, tp := range lastOf(leader, member.EventAssigned).Assigned {
					if tp.Topic == "u" {
						others = len(tp.Partitions)
					}
				}
				if others != 4 || awaitLeader(t, leader, follower) != leader {
					t.Errorf("the restarted leader has %d partitions of the other topic, want it to lead and own 4", others)
				}
				if len(fences) != 2 || fences[1].Compare(fences[0]) <= 0 {
					t.Errorf("got the fencing tokens %v, want two that increase", fences)
				}
			})
		})
	}
}
