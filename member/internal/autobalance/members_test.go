package autobalance_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestWithRealMembers(t *testing.T) {
	skipIfQuick(t)
	utilizations := []float64{0.8, 0.9}
	if *seedCount == 0 {
		utilizations = utilizations[1:] // the harder one suffices for `make full`
	}
	testRegularLoads(t, utilizations, func(s scenario, t *testing.T, _ uint64) (r result) {
		membertest.Test(t, func(t *testing.T, k *membertest.Kafka) { r = s.runMembers(t, k) })
		return r
	})
}

// runMembers runs an hour of regular arrivals with eight real members, on in-process brokers.
func (s scenario) runMembers(t *testing.T, k *membertest.Kafka) (r result) {
	k.CreateTopic("t", s.partitions)
	began := time.Now()
	now := func() float64 { return time.Since(began).Seconds() }
	var (
		mu      sync.Mutex
		waiting = make([][]float64, s.partitions) // when each unhandled record was written
		next    = make([]int64, s.partitions)
		owners  = make([]int, s.partitions)
		waits   []float64
		running sync.WaitGroup
	)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	for i := range 8 {
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: !s.off, Concurrency: s.concurrency, MaxBatch: 5,
			Client: append(k.Client(), kgo.FetchMaxWait(5*time.Second), kgo.ClientID(fmt.Sprint("m", i)))})
		if err != nil {
			t.Fatal(err)
		}
		handle := func(_ context.Context, record *kgo.Record) error {
			n := int(record.Partition)
			mu.Lock()
			if record.Offset != next[n] {
				t.Errorf("got offset %d of partition %d, want %d", record.Offset, n, next[n])
			} else if wait := now() - waiting[n][0]; ctx.Err() == nil {
				if r.longest = max(r.longest, wait); now() > s.settle {
					if waits = append(waits, wait); owners[n] != i {
						r.moves++
					}
				}
				waiting[n], owners[n] = waiting[n][1:], i
			}
			next[n] = record.Offset + 1
			mu.Unlock()
			took := s.cost(n, now())
			if s.speed != nil {
				took /= s.speed(i, now())
			}
			time.Sleep(time.Duration(took * float64(time.Second)))
			return nil
		}
		running.Go(func() {
			if err := m.RunUntil(ctx, member.Each(handle)); err != nil {
				t.Errorf("RunUntil returned %v, want nil", err)
			}
		})
	}

	time.Sleep(time.Duration(s.silence) * time.Second)
	due := make([]float64, s.partitions)
	for n := range due {
		due[n] = math.Mod(float64(n)*0.618, 1)
	}
	for tick := time.Tick(time.Second); now() < 3600; <-tick {
		var records []*kgo.Record
		mu.Lock()
		for n := range due {
			for due[n] += s.rate(n, now()); due[n] >= 1; due[n]-- {
				records, waiting[n] = append(records, &kgo.Record{Topic: "t", Partition: int32(n)}), append(waiting[n], now())
			}
		}
		mu.Unlock()
		k.ProduceRecords(records...)
	}
	stop()
	running.Wait()
	for _, at := range slices.Concat(waiting...) {
		waits = append(waits, now()-at)
	}
	slices.Sort(waits)
	r.p99 = waits[len(waits)*99/100]
	return r
}
