package scenarios

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// A requestQuota emulates request_percentage for clients that share a client ID. As in Kafka, each broker measures
// the last ten seconds, a connection over the limit is muted for at most a second, and a throttled fetch has no records.
type requestQuota struct {
	cluster *kafkatest.Cluster
	limit   float64 // requests per second and broker

	mu     sync.Mutex
	recent map[string][]time.Time // by the broker's address
}

func (q *requestQuota) charge(broker string) (throttle time.Duration) {
	const window = 10 * time.Second
	q.mu.Lock()
	defer q.mu.Unlock()
	recent := slices.DeleteFunc(q.recent[broker], func(at time.Time) bool { return time.Since(at) > window })
	q.recent[broker] = append(recent, time.Now())
	excess := float64(len(recent)+1)/window.Seconds()/q.limit - 1
	return min(max(time.Duration(excess*float64(window)), 0), time.Second).Truncate(time.Millisecond)
}

func (q *requestQuota) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := q.cluster.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &quotaConn{Conn: conn, quota: q, broker: address, awaited: make(chan kmsg.Response, 100)}, nil
}

// A quotaConn relies on kgo writing each request at once.
type quotaConn struct {
	net.Conn
	quota      *requestQuota
	broker     string
	awaited    chan kmsg.Response
	mutedUntil atomic.Int64 // in Unix nanoseconds
	unread     bytes.Reader
}

func (c *quotaConn) Write(request []byte) (int, error) {
	time.Sleep(time.Until(time.Unix(0, c.mutedUntil.Load())))
	response := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(request[4:])))
	response.SetVersion(int16(binary.BigEndian.Uint16(request[6:])))
	c.awaited <- response
	return c.Conn.Write(request)
}

func (c *quotaConn) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		var size uint32
		if err := binary.Read(c.Conn, binary.BigEndian, &size); err != nil {
			return 0, err
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(c.Conn, frame); err != nil {
			return 0, err
		}
		frame = c.throttle(frame, <-c.awaited)
		c.unread.Reset(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	}
	return c.unread.Read(p)
}

func (c *quotaConn) throttle(frame []byte, response kmsg.Response) []byte {
	throttle := c.quota.charge(c.broker)
	throttled, ok := response.(kmsg.SetThrottleResponse)
	header := 4
	if response.IsFlexible() {
		header++
	}
	if throttle == 0 || !ok || response.Key() == kmsg.ApiVersions.Int16() || response.ReadFrom(frame[header:]) != nil {
		return frame
	}
	c.mutedUntil.Store(time.Now().Add(throttle).UnixNano())
	throttled.SetThrottle(int32(throttle.Milliseconds()))
	if fetch, ok := response.(*kmsg.FetchResponse); ok {
		fetch.Topics = nil
	}
	return response.AppendTo(slices.Clone(frame[:header]))
}

const (
	quotaMembers = 5
	quotaRecords = 90
)

// runUnderQuota produces a record per second for a new group, and returns how many were handled 30 s later.
func runUnderQuota(t *testing.T, brokers int, limit float64, hooks member.HooksConfig) (handled int32, last *member.Member) {
	const partitions = 3 * quotaMembers
	cluster := kafkatest.NewCluster(t, kfake.NumBrokers(brokers), kfake.SeedTopics(partitions, "t"))
	quota := &requestQuota{cluster: cluster, limit: limit, recent: make(map[string][]time.Time)}
	var seen [quotaRecords]atomic.Bool
	var count atomic.Int32
	handler := member.Each(func(_ context.Context, r *kgo.Record) error {
		if !seen[r.Value[0]].Swap(true) {
			count.Add(1)
		}
		return nil
	})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for range quotaMembers {
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: cluster.Client(kgo.Dialer(quota.dial)), HooksConfig: hooks})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() { _ = m.RunUntil(t.Context(), handler) })
		last = m
		time.Sleep(1370 * time.Millisecond)
	}
	time.Sleep(40 * time.Second)
	producer := cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range quotaRecords {
		record := &kgo.Record{Topic: "t", Partition: int32(i % partitions), Value: []byte{byte(i)}}
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
	}
	time.Sleep(30 * time.Second)
	return count.Load(), last
}

// An idle member fetches twice per second, and a term with Lead heartbeats as often.
func TestQuotaLeavesRoomForFetches(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, brokers := range []int{1, 3} {
		t.Run(fmt.Sprint(brokers, " brokers"), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				handled, m := runUnderQuota(t, brokers, 3.5*quotaMembers+2, member.HooksConfig{Lead: leadUntilCanceled})
				if h := m.Health(); handled != quotaRecords || h.Err != nil {
					t.Errorf("got %d records and the health %q, want %d and no error", handled, h, quotaRecords)
				}
			})
		})
	}
}

func TestQuotaIsNamedInHealth(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, m := runUnderQuota(t, 1, quotaMembers, member.HooksConfig{})
		if h := m.Health(); !strings.Contains(h.String(), "raise its quota") {
			t.Errorf("the member is %v, want it to name the quota", h)
		}
	})
}
