package fetch_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// fetchCounter is a kgo hook that counts fetches.
type fetchCounter struct{ atomic.Int64 }

func (c *fetchCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.Fetch {
		c.Add(1)
	}
}

// A slowStarter is a partition handler whose Start takes 100 ms.
type slowStarter struct{}

func (slowStarter) Start(context.Context, member.FencingToken) (int64, error) {
	time.Sleep(100 * time.Millisecond)
	return member.Committed, nil
}
func (slowStarter) Handle(context.Context, []*kgo.Record) error { return nil }
func (slowStarter) Close(context.Context, error) error          { return nil }

// The member owns an idle partition, whose fetch the broker holds for 20 s.
func TestNoRecordWaitsForAParkedFetch(t *testing.T) {
	const parked, allowed = 20 * time.Second, 50 * time.Millisecond
	for name, c := range map[string]struct {
		start time.Duration                   // how long Start takes; 0 for a plain handler
		first func(*membertest.Member, int32) // called after the move, before the record is produced
		then  func(*membertest.Member, int32) // called a second after that
		back  int64                           // how far kgo.AdjustFetchOffsetsFn moves the start
		want  int
	}{
		"a move":            {want: 1},
		"a move with Start": {start: 100 * time.Millisecond, want: 1},
		"a relative start":  {back: 1, want: 2},
		"Seek":              {then: func(m *membertest.Member, p int32) { _ = m.Seek("t", p, 1) }, want: 2},
		"Resume": {
			first: func(m *membertest.Member, p int32) { m.Pause("t", p) },
			then:  func(m *membertest.Member, p int32) { m.Resume("t", p) }, want: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				kafka.ProduceRecords(&kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t", Partition: 1})
				start := func(opts ...kgo.Opt) *membertest.Member {
					cfg := member.Config{Group: "g", Topics: []string{"t"}, HandOver: true, Client: append(opts, kgo.FetchMaxWait(parked))}
					if c.start == 0 {
						return kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
					}
					return kafka.StartPartitions(cfg, func(context.Context, member.Partition) (member.PartitionHandler, error) { return slowStarter{}, nil })
				}
				var fetches fetchCounter
				m := start(kgo.WithHooks(&fetches), kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
					for partition, offset := range offsets["t"] {
						offsets["t"][partition] = offset.Relative(-c.back)
					}
					return offsets, nil
				}))
				m.WaitCommitted()
				other := start()
				time.Sleep(5 * time.Second)
				if err := other.Stop(); err != nil {
					t.Fatal(err)
				}
				var moved int32
				for _, e := range other.Events() {
					if e.Kind == member.EventAssigned && len(e.Assigned) > 0 {
						moved = e.Assigned[0].Partitions[0]
					}
				}
				if c.first != nil {
					time.Sleep(time.Second)
					c.first(m, moved)
				}
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: moved})
				if c.then != nil {
					time.Sleep(time.Second)
					c.then(m, moved)
				}
				time.Sleep(c.start + allowed)
				if got := len(m.Handled()) - 2; got != c.want {
					t.Errorf("got %d records of the moved partition after %s, want %d", got, allowed, c.want)
				}

				time.Sleep(parked)
				fetches.Store(0)
				time.Sleep(10 * parked)
				if fetches.Load() > 10 {
					t.Errorf("the idle member sent %d fetches in ten fetch waits, want 10", fetches.Load())
				}
			})
		})
	}
}

// Partition 0 is not fetched for a while, and the broker holds the fetch of the idle partition 1.
func TestWakeAfterAPartitionWasNotFetched(t *testing.T) {
	const records = 20
	for name, c := range map[string]struct {
		stops bool // OnFailure stops the partition; otherwise it is paused until its queue is full
		seek  int64
	}{
		"Resume of a stopped partition": {stops: true},
		"Resume with a full queue":      {},
		"Seek while stopped":            {stops: true, seek: 5},
		"Seek with a full queue":        {seek: 5},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				var broken atomic.Bool
				broken.Store(c.stops)
				m := kafka.Start(member.Config{
					Group: "g", Topics: []string{"t"}, BufferBytes: 1 << 20, Attempts: 1, Client: []kgo.Opt{kgo.FetchMaxWait(20 * time.Second)},
					OnFailure: func(context.Context, member.Failure) member.Decision { return member.StopPartition },
				}, func(context.Context, []*kgo.Record) error {
					if broken.Load() {
						return errors.New("the database is down")
					}
					return nil
				})
				time.Sleep(5 * time.Second)
				if !c.stops {
					m.Pause("t", 0)
				}
				for range records {
					kafka.ProduceRecords(&kgo.Record{Topic: "t", Value: make([]byte, 60<<10)})
					time.Sleep(100 * time.Millisecond)
				}
				if c.seek > 0 {
					if err := m.Seek("t", 0, c.seek); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
				}
				broken.Store(false)
				m.Resume("t", 0)
				time.Sleep(2 * time.Second)
				if got, want := len(m.Handled()), records-int(c.seek); got != want {
					t.Errorf("got %d records 2s after Resume, want %d", got, want)
				}
			})
		})
	}
}
