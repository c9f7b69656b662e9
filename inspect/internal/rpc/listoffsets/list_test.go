package listoffsets

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// inListedCluster runs test with a topic "t" whose partition N is on broker N. Only partition 0 has records, which
// are a second apart and end now. The client has connections to the leaders.
func inListedCluster(t *testing.T, test func(ctx context.Context, t *testing.T, fake *kafkatest.Cluster, client *kgo.Client)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.SeedTopics(2, "t"))
		for node := range int32(2) {
			if err := fake.MoveTopicPartition("t", node, node); err != nil {
				t.Fatal(err)
			}
		}
		client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for range 3 {
			time.Sleep(time.Second)
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := List(t.Context(), client, kgox.AtEnd, "t"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second) // one response times out after 25 s
		defer cancel()
		test(ctx, t, fake, client)
	})
}

func TestListAgreesWithKadm(t *testing.T) {
	inListedCluster(t, func(ctx context.Context, t *testing.T, _ *kafkatest.Cluster, client *kgo.Client) {
		now := time.Now().UnixMilli()
		for _, timestamp := range []int64{kgox.AtStart, kgox.AtEnd, 0, now - 1500, now + 1} {
			want, err := kadm.NewClient(client).ListOffsetsAfterMilli(ctx, timestamp, "t", "missing")
			if err != nil || len(want) != 2 {
				t.Fatalf("got %v and %v from kadm, want two topics", want, err)
			}
			listed, err := List(ctx, client, timestamp, "t", "missing")
			if err != nil {
				t.Fatal(err)
			}
			want.Each(func(want kadm.ListedOffset) {
				got, found := listed.Lookup(want.Topic, want.Partition)
				if !found || got.Offset != want.Offset || !errors.Is(got.Err, want.Err) {
					t.Errorf("at %d, got %+v, want %+v", timestamp, got, want)
				}
			})
		}
	})
}

func TestListByTimePassesNoRecordThatArrivesMeanwhile(t *testing.T) {
	inListedCluster(t, func(ctx context.Context, t *testing.T, fake *kafkatest.Cluster, client *kgo.Client) {
		time.Sleep(time.Second)
		producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		link := fake.NewLink(t)
		var requests atomic.Int32
		link.OnRequest(func(conn *greynet.Conn, _ kmsg.Key) {
			req, ok := conn.Request().(*kmsg.ListOffsetsRequest)
			if ok && req.Topics[0].Partitions[0].Partition == 0 && requests.Add(1) == 2 {
				producer.ProduceSync(ctx, &kgo.Record{Topic: "t"})
			}
		})
		listed, err := List(ctx, fake.NewClient(t, kgo.Dialer(link.Dial)), time.Now().UnixMilli(), "t")
		if got := listed["t"][0].Offset; err != nil || got != 3 || requests.Load() != 2 {
			t.Errorf("got offset %d and %v after %d requests, want 3, the record that arrived between two requests", got, err, requests.Load())
		}
	})
}

func TestListDoesNotWaitForALeaderThatRefusesConnections(t *testing.T) {
	inListedCluster(t, func(ctx context.Context, t *testing.T, fake *kafkatest.Cluster, client *kgo.Client) {
		fake.Refuse(1)
		began := time.Now()
		listed, err := List(ctx, client, kgox.AtEnd, "t")
		if took := time.Since(began); !isDialError(err) || took > time.Second {
			t.Fatalf("got %v after %s, want a failed dial at once", err, took)
		}
		if got := listed["t"]; got[0].Offset != 3 || !isDialError(got[1].Err) {
			t.Errorf("got %+v, want offset 3 and a failed dial", got)
		}
	})
}

// clientWithDial returns a client whose connections to broker 1 come from dial.
func clientWithDial(t *testing.T, fake *kafkatest.Cluster, dial func() (net.Conn, error), options ...kgo.Opt) *kgo.Client {
	dialer := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == fake.ListenAddrs()[1] {
			return dial()
		}
		return fake.Dial(ctx, network, address)
	})
	return fake.NewClient(t, append(options, dialer)...)
}

// dialProxy connects to a proxy in front of a dead broker, which closes the connection after the first request.
func dialProxy() (net.Conn, error) {
	conn, proxy := net.Pipe()
	go func() {
		_, _ = proxy.Read(make([]byte, 1024))
		_ = proxy.Close()
	}()
	return conn, nil
}

func TestListDoesNotWaitForALeaderThatClosesNewConnections(t *testing.T) {
	inListedCluster(t, func(ctx context.Context, t *testing.T, fake *kafkatest.Cluster, _ *kgo.Client) {
		client := clientWithDial(t, fake, dialProxy)
		// kgo retries such connections only after a broker other than a seed has responded.
		if _, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.Broker(0)); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		listed, err := List(ctx, client, kgox.AtEnd, "t")
		if took := time.Since(began); !errors.Is(err, io.EOF) || took > time.Second {
			t.Fatalf("got %v after %s, want a closed connection at once", err, took)
		}
		if got := listed["t"][0].Offset; got != 3 {
			t.Errorf("got offset %d from the other leader, want 3", got)
		}
	})
}

func TestListRetriesALeaderThatMayComeBack(t *testing.T) {
	for name, dial := range map[string]func() (net.Conn, error){
		"a dial timeout":                  func() (net.Conn, error) { return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded} },
		"a proxy with kgo.AlwaysRetryEOF": dialProxy,
	} {
		t.Run(name, func(t *testing.T) {
			inListedCluster(t, func(ctx context.Context, t *testing.T, fake *kafkatest.Cluster, _ *kgo.Client) {
				began := time.Now()
				client := clientWithDial(t, fake, func() (net.Conn, error) {
					if time.Since(began) < 3*time.Second {
						return dial()
					}
					return fake.Dial(ctx, "tcp", fake.ListenAddrs()[1])
				}, kgo.AlwaysRetryEOF())
				listed, err := List(ctx, client, kgox.AtEnd, "t")
				if err != nil || listed.Error() != nil {
					t.Errorf("got %+v and %v, want no error", listed, err)
				}
			})
		})
	}
}

func TestListRecoversFromOtherFailures(t *testing.T) {
	for name, fail := range map[string]func(*testing.T, *kafkatest.Cluster){
		"a new leader": moveToBroker2,
		"a leader that hangs, and is replaced": func(t *testing.T, fake *kafkatest.Cluster) {
			fake.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				return nil, nil, fake.CurrentNode() == 0
			})
			moveToBroker2(t, fake)
		},
		"broken connections": func(_ *testing.T, fake *kafkatest.Cluster) {
			for node := range int32(2) {
				fake.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
					return nil, io.EOF, fake.CurrentNode() == node
				})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inListedCluster(t, func(ctx context.Context, t *testing.T, fake *kafkatest.Cluster, client *kgo.Client) {
				fail(t, fake)
				listed, err := List(ctx, client, kgox.AtEnd, "t")
				if err != nil || listed.Error() != nil || listed["t"][0].Offset != 3 {
					t.Errorf("got %+v and %v, want offset 3 and no error", listed, err)
				}
			})
		})
	}
}

func moveToBroker2(t *testing.T, fake *kafkatest.Cluster) {
	if err := fake.MoveTopicPartition("t", 0, 2); err != nil {
		t.Fatal(err)
	}
}
