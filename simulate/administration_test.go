package simulate

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/member"
)

// No lease can anticipate that an administrator removes the leader. The successor waits for TakeoverDelay, by
// which time the former term has ended.
func TestALeaderThatIsRemovedIsSucceededAfterItsTerm(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := member.Config{HooksConfig: member.HooksConfig{TakeoverDelay: 10 * time.Second}}
		cfg.Client = []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}
		a := c.Host("a").Join(cfg, nil)
		time.Sleep(30 * time.Second)
		b := c.Host("b").Join(cfg, nil)
		time.Sleep(30 * time.Second)

		id := a.Events(member.EventLeading)[0].Member
		remove := kmsg.NewPtrLeaveGroupRequest()
		remove.Group = "g"
		remove.Members = []kmsg.LeaveGroupRequestMember{{MemberID: id}}
		client := c.Host("administrator").Client()
		defer client.Close()
		if response, err := remove.RequestWith(t.Context(), client); err != nil || response.Members[0].ErrorCode != 0 {
			t.Fatalf("cannot remove a: %v %+v", err, response)
		}
		time.Sleep(time.Minute)
		if !b.Leading() {
			t.Errorf("b is %s after a was removed, want it to lead", b.State())
		}
	})
}

// A full group admits no member until another leaves.
func TestAGroupThatIsFull(t *testing.T) {
	simulate(t, Setup{Config: map[string]string{"group.max.size": "2"}}, func(t *T, c *Cluster) {
		a := c.Host("a").Join(member.Config{}, nil)
		c.Host("b").Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		third := c.Host("c").Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		lost := third.Events(member.EventLost)
		if len(lost) == 0 || !errors.Is(lost[0].Err, kerr.GroupMaxSizeReached) {
			t.Errorf("the third member got the events %v, want GROUP_MAX_SIZE_REACHED", lost)
		}
		if err := a.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if third.State() != member.StateFollowing && !third.Leading() {
			t.Errorf("the third member is %s after a left, want it in the group", third.State())
		}
	})
}

// Added partitions are assigned, and their records are handled.
func TestATopicThatGrows(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				cfg := member.Config{GroupProtocol: protocol, Client: []kgo.Opt{kgo.MetadataMaxAge(30 * time.Second)}}
				handled := map[int32]bool{}
				c.Host("a").Join(cfg, func(_ context.Context, records []*kgo.Record) error {
					handled[records[0].Partition] = true // one partition at a time has records
					return nil
				})
				time.Sleep(time.Minute)
				c.SetPartitions("t", 9)
				time.Sleep(2 * time.Minute)
				c.Produce("t", time.Minute)
				time.Sleep(time.Minute)
				if len(handled) != 9 {
					t.Errorf("got records of the partitions %v, want all 9", handled)
				}
			})
		})
	}
}

// A replication delay of 2 s slows rebalances down and changes nothing else.
func TestSlowReplication(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.SlowReplication(2 * time.Second)
		c.Produce("t", time.Second)
		a := c.Host("a").Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		b := c.Host("b").Join(member.Config{}, nil)
		time.Sleep(5 * time.Minute)
		if !a.Leading() || b.State() != member.StateFollowing {
			t.Errorf("a is %s and b is %s, want a to lead and b to follow", a.State(), b.State())
		}
		if failed := append(a.Events(member.EventCommitFailed), b.Events(member.EventCommitFailed)...); len(failed) > 0 {
			t.Errorf("a commit failed with %v, want it to wait for replication", failed[0].Err)
		}
	})
}

// A static leader leads again after a restart. Before Kafka 3.2, the JoinGroup response has no field for that.
func TestAStaticLeaderRestarts(t *testing.T) {
	for _, requests := range []*kversion.Versions{kversion.V2_3_0(), kversion.V3_1_0(), kversion.V3_9_0()} {
		t.Run(requests.VersionGuess(), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				join := func(name string) *Member {
					defer time.Sleep(time.Minute)
					return c.Host(name).Join(member.Config{Client: []kgo.Opt{kgo.MaxVersions(requests), kgo.InstanceID(name)}}, nil)
				}
				a := join("a")
				join("b")
				if err := a.Close(context.Background()); err != nil {
					t.Fatal(err)
				}
				a = join("a")
				wait := sized(10*time.Minute, time.Hour)
				time.Sleep(wait)
				if !a.Leading() {
					t.Errorf("a is %s %s after its restart, want it to lead", a.State(), wait)
				}
			})
		})
	}
}
