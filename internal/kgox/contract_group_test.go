package kgox_test

// The TestKgo tests pin kgo behavior that this module relies on and kgo does not document. They use a
// bare client. If one fails after an upgrade, fix the code that its comment names before the test.
// Option names are pinned in options_test.go.
//
// This file covers the classic group protocol.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

// contract runs a test on one broker with topic "t" of one partition, in virtual time.
func contract(t *testing.T, test func(*testing.T, *kafkatest.Cluster)) {
	t.Helper()
	kafkatest.InVirtualTime(t, func(t *testing.T) { test(t, kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))) })
}

// groupClient returns a bare client in group "g" that consumes "t".
func groupClient(t *testing.T, cluster *kafkatest.Cluster, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	return cluster.NewClient(t, append([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit()}, opts...)...)
}

// A callLog records kgo's calls in order. It is a hook for group errors and SyncGroup writes.
type callLog struct {
	mu    sync.Mutex
	calls []string
}

func (l *callLog) add(call string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, call)
}

// take returns the calls since the last take.
func (l *callLog) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	calls := l.calls
	l.calls = nil
	return calls
}

func (l *callLog) want(t *testing.T, want ...string) {
	t.Helper()
	if got := l.take(); !slices.Equal(got, want) {
		t.Errorf("got calls %q, want %q", got, want)
	}
}

func (l *callLog) OnGroupManageError(error) { l.add("error hook") }

func (l *callLog) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.SyncGroup {
		time.Sleep(time.Millisecond) // the response would overtake an asynchronous hook
		l.add("SyncGroup written")
	}
}

// callbacks logs the loss and the revocation of partitions.
func (l *callLog) callbacks() []kgo.Opt {
	log := func(call string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			if len(partitions) > 0 {
				l.add(call)
			}
		}
	}
	return []kgo.Opt{kgo.WithHooks(l), kgo.OnPartitionsLost(log("lost")), kgo.OnPartitionsRevoked(log("revoked"))}
}

// A spyBalancer calls before ahead of each method of kgo's own balancer, and fails
// ParseSyncAssignment with its error.
type spyBalancer struct {
	kgo.GroupBalancer
	before func(call string) error
}

func (b spyBalancer) JoinGroupMetadata(topics []string, current map[string][]int32, generation int32) []byte {
	_ = b.before("join")
	return b.GroupBalancer.JoinGroupMetadata(topics, current, generation)
}

func (b spyBalancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	_ = b.before("elected")
	inner, topics, err := b.GroupBalancer.MemberBalancer(members)
	return spyRebalance{inner, b}, topics, err
}

func (b spyBalancer) ParseSyncAssignment(assignment []byte) (map[string][]int32, error) {
	if err := b.before("parse"); err != nil {
		return nil, err
	}
	return b.GroupBalancer.ParseSyncAssignment(assignment)
}

type spyRebalance struct {
	kgo.GroupMemberBalancer
	of spyBalancer
}

func (r spyRebalance) BalanceOrError(topics map[string]int32) (kgo.IntoSyncAssignment, error) {
	_ = r.of.before("balance")
	return r.GroupMemberBalancer.(kgo.GroupMemberBalancerOrError).BalanceOrError(topics)
}

func (l *callLog) spy(b kgo.GroupBalancer) spyBalancer {
	return spyBalancer{b, func(call string) error { l.add(call); return nil }}
}

// Relied on by classic.balancer, classic.Group.syncing and classic.sharing.
func TestKgoCallsBalancersInOrderOnOneGoroutine(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var log callLog
		var goroutines sync.Map
		spy := func(b kgo.GroupBalancer) spyBalancer {
			return spyBalancer{b, func(call string) error {
				goroutines.Store(goroutineID(), true)
				log.add(call + " " + b.ProtocolName())
				return nil
			}}
		}
		client := groupClient(t, cluster, kgo.InstanceID("i"), kgo.WithHooks(&log), kgo.Balancers(spy(kgo.RangeBalancer()), spy(kgo.RoundRobinBalancer())))
		time.Sleep(10 * time.Second)
		log.take()
		client.ForceRebalance()
		time.Sleep(10 * time.Second)
		log.want(t, "join range", "join roundrobin", "elected range", "balance range", "SyncGroup written", "parse range")
		n := 0
		for range goroutines.Range {
			n++
		}
		if n != 1 {
			t.Errorf("got calls on %d goroutines, want 1", n)
		}
	})
}

// Relied on by groupmeta.DecodeAssignment, and by dropLeftovers and ensureLeader in package classic.
func TestKgoLeadersWriteAssignmentVersion0(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		client := groupClient(t, cluster)
		time.Sleep(10 * time.Second)
		resp, err := (&kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).RequestWith(t.Context(), client)
		if err != nil {
			t.Fatal(err)
		}
		if version := binary.BigEndian.Uint16(resp.Groups[0].Members[0].MemberAssignment); version != 0 {
			t.Errorf("got assignment version %d, want 0", version)
		}
	})
}

// renamed gives a balancer a protocol name that kgo does not know.
type renamed struct{ kgo.GroupBalancer }

func (renamed) ProtocolName() string { return "custom" }

// Relied on by doubtLocked and synced in package classic.
func TestKgoBalancesDespiteSkipAssignmentOnlyForStandardProtocols(t *testing.T) {
	for balancer, want := range map[kgo.GroupBalancer]bool{kgo.RangeBalancer(): true, renamed{kgo.RangeBalancer()}: false} {
		t.Run(balancer.ProtocolName(), func(t *testing.T) {
			contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
				first := groupClient(t, cluster, kgo.InstanceID("i"), kgo.Balancers(balancer))
				time.Sleep(10 * time.Second)
				_, generation := first.GroupMetadata()
				first.Close()
				var log callLog
				second := groupClient(t, cluster, kgo.InstanceID("i"), kgo.Balancers(log.spy(balancer)))
				time.Sleep(10 * time.Second)
				if _, now := second.GroupMetadata(); now != generation {
					t.Fatalf("got generation %d, want %d without a rebalance", now, generation)
				}
				if calls := log.take(); !slices.Contains(calls, "elected") || slices.Contains(calls, "balance") != want {
					t.Errorf("got calls %q, want elected, and balance: %t", calls, want)
				}
			})
		})
	}
}

// Relied on by classic.Group.detectEviction.
func TestKgoWithoutPartitionsRejoinsSilentlyAfterUnknownMemberID(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var log callLog
		var client atomic.Pointer[kgo.Client]
		spy := spyBalancer{kgo.RangeBalancer(), func(call string) error {
			if c := client.Load(); c != nil && call == "join" {
				if id, _ := c.GroupMetadata(); id == "" {
					log.add("join without an id")
				}
			}
			return nil
		}}
		c := groupClient(t, cluster, append(log.callbacks(), kgo.Balancers(spy))...)
		time.Sleep(10 * time.Second)
		log.take()
		client.Store(c)
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.UnknownMemberID})
		c.ForceRebalance()
		time.Sleep(2 * time.Minute)
		log.want(t, "revoked", "join without an id", "SyncGroup written")
	})
}

// Relied on by CheckSync, PartitionsLost and HasReported in package session.
func TestKgoReportsAParseErrorAsLostThenToHooksThenInAPoll(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var log callLog
		var fails atomic.Bool
		refusal := errors.New("refused")
		spy := spyBalancer{kgo.CooperativeStickyBalancer(), func(call string) error {
			if call == "parse" && fails.Swap(false) {
				return refusal
			}
			return nil
		}}
		client := groupClient(t, cluster, append(log.callbacks(), kgo.Balancers(spy))...)
		time.Sleep(10 * time.Second)
		log.take()
		fails.Store(true)
		client.ForceRebalance()
		err := pollFor(t, client, time.Minute).Err0()
		log.want(t, "SyncGroup written", "lost", "error hook")
		if session, ok := errors.AsType[*kgo.ErrGroupSession](err); !ok || session.Err != refusal {
			t.Errorf("polled %v, want an ErrGroupSession with the balancer's error", err)
		}
	})
}

// Relied on by PartitionsLost and observer.Finished in package session: a rejoin must not renew the old lease.
func TestKgoReportsAKIP848LossBeforeItRejoins(t *testing.T) {
	for _, refusal := range []*kerr.Error{kerr.UnknownMemberID, kerr.FencedMemberEpoch} {
		t.Run(refusal.Message, func(t *testing.T) {
			contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
				var log callLog
				groupClient(t, cluster, append(log.callbacks(), kgo.ServerSideBalancer())...)
				time.Sleep(10 * time.Second)
				observe(cluster, kmsg.ConsumerGroupHeartbeat, func(req *kmsg.ConsumerGroupHeartbeatRequest) {
					if req.MemberEpoch == 0 {
						log.add("rejoin")
					}
				})
				cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat}, Err: refusal})
				time.Sleep(10 * time.Second)
				log.want(t, "lost", "rejoin")
			})
		})
	}
}

// Relied on by classic.Group.InterpretHeartbeat and lease.Classic.
func TestKgoJoinsAtOnceWhenForcedAndSendsHeartbeatsMeanwhile(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		client := groupClient(t, cluster)
		time.Sleep(10 * time.Second)
		var joining atomic.Bool
		cluster.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
			joining.Store(true)
			return nil, nil, true // no response
		})
		client.ForceRebalance()
		time.Sleep(time.Millisecond)
		if !joining.Load() {
			t.Fatal("got no JoinGroup, want one before the next heartbeat")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		id, generation := client.GroupMetadata()
		if _, err := client.Request(ctx, &kmsg.HeartbeatRequest{Group: "g", MemberID: id, Generation: generation}); err != nil {
			t.Errorf("got %v for a Heartbeat while JoinGroup waits, want a response", err)
		}
		cluster.Refuse() // ends the JoinGroup
		cluster.Recover()
	})
}

// observe calls see with each request of a key, before the cluster handles it.
func observe[Request kmsg.Request](cluster *kafkatest.Cluster, key kmsg.Key, see func(Request)) {
	cluster.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		see(req.(Request))
		return nil, nil, false
	})
}

func pollFor(t *testing.T, client *kgo.Client, timeout time.Duration) kgo.Fetches {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return client.PollFetches(ctx)
}

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

// goroutineID returns the start of the caller's stack trace, such as "goroutine 7 ".
func goroutineID() string {
	trace := make([]byte, 64)
	id, _, _ := bytes.Cut(trace[:runtime.Stack(trace, false)], []byte("["))
	return string(id)
}

// HasLeftGroup relies on this.
func TestKgoFlagsAClientThatHasLeft(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		client := groupClient(t, cluster, kgo.InstanceID("i"))
		time.Sleep(time.Minute)
		before := kgox.HasLeftGroup(client)
		client.LeaveGroup()
		if after := kgox.HasLeftGroup(client); before || !after {
			t.Errorf("got %t before LeaveGroup and %t after it, want false and true", before, after)
		}
	})
}

// A vetoingConn fails a number of SyncGroup writes.
type vetoingConn struct {
	net.Conn
	veto *atomic.Int32
}

func (c vetoingConn) Write(frame []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == kmsg.SyncGroup {
		if c.veto.Add(-1) >= 0 {
			return 0, errors.New("vetoed")
		}
	}
	return c.Conn.Write(frame)
}

// GroupRequest.Veto relies on this.
func TestKgoLosesItsPartitionsIfASyncGroupWriteHasAnUnknownError(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var veto atomic.Int32
		var calls callLog
		record := func(name string) func(context.Context, *kgo.Client, map[string][]int32) {
			return func(context.Context, *kgo.Client, map[string][]int32) { calls.add(name) }
		}
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := cluster.Dial(ctx, network, address)
			return vetoingConn{conn, &veto}, err
		}
		client := groupClient(t, cluster, kgo.Dialer(dial), kgo.OnPartitionsAssigned(record("assigned")), kgo.OnPartitionsLost(record("lost")))
		time.Sleep(time.Minute)
		veto.Store(2) // kgo repeats the write once
		client.ForceRebalance()
		time.Sleep(time.Minute)
		if got, want := calls.take(), []string{"assigned", "lost", "assigned"}; !slices.Equal(got, want) {
			t.Errorf("got the calls %v, want %v", got, want)
		}
	})
}
