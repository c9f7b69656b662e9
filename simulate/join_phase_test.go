package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// joinPhases recognizes the only way in which other processes can expire the lease of a healthy leader: they
// keep the group in PreparingRebalance for almost the whole rebalance timeout. The leader cannot tell that
// from a lost JoinGroup, after which the coordinator elects a successor. It goes by what the coordinator
// received and responded, not by what the member reports.
type joinPhases struct {
	c                            *Cluster
	session, rebalance, interval time.Duration

	mu     sync.Mutex
	phases map[string]joinPhase // the latest of each host
}

// A joinPhase is a series of heartbeats that got REBALANCE_IN_PROGRESS in one generation.
type joinPhase struct {
	generation  int32
	first, last time.Time
	joined      bool      // the host's JoinGroup arrived promptly; a repeated one may follow
	syncing     time.Time // when the host's SyncGroup arrived, if this join phase interrupted it
}

// observe records a response of the coordinator.
func (j *joinPhases) observe(e exchange) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch e.key() {
	case kmsg.SyncGroup:
		request, response := new(kmsg.SyncGroupRequest), new(kmsg.SyncGroupResponse)
		if j.decode(e, request, response); response.ErrorCode == kerr.RebalanceInProgress.Code {
			j.phases[e.host] = joinPhase{generation: request.Generation, first: e.responded, last: e.responded, syncing: e.arrived}
		}
	case kmsg.Heartbeat:
		request, response := new(kmsg.HeartbeatRequest), new(kmsg.HeartbeatResponse)
		if j.decode(e, request, response); response.ErrorCode != kerr.RebalanceInProgress.Code {
			return
		}
		phase := j.phases[e.host]
		if phase.generation != request.Generation || e.arrived.Sub(phase.last) > 2*j.interval {
			phase = joinPhase{generation: request.Generation, first: e.arrived}
		}
		phase.last = e.arrived
		phase.joined = phase.joined || j.c.lastJoin(e.host).Sub(phase.first).Abs() <= j.session/2
		j.phases[e.host] = phase
	}
}

func (j *joinPhases) decode(e exchange, request kmsg.Request, response kmsg.Response) {
	err := readRequest(e.request, request)
	response.SetVersion(request.GetVersion())
	if err = errors.Join(err, readResponse(e.response, response)); err != nil {
		j.c.t.Fatalf("%s: %v", e.host, err)
	}
}

// exhausted reports whether a join phase has just used up the host's lease, although the coordinator got its
// JoinGroup promptly and its heartbeats throughout. If so, it returns when the host learned of the phase.
func (j *joinPhases) exhausted(host string) (began time.Time, ok bool) {
	j.mu.Lock()
	phase := j.phases[host]
	j.mu.Unlock()
	// The lease counts from the heartbeat before the first, or the one before that if the generation was new.
	lease := j.rebalance - min(j.session, j.rebalance)/10
	// A member that never got its assignment has been rebalancing since its SyncGroup.
	began = cmp.Or(phase.syncing, phase.first)
	lasted := time.Since(began) >= lease-5*j.interval/2 && time.Since(phase.last) <= 2*j.interval
	return began, lasted && phase.joined
}

// The leader gets the same responses whether the coordinator has its JoinGroup and waits for other members,
// or waits for the leader. In the second case a successor begins when the rebalance timeout ends, so the
// lease has to expire in both. Randomized runs tolerate only the first.
func TestAJoinPhaseThatTakesTheWholeTimeoutEndsATerm(t *testing.T) {
	for _, arrives := range []bool{true, false} {
		t.Run(fmt.Sprint("JoinGroup arrives: ", arrives), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				phases := &joinPhases{c: c, session: 45 * time.Second, rebalance: 90 * time.Second, interval: 3 * time.Second, phases: map[string]joinPhase{}}
				c.onResponse = phases.observe
				timeout := kgo.RebalanceTimeout(phases.rebalance)
				tolerated := make(chan bool, 1)
				var first sync.Once
				host := c.Host("leader")
				leader := host.Hook(member.HooksConfig{OnEvent: func(e member.Event) {
					if e.Kind == member.EventResigned {
						_, ok := phases.exhausted(host.Name)
						first.Do(func() { tolerated <- ok })
					}
				}}, timeout)
				time.Sleep(10 * time.Second)
				slow := c.Host("slow")
				follower := slow.Hook(member.HooksConfig{}, timeout)
				awaitShare(t, c, leader, follower)
				time.Sleep(time.Minute)

				began := time.Now()
				if arrives {
					slow.DelayJoins(phases.rebalance - time.Second)
				} else {
					host.DelayJoins(2 * phases.rebalance)
				}
				joiner := c.Host("new").Hook(member.HooksConfig{}, timeout)
				if arrives { // kgo sends no heartbeats while it joins
					for range 2 {
						time.Sleep(25 * time.Second)
						heartbeatAs(t, slow, follower)
					}
				}
				time.Sleep(time.Until(began.Add(phases.rebalance + 10*time.Second)))

				ended := leader.Events(member.EventResigned)
				if len(ended) != 1 || !errors.Is(ended[0].Err, member.ErrLeaseExpired) {
					t.Fatalf("got the ends of terms %v, want one with ErrLeaseExpired", ended)
				}
				if got := <-tolerated; got != arrives {
					t.Errorf("got tolerated %t, want %t", got, arrives)
				}
				if !arrives {
					if leader.Leading() || !follower.Leading() && !joiner.Leading() {
						t.Errorf("the members are %s, %s and %s, want a successor to lead", leader.State(), follower.State(), joiner.State())
					}
				} else if !leader.Leading() {
					t.Errorf("the leader is %s after the rebalance, want a new term", leader.State())
				}
			})
		})
	}
}

// The leader's connection breaks just before a join phase ends, so it never learns that generation. A dead member
// then holds the next join phase for a session timeout.
func TestLeaseSurvivesAMissedJoinGroupResponse(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		host := c.Host("leader")
		leader := host.Join(member.Config{}, nil)
		time.Sleep(10 * time.Second)
		slow := c.Host("slow")
		slow.Join(member.Config{}, nil)
		time.Sleep(time.Minute)

		slow.DelayJoins(10 * time.Second)
		third := c.Host("third").Join(member.Config{}, nil)
		time.Sleep(8 * time.Second)
		host.DelayJoins(6 * time.Second)
		host.Break()
		time.Sleep(3 * time.Second)
		slow.Kill()
		fourth := c.Host("fourth").Join(member.Config{}, nil)
		time.Sleep(30 * time.Second)
		_, known := leader.Client().GroupMetadata()
		_, current := third.Client().GroupMetadata()
		if current != known+1 {
			t.Fatalf("the leader is in generation %d and the group in %d, want it to have missed one", known, current)
		}

		time.Sleep(time.Minute)
		for _, e := range []member.Event{lastOf(leader, member.EventResigned), lastOf(leader, member.EventFenced)} {
			if !e.Time.IsZero() {
				t.Errorf("got the event %s (%v), want the leader to keep its term and its handlers", e.Kind, e.Err)
			}
		}
		if owned := len(leader.Partitions()) + len(third.Partitions()) + len(fourth.Partitions()); owned != 4 {
			t.Errorf("the members own %d partitions, want 4", owned)
		}
	})
}

// heartbeatAs renews a member's session, as a heartbeat does that the network has delayed.
func heartbeatAs(t *T, h *Host, k *Hooked) {
	request := kmsg.NewPtrHeartbeatRequest()
	request.Group = "g"
	request.MemberID, request.Generation = k.Client.GroupMetadata()
	client := h.Client()
	defer client.Close()
	if _, err := request.RequestWith(context.Background(), client); err != nil {
		t.Fatalf("cannot send a heartbeat from %s: %v", h.Name, err)
	}
}

// Kafka fails the pending JoinGroup requests of a group that it converts to KIP-848. kgo repeats the request, so the
// leader keeps its partitions, and its term ends with ErrLeaderless.
func TestAGroupIsConvertedWhileItsLeaderJoins(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		leader := c.Host("leader").Join(member.Config{}, nil)
		time.Sleep(10 * time.Second)
		slow := c.Host("slow")
		follower := slow.Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		slow.Cut(20 * time.Second)
		third := c.Host("third").Join(member.Config{}, nil)
		time.Sleep(10 * time.Second)
		converts := c.Host("kip848").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
		time.Sleep(time.Second)
		end := lastOf(leader, member.EventResigned)
		if !errors.Is(end.Err, member.ErrLeaderless) {
			t.Errorf("the term ended with %v, want ErrLeaderless", end.Err)
		}
		wantNoLoss(t, leader)
		awaitOwned(t, 1, leader, follower, third, converts)
		time.Sleep(time.Minute)
		if state := leader.State(); state != member.StateLeaderless {
			t.Errorf("the former leader is %s, want %s", state, member.StateLeaderless)
		}
	})
}

// wantNoLoss fails the scenario if the member has ever lost its partitions, or canceled its handlers.
func wantNoLoss(t *T, m *Member) {
	for _, e := range m.Events(member.EventLost, member.EventFenced) {
		t.Errorf("%s got the event %s (%v), want it to keep handling its partitions", m.host.Name, e.Kind, e.Err)
	}
}

// Kafka fails the pending JoinGroup requests before it checks whether it can convert the group. So a KIP-848 member
// interrupts a rebalance even if it is rejected. kgo repeats the request, and the term continues.
func TestARejectedKIP848MemberInterruptsARebalance(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := member.Config{HooksConfig: member.HooksConfig{Announce: true}}
		leader := c.Host("leader").Join(cfg, nil)
		time.Sleep(10 * time.Second)
		slow := c.Host("slow")
		follower := slow.Join(cfg, nil)
		time.Sleep(time.Minute)
		slow.Cut(20 * time.Second)
		third := c.Host("third").Join(cfg, nil)
		time.Sleep(10 * time.Second)
		if _, err := visitAs848(t, c); err == nil {
			t.Fatal("the KIP-848 member joined, want it rejected")
		}
		time.Sleep(time.Second)
		end := lastOf(leader, member.EventResigned)
		if !end.Time.IsZero() || !leader.Leading() {
			t.Errorf("the leader is %s, and its term ended with %v, want the term to continue", leader.State(), end.Err)
		}
		wantNoLoss(t, leader)
		await(t, "the group recovers", func() (bool, string) {
			owned := len(leader.Partitions()) + len(follower.Partitions()) + len(third.Partitions())
			leads := leader.Leading() || follower.Leading() || third.Leading()
			return owned == 4 && leads, fmt.Sprintf("%d partitions owned, a leader: %t", owned, leads)
		})
	})
}
