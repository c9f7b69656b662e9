package simulate

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// visitAs848 joins the group "g" as a KIP-848 member, and leaves again. If the join is rejected, it returns the
// coordinator's error.
func visitAs848(t *T, c *Cluster) (message string, err error) {
	t.Helper()
	client := c.Host("visitor").Client()
	defer client.Close()
	id := make([]byte, 16)
	_, _ = rand.Read(id)
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis = "g", base64.RawURLEncoding.EncodeToString(id), 10_000
	req.SubscribedTopicNames, req.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp, err := req.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	if resp.ErrorMessage != nil {
		message = *resp.ErrorMessage
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return message, err
	}
	req.MemberEpoch = -1
	if _, err := req.RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	return message, nil
}

// startGuest starts a plain kgo member that uses KIP-848.
func startGuest(c *Cluster) *kgo.Client {
	return c.Host("guest").Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
}

// While a KIP-848 member is in a classic group, the coordinator assigns the partitions and there is no leader.
func TestServerSideAssignmentHasNoLeader(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Hook(member.HooksConfig{})
		awaitLeader(t, leader)
		follower := c.Host("follower").Hook(member.HooksConfig{})
		awaitShare(t, c, leader, follower)

		guest := startGuest(c)
		defer guest.Close()
		for _, k := range []*Hooked{leader, follower} {
			await(t, "a member is leaderless", func() (bool, string) {
				return k.State() == member.StateLeaderless && !k.Leading(), string(k.State())
			})
		}
		time.Sleep(time.Minute)
		if resigned := leader.Events(member.EventResigned); len(resigned) != 1 || !errors.Is(resigned[0].Err, member.ErrLeaderless) {
			t.Errorf("the leader resigned with %v, want once with ErrLeaderless", resigned)
		}
		if leaderless := leader.Events(member.EventLeaderless); len(leaderless) != 1 || !errors.Is(leaderless[0].Err, member.ErrLeaderless) {
			t.Errorf("got the events %v, want one with ErrLeaderless", leaderless)
		}
		if resigned := follower.Events(member.EventResigned); len(resigned) > 0 {
			t.Errorf("a follower resigned with %v, want no such event", resigned)
		}

		guest.Close()
		awaitLeader(t, leader, follower)
		await(t, "the other member follows", func() (bool, string) {
			a, b := leader.State(), follower.State()
			return a == member.StateFollowing || b == member.StateFollowing, fmt.Sprintf("%s and %s", a, b)
		})
		awaitShare(t, c, leader, follower)
	})
}

// The former leader leaves while the group is leaderless. After the last KIP-848 member has left too, the
// remaining member leads.
func TestTheRemainingMemberLeadsAfterServerSideAssignmentEnds(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Hook(member.HooksConfig{})
		awaitLeader(t, leader)
		guest := startGuest(c)
		defer guest.Close()
		late := c.Host("late").Hook(member.HooksConfig{})
		for _, k := range []*Hooked{leader, late} {
			await(t, "a member is leaderless", func() (bool, string) {
				return k.State() == member.StateLeaderless, string(k.State())
			})
		}
		leader.Close()
		leader.Client.Close()
		guest.Close()
		awaitLeader(t, late)
		awaitShare(t, c, late)
	})
}

// HooksConfig.Announce promises that announcements keep KIP-848 members out, and that one rebalance without
// announcements admits them.
func TestAnnouncementsKeepKIP848MembersOutUntilARebalanceWithoutThem(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Hook(member.HooksConfig{Announce: true})
		awaitLeader(t, leader)
		follower := c.Host("follower").Hook(member.HooksConfig{Announce: true})
		awaitShare(t, c, leader, follower)
		if heard := lastOf(follower, member.EventAssigned); heard.LeaderID != idOf(leader) || heard.Reason == "" || heard.Leader {
			t.Errorf("the follower got leader %q and reason %q, want %q and a reason", heard.LeaderID, heard.Reason, idOf(leader))
		}
		if message, err := visitAs848(t, c); !errors.Is(err, kerr.GroupIDNotFound) || !strings.Contains(message, "assignor") {
			t.Errorf("a KIP-848 join returned %v, %q, want GROUP_ID_NOT_FOUND because of the assignor", err, message)
		}

		before := len(follower.Events(member.EventAssigned))
		follower.SetAnnounce(false)
		leader.SetAnnounce(false)
		await(t, "a rebalance completes", func() (bool, string) {
			rebalances := len(follower.Events(member.EventAssigned)) - before
			return rebalances > 0, fmt.Sprint(rebalances)
		})
		if message, err := visitAs848(t, c); err != nil {
			t.Errorf("after a rebalance without announcements a KIP-848 join returned %v, %q, want success", err, message)
		}
		awaitLeader(t, leader, follower)
		awaitShare(t, c, leader, follower)
	})
}

// Members with Lead need no setting to keep a KIP-848 member out, also while they are replaced.
func TestAnnouncementsOfMembersWithLeadRefuseAConversion(t *testing.T) {
	for _, assignor := range []assign.Assignor{assign.CooperativeSticky(), assign.Sticky()} {
		simulate(t, Setup{}, func(t *T, c *Cluster) {
			c.staysClassic = true
			cfg := member.Config{HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assignor}}}}
			first := c.Host("first").Join(cfg, nil)
			time.Sleep(10 * time.Second)
			stray := c.Host("stray").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
			second := c.Host("second").Join(cfg, nil)
			time.Sleep(time.Minute)
			if ended := first.Events(member.EventResigned); !first.Leading() || len(ended) > 0 {
				t.Errorf("the first member is %s after the resignations %v, want it in its first term", first.State(), ended)
			}
			shut(t, first)
			time.Sleep(time.Minute)
			if !second.Leading() || len(stray.Events(member.EventAssigned)) > 0 {
				t.Errorf("the second member is %s and the KIP-848 member is %s, want a leader and a rejection", second.State(), stray.State())
			}
		})
	}
}

// The previous owner revokes a partition at its own heartbeat, whenever that is. The new member must not take
// another heartbeat interval to notice.
func TestANewKIP848MemberGetsRevokedPartitionsPromptly(t *testing.T) {
	for phase := range 5 {
		simulate(t, Setup{Last: 50}, func(t *T, c *Cluster) {
			cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
			owner := c.Host("owner").Join(cfg, nil)
			time.Sleep(time.Minute + time.Duration(phase)*time.Second)
			joiner := c.Host("joiner").Join(cfg, nil)
			time.Sleep(20 * time.Second)
			revoked, assigned := lastOf(owner, member.EventRevoked), lastOf(joiner, member.EventAssigned)
			if gap := assigned.Time.Sub(revoked.Time); len(assigned.Assigned) == 0 || gap < 0 || gap > 600*time.Millisecond {
				t.Errorf("the new member got %v %s after the owner revoked them, want partitions within 600ms", assigned.Assigned, gap)
			}
		})
	}
}
