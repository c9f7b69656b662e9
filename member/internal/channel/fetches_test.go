package channel

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

func TestOnlyAFetchOnADroppedConnectionIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		fault    func(*rig, *greynet.Conn)
		size     int
		within   time.Duration
		repeated bool
	}{
		"dropped connection": {func(_ *rig, c *greynet.Conn) { c.Drop() }, 1, 4 * time.Second, true},
		"slow broker":        {func(r *rig, c *greynet.Conn) { r.link.Slow(c.Address, 4*time.Second) }, 1, 5 * time.Second, false},
		"stall":              {func(r *rig, _ *greynet.Conn) { r.link.Stall(4 * time.Second) }, 1, 5 * time.Second, false},
		"large response":     {func(r *rig, _ *greynet.Conn) { r.link.SetBandwidth(10_000) }, 70_000, 9 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				producer := r.cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
				fetches := make(chan *greynet.Conn, 1)
				r.link.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
					if key == kmsg.Fetch && conn.Address == r.address(r.cluster.LeaderFor("t", 0)) {
						r.link.OnRequest(nil)
						c.fault(r, conn)
						fetches <- conn
					}
				})
				conn, began := <-fetches, time.Now()
				if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, c.size)}).FirstErr(); err != nil {
					t.Fatal(err)
				}
				records := r.client.PollFetches(t.Context()).NumRecords()
				if took := time.Since(began); records != 1 || took > c.within || conn.Open() == c.repeated {
					t.Errorf("got %d records after %s, and an open connection: %t; want 1 within %s, and %t", records, took, conn.Open(), c.within, !c.repeated)
				}
			}, kgo.FetchMaxWait(500*time.Millisecond))
		})
	}
}

// With a busy disk, a broker completes handshakes at once and fetches late.
func TestSlowFetchesAreRepeatedRarely(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.keepLease()
		r.link.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
			if key == kmsg.Fetch && conn.Address == r.address(r.cluster.LeaderFor("t", 0)) {
				time.Sleep(5 * time.Second)
			}
		})
		before := r.link.Counts().Dials
		time.Sleep(2 * recheckAfter)
		if dials := r.link.Counts().Dials - before; dials > 8 {
			t.Errorf("got %d dials, want at most 8: the lease, and twice a probe, a fetch and metadata", dials)
		}
	}, kgo.FetchMaxWait(500*time.Millisecond))
}

func TestIdleConnectionsAreReplacedWithADroppedFetch(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		id := r.cluster.LeaderFor("t", 0)
		leader := Broker{id, r.address(id)}
		if _, err := r.Send(t.Context(), Cluster, leader, kgox.MetadataRequest()); err != nil {
			t.Fatal(err)
		}
		for _, c := range r.link.Conns() {
			if c.Address == leader.Address {
				c.Drop()
			}
		}
		time.Sleep(4 * time.Second)
		began := time.Now()
		if _, err := r.Send(t.Context(), Cluster, leader, kgox.MetadataRequest()); err != nil || time.Since(began) > time.Second {
			t.Errorf("got %v after %s, want a response within a second", err, time.Since(began))
		}
	}, kgo.FetchMaxWait(500*time.Millisecond))
}
