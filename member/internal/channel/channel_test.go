package channel

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

const session = 9 * time.Second

// A rig is the channel of the only member of group "g", on three brokers.
type rig struct {
	*Channel
	t       *testing.T
	cluster *kafkatest.Cluster
	link    *greynet.Link
	losses  atomic.Int32
}

func withRig(t *testing.T, test func(*testing.T, *rig), opts ...kgo.Opt) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		r := &rig{Channel: New(Config{}), t: t, cluster: kafkatest.NewCluster(t, kfake.NumBrokers(3), kfake.SeedTopics(3, "t"))}
		r.link = r.cluster.NewLink(t)
		r.cluster.NewClient(t, append([]kgo.Opt{
			kgo.Dialer(r.Connections.MemberDialer(r.link.Dial, func() bool { return true })), kgo.WithHooks(r.Channel),
			kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.SessionTimeout(session), kgo.HeartbeatInterval(time.Second),
			kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) { r.losses.Add(1) }),
		}, opts...)...)
		time.Sleep(5 * time.Second)
		test(t, r)
	})
}

func (r *rig) coordinatorID() int32 { return r.cluster.CoordinatorFor("g") }

func (r *rig) address(broker int32) string {
	for _, b := range r.known() {
		if b.ID == broker {
			return b.Address
		}
	}
	return ""
}

func (r *rig) moveCoordinator() {
	for former := r.coordinatorID(); r.coordinatorID() == former; {
		r.cluster.RehashCoordinators()
	}
}

func (r *rig) heartbeat(ctx context.Context) (Response, error) {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = "g"
	req.MemberID, req.Generation = r.client.GroupMetadata()
	return r.Coordinator(Urgent).Send(ctx, req)
}

// keepLease sends heartbeats until the test ends.
func (r *rig) keepLease() {
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	running.Go(func() {
		for ; r.t.Context().Err() == nil; time.Sleep(time.Second) {
			_, _ = r.heartbeat(r.t.Context())
		}
	})
}

func (r *rig) describe(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	_, err := r.Coordinator(Normal).Request(ctx, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}})
	return err
}

// onFirst calls f for the next request with the key.
func (r *rig) onFirst(key kmsg.Key, f func(*greynet.Conn)) {
	var done atomic.Bool
	r.link.OnRequest(func(c *greynet.Conn, k kmsg.Key) {
		if k == key && !done.Swap(true) {
			f(c)
		}
	})
}

func TestImpatientCallersNeitherQueueRequestsNorReconnect(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		if _, err := r.heartbeat(t.Context()); err != nil || r.describe(time.Second) != nil {
			t.Fatal(err)
		}
		r.link.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
			if key == kmsg.DescribeGroups {
				time.Sleep(4 * time.Second)
			}
		})
		conn := r.coordinatorPool().oldest().socket()
		for range 38 {
			if err := r.describe(100 * time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v, want the caller's timeout", err)
			}
		}
		began := time.Now()
		if _, err := r.heartbeat(t.Context()); err != nil || time.Since(began) > session/10 {
			t.Errorf("a heartbeat returned %v after %s, want it to wait for at most a tenth of the session", err, time.Since(began))
		}
		time.Sleep(time.Second)
		same := conn == r.coordinatorPool().oldest().socket()
		if sent := r.link.Counts().Requests[kmsg.DescribeGroups] - 1; sent != 1 || !same {
			t.Errorf("got %d requests, on the same connection: %t; want 1 and true", sent, same)
		}
	})
}

func TestAHeartbeatOnADeadConnectionIsRepeatedWithinTheSession(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*greynet.Conn)
		want  time.Duration
	}{"dropped": {(*greynet.Conn).Drop, session * 2 / 3}, "reset": {(*greynet.Conn).Reset, 0}} {
		withRig(t, func(t *testing.T, r *rig) {
			time.Sleep(time.Millisecond) // between two of kgo's heartbeats
			var ours *greynet.Conn
			r.onFirst(kmsg.Heartbeat, func(c *greynet.Conn) { ours = c })
			_, _ = r.heartbeat(t.Context())
			c.fault(ours)
			began := time.Now()
			resp, err := r.heartbeat(t.Context())
			if took := time.Since(began); err != nil || took > c.want || !resp.Sent.Equal(time.Now()) || ours.Open() {
				t.Errorf("%s: got %v after %s, sent at %s, old connection open: %t; want a new request within %s, and false", name, err, took, resp.Sent, ours.Open(), c.want)
			}
		})
	}
}

func TestATimeoutIsReportedOnceTheRetriesAreUsedUp(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.DescribeGroups {
				c.Drop()
			}
		})
		if err := r.describe(time.Hour); !errors.Is(err, os.ErrDeadlineExceeded) || r.link.Counts().Requests[kmsg.DescribeGroups] != 3 {
			t.Errorf("got %v after %v, want a timeout after three attempts", err, r.link.Counts())
		}
	}, kgo.RequestRetries(2))
}

func TestRequestsFollowTheCoordinator(t *testing.T) {
	for name, c := range map[string]struct {
		hangs bool
		want  time.Duration
	}{"it moves": {false, 0}, "it hangs": {true, 2 * time.Second}} {
		withRig(t, func(t *testing.T, r *rig) {
			defer r.cluster.Recover()
			_, _ = r.heartbeat(t.Context())
			if c.hangs {
				r.cluster.Hang(r.coordinatorID())
			}
			r.moveCoordinator()
			began := time.Now()
			if resp, err := r.heartbeat(t.Context()); err != nil || resp.From.ID != r.coordinatorID() || time.Since(began) > c.want {
				t.Errorf("%s: got %v from %v after %s, want a response from broker %d within %s", name, err, resp.From, time.Since(began), r.coordinatorID(), c.want)
			}
			time.Sleep(2 * session)
			if r.losses.Load() > 0 || len(r.cluster.GroupInfo("g").Members) != 1 {
				t.Errorf("%s: kgo lost its partitions %d times, want it to follow before its session expires", name, r.losses.Load())
			}
		})
	}
}

// A former coordinator that is cut off from the controller still names itself.
func TestRequestsReturnToTheCoordinatorThatRespondsToKgo(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		other := (r.coordinatorID() + 1) % 3
		r.found(Broker{other, r.address(other)}, nil)
		time.Sleep(2 * time.Second)
		if got, _, _ := r.current(); got.ID != r.coordinatorID() {
			t.Errorf("got the coordinator %v, want broker %d", got, r.coordinatorID())
		}
	})
}

func TestAWorkingConnectionStaysOpenWhileNewOnesFail(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster, full := kafkatest.NewCluster(t, kfake.NumBrokers(1)), new(atomic.Bool)
		ch := For(cluster.NewClient(t, kgo.BrokerMaxReadBytes(1<<20), kgo.FetchMaxBytes(1<<20), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if full.Load() {
				return nil, errors.New("too many connections")
			}
			return cluster.Dial(ctx, network, address)
		})), kgox.Settings{Group: "g", Session: time.Hour})
		for began := time.Now(); time.Since(began) < clientLifetime+5*time.Minute; time.Sleep(20 * time.Second) {
			if _, err := ch.Send(t.Context(), Urgent, Broker{0, cluster.ListenAddrs()[0]}, &kmsg.ListGroupsRequest{}); err != nil {
				t.Fatalf("got %v after %s, want a response", err, time.Since(began))
			}
			full.Store(true)
		}
	})
}

func TestARejectedLookupIsNotRetried(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t)
		cluster.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
			resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{ErrorCode: kerr.GroupAuthorizationFailed.Code}}
			return resp, nil, true
		})
		r := &rig{Channel: For(cluster.NewClient(t), kgox.Settings{Group: "g", Session: session}), t: t}
		if err := r.describe(time.Hour); !errors.Is(err, kerr.GroupAuthorizationFailed) {
			t.Errorf("got %v, want GROUP_AUTHORIZATION_FAILED", err)
		}
	})
}

func TestARequestForAnyBrokerAvoidsASlowOne(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.link.Slow(r.address(0), 4*time.Second)
		for range 6 {
			began := time.Now()
			if _, err := r.Request(t.Context(), kgox.MetadataRequest()); err != nil || time.Since(began) > time.Second {
				t.Errorf("got %v after %s, want a response within a second", err, time.Since(began))
			}
		}
		r.link.Slow(r.address(0), 0)
	})
}

func TestLeadersComeFromKgoUnlessTheyAreRefreshed(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.client.PauseFetchTopics("t") // so that kgo does not notice the move
		time.Sleep(10 * time.Second)
		tp, before := kgox.TP("t", 0), r.link.Counts().Requests[kmsg.Metadata]
		was := r.cluster.LeaderFor("t", 0)
		now := (was + 1) % 3
		if err := r.cluster.MoveTopicPartition("t", 0, now); err != nil {
			t.Fatal(err)
		}
		for requests, want := range []int32{was, now} {
			got := r.Leaders(t.Context(), []kgox.TopicPartition{tp}, requests > 0)
			if sent := r.link.Counts().Requests[kmsg.Metadata] - before; len(got[Broker{want, r.address(want)}]) != 1 || sent != requests {
				t.Errorf("got %v after %d requests, want broker %d after %d", got, sent, want, requests)
			}
		}
	})
}

func TestAnOverdueJoinOrSyncIsRepeated(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup} {
		for hasLease, within := range map[bool]time.Duration{true: session / 2, false: session * 2 / 3} {
			withRig(t, func(t *testing.T, r *rig) {
				if hasLease {
					r.keepLease()
				}
				r.onFirst(key, (*greynet.Conn).Drop)
				before := r.link.Counts().Requests[key]
				r.client.ForceRebalance()
				time.Sleep(within)
				if state, sent := r.cluster.GroupInfo("g").State, r.link.Counts().Requests[key]-before; state != "Stable" || sent != 2 || r.losses.Load() > 0 {
					t.Errorf("%s, lease %t: got state %s after %d requests and %d losses, want Stable after 2 and none", key.Name(), hasLease, state, sent, r.losses.Load())
				}
			})
		}
	}
}

func TestKgoKeepsItsPartitionsIfItsHeartbeatConnectionIsDropped(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		for _, c := range r.link.Conns() {
			c.Drop()
		}
		r.keepLease()
		time.Sleep(3 * session)
		if r.losses.Load() > 0 {
			t.Errorf("kgo lost its partitions %d times, want it to reconnect within the session", r.losses.Load())
		}
	})
}

// kgo stops retrying after the session timeout, and would then drop its partitions.
func TestAJoinThatWaitsForOthersCostsNoPartitions(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.keepLease()
		over := time.Now().Add(3 * session)
		r.link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.JoinGroup {
				time.Sleep(time.Until(over))
				if !c.Open() {
					c.Drop()
				}
			}
		})
		r.client.ForceRebalance()
		time.Sleep(4 * session)
		if state := r.cluster.GroupInfo("g").State; state != "Stable" || r.losses.Load() > 0 {
			t.Errorf("got state %s and %d losses, want Stable and none", state, r.losses.Load())
		}
	})
}

func TestDialsBackOffWhileBrokersRefuseThem(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.keepLease()
		r.cluster.Refuse()
		defer r.cluster.Recover()
		time.Sleep(3 * time.Second)
		before := r.link.Counts().Dials
		time.Sleep(20 * time.Second)
		if dials := r.link.Counts().Dials - before; dials == 0 || dials > 3*21 {
			t.Errorf("got %d dials in 20s, want up to one a second to each of 3 brokers", dials)
		}
	})
}

// A tally is a user's hook.
type tally struct {
	open     atomic.Int32
	describe atomic.Pointer[kgo.BrokerMetadata]
}

func (h *tally) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		h.open.Add(1)
	}
}

func (h *tally) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) { h.open.Add(-1) }

func (h *tally) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == int16(kmsg.DescribeGroups) {
		h.describe.Store(&broker)
	}
}

func TestConnectionsUseTheClientsCredentialsAndHooksAndClose(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "user", "secret"))
		r, hook := &rig{Channel: New(Config{Settings: kgox.Settings{Group: "g", Session: session}}), t: t}, new(tally)
		client := cluster.NewClient(t, kgo.SASL(scram.Auth{User: "user", Pass: "secret"}.AsSha256Mechanism()), kgo.WithHooks(r.Channel, hook))
		if err := r.describe(time.Second); err != nil {
			t.Fatal(err)
		}
		if got, want := hook.describe.Load(), cluster.CoordinatorFor("g"); got == nil || got.NodeID != want {
			t.Errorf("the hook saw the request at %+v, want broker %d", got, want)
		}
		client.Close()
		if hook.open.Load() != 0 || !errors.Is(r.describe(time.Second), kgo.ErrClientClosed) {
			t.Errorf("got %d connections after Close, and error %v; want none and ErrClientClosed", hook.open.Load(), r.describe(time.Second))
		}
	})
}

func TestAnIdleConnectionClosesAndSendsNothing(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
		link, to := cluster.NewLink(t), Broker{0, cluster.ListenAddrs()[0]}
		ch := For(cluster.NewClient(t, kgo.Dialer(link.Dial)), kgox.Settings{Group: "g", Session: time.Hour})
		ch.watched.update(func(g *groupRequests) { g.statusAt = time.Now().Add(24 * time.Hour) }) // nothing to watch
		for range 2 {
			if _, err := ch.Send(t.Context(), Normal, to, &kmsg.ListGroupsRequest{}); err != nil {
				t.Fatal(err)
			}
			pooled := ch.pool(to).oldest()
			conn := link.Conns()[len(link.Conns())-1]
			time.Sleep(2 * time.Minute)
			if conn.Open() {
				t.Error("the connection is open after two minutes, want it closed")
			}
			last := pooled.socket()
			time.Sleep(time.Hour)
			if pooled.socket() != nil && pooled.socket() != last {
				t.Error("the connection has dialed without a request, want no metadata refresh")
			}
		}
	})
}
