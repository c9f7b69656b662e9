package members

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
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
	testRegularLoads(t, utilizations, func(s scenario, t *testing.T, seed uint64) (r result) {
		membertest.Test(t, func(t *testing.T, k *membertest.Kafka) { r = s.runMembers(t, k, seed) })
		return r
	})
}

// runMembers runs the scenario with real members, on in-process brokers.
func (s scenario) runMembers(t *testing.T, k *membertest.Kafka, seed uint64) (r result) {
	s = s.withDefaults()
	cfg := member.Config{Group: "g", AutoBalance: !s.off, Concurrency: s.concurrency, MaxBatch: cmp.Or(s.batch, 5)}
	if s.control {
		cfg.Protocols = []member.Protocol{{Assignor: balanced}}
	}
	if s.arrivals != nil {
		cfg.CommitInterval = 5 * time.Second // saves CPU
	}
	for _, topic := range s.topics() {
		k.CreateTopic(topic.Name, int(topic.Partitions))
		cfg.Topics = append(cfg.Topics, topic.Name)
	}
	began := time.Now()
	now := func() float64 { return time.Since(began).Seconds() }
	sleep := func(seconds float64) { time.Sleep(time.Duration(seconds * float64(time.Second))) }
	cfg.OnEvent = func(e member.Event) {
		if *trace && e.Kind == member.EventLoadRebalance {
			t.Logf("%4.0f s: %s %.2v", now(), e.Reason, e.Loads)
		}
	}
	type state struct {
		written []float64
		next    int
		owner   int
		moved   float64
		random  *rand.Rand
	}
	var (
		mu      sync.Mutex
		parts   = make([]state, s.partitions)
		waits   []float64
		stops   []context.CancelFunc
		running sync.WaitGroup
	)
	for n := range parts {
		parts[n] = state{owner: -1, random: rand.New(rand.NewPCG(seed, uint64(n)))}
	}
	// begin counts the waits of a call's records, unless they are redelivered, and returns its duration.
	begin := func(id int, records ...*kgo.Record) float64 {
		mu.Lock()
		defer mu.Unlock()
		n, first := int(records[0].Partition), int(records[0].Offset)
		if records[0].Topic == "u" {
			n += s.split
		}
		p := &parts[n]
		wronglyRedelivered := first < p.next && s.hang.to == 0 && s.changes == nil
		if first > p.next || wronglyRedelivered {
			t.Errorf("got offset %d of partition %d, want %d", first, n, p.next)
		}
		if p.owner != id && (p.owner >= 0 || id >= s.members) {
			p.moved = now()
			if now() > s.settle {
				r.moves++
			}
		}
		for p.owner = id; p.next < first+len(records) && now() < s.length; p.next++ {
			wait := now() - p.written[p.next]
			r.longest = max(r.longest, wait)
			if now() > s.settle {
				waits = append(waits, wait)
			}
		}
		return s.duration(p.random, id, n, len(records), now(), p.moved)
	}
	start := func() {
		id := len(stops)
		cfg.Client = append(k.Client(), kgo.FetchMaxWait(10*time.Second), kgo.ClientID(fmt.Sprintf("m%02d", id)))
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		handle := func(ctx context.Context, records []*kgo.Record) error {
			select {
			case <-time.After(time.Duration(begin(id, records...) * float64(time.Second))):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		handler := member.Handler(handle)
		if s.batch == 0 {
			handler = member.Each(func(ctx context.Context, record *kgo.Record) error { return handle(ctx, []*kgo.Record{record}) })
		}
		ctx, stop := context.WithCancel(t.Context())
		stops = append(stops, stop)
		running.Go(func() {
			if err := m.RunUntil(ctx, handler); err != nil && ctx.Err() == nil {
				t.Errorf("RunUntil returned %v, want it to run until it is stopped", err)
			}
		})
	}
	for range s.members {
		start()
	}

	arrivals := s.arrivals
	tick := arrivalTick
	changes := s.changes
	if arrivals == nil {
		arrivals, tick = s.regularArrivals(), 1
	}
	sleep(s.silence)
	for _, written := range arrivals {
		for ; len(changes) > 0 && changes[0].at <= now(); changes = changes[1:] {
			if changes[0].member == joins {
				start()
			} else {
				stops[changes[0].member]()
			}
		}
		records := make([]*kgo.Record, len(written))
		mu.Lock()
		for i, n := range written {
			topic, number := s.locate(n)
			records[i], parts[n].written = &kgo.Record{Topic: topic, Partition: number}, append(parts[n].written, now())
		}
		mu.Unlock()
		next := now() + tick
		k.ProduceRecords(records...)
		sleep(next - now())
	}
	for _, stop := range stops {
		stop()
	}
	running.Wait()
	for _, p := range parts {
		for _, at := range p.written[p.next:] {
			waits = append(waits, s.length-at)
		}
	}
	slices.Sort(waits)
	r.p99 = waits[len(waits)*99/100]
	return r
}

// regularArrivals returns the partitions of the records of each second.
func (s scenario) regularArrivals() (arrivals [][]int) {
	due := make([]float64, s.partitions)
	for n := range due {
		due[n] = math.Mod(float64(n)*0.618, 1)
	}
	for at := s.silence; at < s.length; at++ {
		var written []int
		for n := range due {
			for due[n] += s.rate(n, at); due[n] >= 1; due[n]-- {
				written = append(written, n)
			}
		}
		arrivals = append(arrivals, written)
	}
	return arrivals
}
