package fetch

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/channel"
)

func TestDroppedFetchIsRepeatedButNotASlowOne(t *testing.T) {
	for name, c := range map[string]struct {
		fault    func(*rig, *greynet.Conn)
		size     int
		within   time.Duration
		repeated bool
	}{
		"dropped connections": {func(r *rig, c *greynet.Conn) { r.dropAll(c.Address) }, 1, 5 * time.Second, true},
		"busy disk":           {func(*rig, *greynet.Conn) { time.Sleep(8 * time.Second) }, 1, 9 * time.Second, false},
		"slow broker":         {func(r *rig, c *greynet.Conn) { r.link.Slow(c.Address, 4*time.Second) }, 1, 5 * time.Second, false},
		"stall":               {func(r *rig, _ *greynet.Conn) { r.stall(4 * time.Second) }, 1, 5 * time.Second, false},
		"large response":      {func(r *rig, _ *greynet.Conn) { r.link.SetBandwidth(10_000) }, 70_000, 9 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				producer := r.cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
				r.useLeader()
				fetches := make(chan *greynet.Conn, 1)
				r.link.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
					if key == kmsg.Fetch && conn.Address == r.address(r.cluster.LeaderFor("t", 0)) {
						r.link.OnRequest(nil)
						fetches <- conn
						c.fault(r, conn)
					}
				})
				conn, began := <-fetches, time.Now()
				time.Sleep(time.Millisecond) // for the fault
				if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, c.size)}).FirstErr(); err != nil {
					t.Fatal(err)
				}
				records := r.Client().PollFetches(t.Context()).NumRecords()
				if took := time.Since(began); records != 1 || took > c.within || conn.Open() == c.repeated {
					t.Errorf("got %d records after %s, and an open connection: %t; want 1 within %s, and %t", records, took, conn.Open(), c.within, !c.repeated)
				}
			})
		})
	}
}

func TestDroppedFetchAlsoReplacesIdleConnections(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		leader := r.useLeader()
		requests := map[string]func() error{
			"kgo": func() error {
				_, err := r.Client().Broker(int(leader.ID)).RetriableRequest(t.Context(), kgox.MetadataRequest())
				return err
			},
			"the channel": func() error {
				_, err := r.Send(t.Context(), channel.Normal, leader, kgox.MetadataRequest())
				return err
			},
		}
		if err := requests["kgo"](); err != nil {
			t.Fatal(err)
		}
		r.dropAll(leader.Address)
		time.Sleep(5 * time.Second)
		for sender, request := range requests {
			began := time.Now()
			if err := request(); err != nil || time.Since(began) > time.Second {
				t.Errorf("%s: got %v after %s, want a response within a second", sender, err, time.Since(began))
			}
		}
	})
}

// A rig is the only member of group "g", on three brokers.
type rig struct {
	*channel.Channel
	t       *testing.T
	cluster *kafkatest.Cluster
	link    *greynet.Link
}

func withRig(t *testing.T, test func(*testing.T, *rig)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(3), kfake.SeedTopics(3, "t"))
		r := &rig{Channel: channel.New(channel.Config{}), t: t, cluster: cluster, link: cluster.NewLink(t)}
		hook := new(Hook)
		client := cluster.NewClient(t,
			kgo.Dialer(r.Connections.MemberDialer(r.link.Dial, func() bool { return true })), kgo.WithHooks(hook, r.Channel),
			kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.SessionTimeout(9*time.Second), kgo.HeartbeatInterval(time.Second),
			kgo.FetchMaxWait(500*time.Millisecond),
		)
		New(Config{Client: client, Channel: r.Channel, Buffer: buffer.New(1 << 20), Hook: hook})
		time.Sleep(5 * time.Second)
		test(t, r)
	})
}

func (r *rig) address(broker int32) string { return r.cluster.ListenAddrs()[broker] }

// useLeader opens the connection to the leader of t[0] that a member has for ListOffsets.
func (r *rig) useLeader() channel.Broker {
	id := r.cluster.LeaderFor("t", 0)
	leader := channel.Broker{ID: id, Address: r.address(id)}
	if _, err := r.Send(r.t.Context(), channel.Normal, leader, kgox.MetadataRequest()); err != nil {
		r.t.Fatal(err)
	}
	return leader
}

func (r *rig) dropAll(address string) {
	for _, c := range r.link.Conns() {
		if c.Address == address {
			c.Drop()
		}
	}
}

// stall delays all traffic. Without latency, the probe's new connection would complete its handshake at the same
// instant as the delayed responses arrive, and the scheduler would decide whether the old connections look dropped.
func (r *rig) stall(d time.Duration) {
	r.link.SetLatency(time.Millisecond, 0)
	r.link.Stall(d)
}
