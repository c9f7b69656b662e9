package kgox_test

// Contracts with kgo about connections and retries. See contract_group_test.go.

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A framedConn checks what kgo writes to it.
type framedConn struct {
	net.Conn
	t         *testing.T
	keys      *callLog
	announced atomic.Bool
}

func (c *framedConn) Write(p []byte) (int, error) {
	if len(p) < 6 || int(binary.BigEndian.Uint32(p)) != len(p)-4 {
		c.t.Errorf("got a write of %d bytes, want one whole request", len(p))
		return c.Conn.Write(p)
	}
	key := kmsg.Key(binary.BigEndian.Uint16(p[4:]))
	if handshake := key == kmsg.ApiVersions; handshake == c.announced.Load() {
		c.t.Errorf("got %s with OnBrokerConnect called: %t; want that call between the handshake and the first request", key.Name(), handshake)
	}
	c.keys.add(key.Name())
	return c.Conn.Write(p)
}

type announcer struct{}

func (announcer) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	if c, ok := conn.(*framedConn); ok {
		c.announced.Store(true)
	}
}

// Relied on by groupTap.write and Observe.
func TestKgoWritesOneRequestPerCallAfterOnBrokerConnect(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var keys callLog
		opts := []kgo.Opt{kgo.WithHooks(announcer{}), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := cluster.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &framedConn{Conn: conn, t: t, keys: &keys}, nil
		})}
		client := groupClient(t, cluster, opts...)
		groupClient(t, cluster, append(opts, kgo.ConsumerGroup("other"), kgo.ServerSideBalancer())...)
		time.Sleep(10 * time.Second)
		if _, err := client.Request(t.Context(), &kmsg.SyncGroupRequest{Group: "large", GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberAssignment: make([]byte, 1<<20)}}}); err != nil {
			t.Error(err)
		}
		client.LeaveGroup()
		written := keys.take()
		for _, want := range []string{"JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup", "ConsumerGroupHeartbeat"} {
			if !slices.Contains(written, want) {
				t.Errorf("got requests %q, want a %s", written, want)
			}
		}
	})
}

// Relied on by session.observer.isOwn.
func TestKgoGroupMetadataHasTheIDOfRequestsInFlight(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		var client atomic.Pointer[kgo.Client]
		var log callLog
		compare := func(request, id string) {
			if own, _ := client.Load().GroupMetadata(); own == id {
				log.add(request)
			}
		}
		observe(cluster, kmsg.ConsumerGroupHeartbeat, func(req *kmsg.ConsumerGroupHeartbeatRequest) {
			if req.MemberEpoch <= 0 {
				compare(fmt.Sprint("epoch ", req.MemberEpoch), req.MemberID)
			}
		})
		observe(cluster, kmsg.LeaveGroup, func(req *kmsg.LeaveGroupRequest) { compare("LeaveGroup", req.Members[0].MemberID) })
		for _, opts := range [][]kgo.Opt{{kgo.ServerSideBalancer()}, {kgo.ConsumerGroup("classic")}} {
			c := groupClient(t, cluster, append(opts, kgo.WithHooks(onNewClient(client.Store)))...)
			time.Sleep(10 * time.Second)
			c.Close()
		}
		log.want(t, "epoch 0", "epoch -1", "LeaveGroup")
	})
}

type onNewClient func(*kgo.Client)

func (f onNewClient) OnNewClient(client *kgo.Client) { f(client) }

// Relied on by asTemporary, errAbandoned and errPeerClosed.
func TestKgoRetriesDialTimeoutsAndClosedConnections(t *testing.T) {
	closed := func(context.Context, string, string) (net.Conn, error) {
		conn, _ := net.Pipe()
		return failingConn{conn, fmt.Errorf("closed: %w", net.ErrClosed)}, nil
	}
	for name, c := range map[string]struct {
		dialer  kgo.Opt
		retried bool
	}{
		"refused":                {kgo.Dialer(refuse), false},
		"refused, as a timeout":  {retrying(refuse), true},
		"net.ErrClosed at first": {kgo.Dialer(closed), true},
	} {
		t.Run(name, func(t *testing.T) {
			contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
				began := time.Now()
				_, err := cluster.NewClient(t, c.dialer).Request(t.Context(), kmsg.NewPtrMetadataRequest())
				if took := time.Since(began); err == nil || took > 10*time.Second != c.retried {
					t.Errorf("got %v after %s, want an error, after retries: %t", err, took, c.retried)
				}
			})
		})
	}
}

// The godoc of member.Dialer names the error that kgo alone does not retry.
func TestKgoRetriesACoordinatorUnlessItsHostIsUnknown(t *testing.T) {
	unknown := func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host", IsNotFound: true}}
	}
	for name, c := range map[string]struct {
		dialer  kgo.Opt
		retried bool
	}{
		"refused":               {kgo.Dialer(refuse), true},
		"unknown":               {kgo.Dialer(unknown), false},
		"unknown, as a timeout": {retrying(unknown), true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				client := kafkatest.NewCluster(t).NewClient(t, c.dialer)
				heartbeat := kmsg.NewPtrHeartbeatRequest()
				heartbeat.Group = "g"
				began := time.Now()
				_, err := client.Request(t.Context(), heartbeat)
				if took := time.Since(began); err == nil || took > 10*time.Second != c.retried {
					t.Errorf("got %v after %s, want an error, after retries: %t", err, took, c.retried)
				}
			})
		})
	}
}

// A failingConn discards every write, and fails every read.
type failingConn struct {
	net.Conn
	err error
}

func (c failingConn) Read([]byte) (int, error) { return 0, c.err }

// Relied on by coordinatorLookup.refreshBrokers.
func TestKgoRetriesRequestsToABrokerThatLeftTheMetadata(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t)
		former := cluster.CoordinatorFor("g")
		other := (former + 1) % 3
		client := cluster.NewClient(t, kgo.SeedBrokers(cluster.ListenAddrs()[other]))
		listed, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
		if err != nil {
			t.Fatal(err)
		}
		cluster.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, nil, true }) // no response, once
		var answeredBy atomic.Int32
		answeredBy.Store(-1)
		go func() {
			if shard := client.RequestSharded(t.Context(), &kmsg.JoinGroupRequest{Group: "g", RebalanceTimeoutMillis: 60_000})[0]; shard.Err == nil {
				answeredBy.Store(shard.Meta.NodeID)
			}
		}()
		time.Sleep(time.Second)

		// The former coordinator keeps its connections, as a frozen broker does.
		listed.Brokers = slices.DeleteFunc(listed.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == former })
		cluster.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			switch req := req.(type) {
			case *kmsg.MetadataRequest:
				return listed, nil, true
			case *kmsg.FindCoordinatorRequest:
				return &kmsg.FindCoordinatorResponse{Version: req.Version, Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", NodeID: other}}}, nil, true
			case *kmsg.JoinGroupRequest:
				return req.ResponseKind(), nil, true
			}
			return nil, nil, false
		})
		if _, err := client.Request(t.Context(), &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := answeredBy.Load(); got != other {
			t.Errorf("got a response from broker %d, want one from %d", got, other)
		}
	})
}

// Relied on by coordinatorLookup.evict.
func TestKgoEvictsTheCachedCoordinatorAfterAFailedDial(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
		var lookups atomic.Int32
		observe(cluster, kmsg.FindCoordinator, func(*kmsg.FindCoordinatorRequest) { lookups.Add(1) })
		client := cluster.NewClient(t, retrying(cluster.Dial))
		heartbeat := func(wantLookups int32) {
			t.Helper()
			if _, err := client.Request(t.Context(), &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "x", MemberEpoch: 1}); err != nil || lookups.Load() != wantLookups {
				t.Fatalf("got %v after %d lookups, want a response after %d", err, lookups.Load(), wantLookups)
			}
		}
		heartbeat(1)
		heartbeat(1)
		cluster.Refuse()
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond) // the watch's shortest period
		defer cancel()
		_, _ = client.Broker(0).RetriableRequest(ctx, kmsg.NewPtrMetadataRequest())
		cluster.Recover()
		heartbeat(2)
	})
}

type onE2E func(kmsg.Key, kgo.BrokerE2E)

func (f onE2E) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) { f(kmsg.Key(key), e2e) }

// Relied on by commit.StrayWatch and session.observer.OnBrokerE2E.
func TestKgoReportsEachUnansweredAttemptToHooks(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.OffsetCommit, kmsg.ConsumerGroupHeartbeat} {
		t.Run(key.Name(), func(t *testing.T) {
			contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
				var failed atomic.Int32
				client := groupClient(t, cluster, kgo.ServerSideBalancer(), kgo.WithHooks(onE2E(func(k kmsg.Key, e2e kgo.BrokerE2E) {
					if k == key && e2e.Err() != nil && e2e.BytesWritten > 0 {
						failed.Add(1)
					}
				})))
				time.Sleep(12 * time.Second)
				cluster.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, errors.New("closes the connection"), true })
				if err := commitFirstRecord(t, client, nil); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				if n := failed.Load(); n != 1 {
					t.Errorf("got %d failed attempts in the hook, want 1", n)
				}
			})
		})
	}
}

// fetchByName is a request with a lowered version.
type fetchByName struct{ *kmsg.OffsetFetchRequest }

func (fetchByName) MaxVersion() int16 { return 8 }

// Relied on by ByTopicName.
func TestKgoBrokerRequestsAcceptWrappedRequests(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		broker := cluster.NewClient(t).Broker(0)
		for _, send := range []func(context.Context, kmsg.Request) (kmsg.Response, error){broker.Request, broker.RetriableRequest} {
			resp, err := send(t.Context(), fetchByName{&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}}})
			if _, ok := resp.(*kmsg.OffsetFetchResponse); err != nil || !ok || resp.GetVersion() != 8 {
				t.Errorf("got %+v, %v; want an OffsetFetchResponse of version 8", resp, err)
			}
		}
	})
}

func (failingConn) Write(p []byte) (int, error) { return len(p), nil }

func refuse(_ context.Context, network, _ string) (net.Conn, error) {
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

func retrying(dial kgox.DialFunc) kgo.Opt {
	return kgo.Dialer(kgox.RetryingDialer(dial, func() bool { return true }))
}
