package members

import (
	"cmp"
	"context"
	"errors"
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

// This file compares Member.Scale with a scaler that follows lag. Each drives a model of Kubernetes'
// HorizontalPodAutoscaler, which starts and stops real members in virtual time.

const (
	scalePartitions          = 36
	minReplicas, maxReplicas = 2, 16
	recordTime               = 200 * time.Millisecond
	lagPerReplica            = 50
)

// A scaleScenario is a load on members that handle one record at a time.
type scaleScenario struct {
	name         string
	members      int
	from, length time.Duration // results count after from
	rate         func(at time.Duration, partition int) float64
	handle       func(d *deployment, p *pod, r *kgo.Record) error // if nil, a record takes recordTime
	each         func(d *deployment)                              // every second
	config       func(*member.Config)
	ticks        int  // produce requests per second; 1 if 0
	batches      bool // half of the time of a full batch is per call

	// The requirements for Member.Scale.
	least, most, rebalances int
	p99                     float64
	limit                   member.ScaleLimit // is reported at some time
}

func scaleScenarios(seed uint64) []scaleScenario {
	random := rand.New(rand.NewPCG(seed, 0))
	weights := make([]float64, scalePartitions)
	total := 0.0
	for n := range weights {
		weights[n] = min(math.Exp(1.2*random.NormFloat64()), 6)
		total += weights[n]
	}
	skewed := func(_ time.Duration, n int) float64 { return 21 * weights[n] / total }
	even := func(time.Duration, int) float64 { return 21.0 / scalePartitions }
	database := func(d *deployment, _ *pod, _ *kgo.Record) error {
		d.connections <- struct{}{}
		if at := d.now(); at > 5*time.Minute && at < 25*time.Minute {
			time.Sleep(recordTime * 6 / 10)
		}
		time.Sleep(recordTime)
		<-d.connections
		return nil
	}
	const m, many = time.Minute, math.MaxInt
	tripled := func(at time.Duration, _ int) float64 {
		if at > 10*m && at < 30*m {
			return 30.0 / scalePartitions
		}
		return 10.0 / scalePartitions
	}
	return []scaleScenario{
		// AutoBalance's first plan can leave a member barely at risk, which takes many minutes to measure. One late
		// correction is therefore allowed. It takes two cooperative rebalances.
		{name: "steady", members: 6, from: 10 * m, length: 60 * m, rate: skewed, least: 6, most: 6, rebalances: 2, p99: 5},
		{name: "tripled", members: 3, from: 5 * m, length: 50 * m, least: 3, most: 10, rebalances: 12, p99: 90, rate: tripled},
		{name: "pool", members: 3, from: 5 * m, length: 50 * m, least: 3, most: 10, rebalances: 12, p99: 90, rate: tripled, config: concurrency(0),
			handle: func(_ *deployment, p *pod, _ *kgo.Record) error {
				p.pool <- struct{}{}
				time.Sleep(recordTime)
				<-p.pool
				return nil
			}},
		{name: "batches", members: 6, from: 5 * m, length: 25 * m, rate: even, batches: true, least: 6, most: 6, rebalances: many},
		{name: "backlog", members: 6, from: 5 * m, length: 30 * m, least: 6, most: 10, rebalances: 12,
			rate: func(at time.Duration, n int) float64 {
				if at == 6*m {
					return 200
				}
				return even(at, n)
			}},
		{name: "database", members: 6, from: 5 * m, length: 50 * m, rate: skewed, handle: database, least: 6, most: 9, rebalances: many, limit: member.ScaleLimitDownstream},
		{name: "leaderloss", members: 6, from: 5 * m, length: 30 * m, rate: skewed, handle: database, least: 6, most: 9, rebalances: many, limit: member.ScaleLimitDownstream,
			each: func(d *deployment) { // each leader is replaced as soon as it reports the ceiling, at most every 3 minutes
				if i, s := d.leader(); s.Limit == member.ScaleLimitDownstream && d.now() > d.replaced+3*m {
					d.replace(i)
				}
			}},
		{name: "poison", members: 6, from: 5 * m, length: 25 * m, rate: even, least: 6, most: 6, rebalances: many,
			handle: func(_ *deployment, _ *pod, r *kgo.Record) error {
				time.Sleep(recordTime)
				if r.Partition == 7 && r.Offset == 200 {
					return errors.New("poison")
				}
				return nil
			}},
		{name: "oversized", members: 6, from: 5 * m, length: 25 * m, least: 6, most: 6, rebalances: many, limit: member.ScaleLimitPartitions,
			rate: func(_ time.Duration, n int) float64 {
				if n == 7 {
					return 7
				}
				return 0.4
			}},
		{name: "cold", members: 6, from: 5 * m, length: 25 * m, rate: even, least: 6, most: 6, rebalances: many,
			handle: func(d *deployment, p *pod, r *kgo.Record) error {
				if p.since[r.Partition] == 0 {
					p.since[r.Partition] = d.now()
				}
				if since := p.since[r.Partition]; since > 3*m && d.now() < since+2*m {
					time.Sleep(2 * recordTime)
				}
				time.Sleep(recordTime)
				return nil
			},
			each: func(d *deployment) { // a rolling deploy
				if d.now() > 6*m && d.now() > d.replaced+45*time.Second && d.pods[0].started < m {
					d.replace(0)
				}
			}},
	}
}

func concurrency(n int) func(*member.Config) {
	return func(cfg *member.Config) { cfg.Concurrency = n }
}

// These loads are steady, so the autoscaler should leave the group alone, or return to its size and stay.
func TestScaleOnKubernetes(t *testing.T) {
	skipIfQuick(t)
	const m = time.Minute
	first := func(partitions int, rate float64, until time.Duration) func(time.Duration, int) float64 {
		return func(at time.Duration, n int) float64 {
			if n >= partitions || at > until {
				return 0
			}
			return rate
		}
	}
	for _, s := range []scaleScenario{
		{name: "surge", members: 4, length: 8 * m, rate: first(12, 0.05, m), config: concurrency(0), least: 4, p99: 5,
			each: func(d *deployment) { d.rollOut(m) }},
		{name: "whole-partitions", members: 8, length: 12 * m, rate: first(8, 2.75, time.Hour), from: 5 * m, least: 8, p99: 10},
		{name: "cpu-limit", members: 5, length: 25 * m, rate: first(scalePartitions, 0.47, time.Hour), ticks: 10, config: concurrency(8), least: 3, p99: 40,
			handle: func(_ *deployment, p *pod, _ *kgo.Record) error {
				p.cpu.compute(recordTime / 2)
				return nil
			}},
	} {
		t.Run(s.name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
				d := &deployment{scaleScenario: s, t: t, k: k, began: time.Now()}
				p99 := d.run(rand.New(rand.NewPCG(*firstSeed, 99)))
				sizes := slices.Compact(d.sizes)
				t.Logf("replicas %v, p99 %.1f s", sizes, p99)
				if slices.Min(sizes) < s.least || slices.Max(sizes) > s.members || len(sizes) > 3 || p99 > s.p99 {
					t.Errorf("got replicas %v and a p99 wait of %.1f s, want %d to %d, at most two changes, and %.0f s", sizes, p99, s.least, s.members, s.p99)
				}
			})
		})
	}
}

// A cpuLimit is a container with two threads and half a CPU. It runs at full speed until it has used the
// quota of the current period.
type cpuLimit struct {
	threads chan struct{}

	mu        sync.Mutex
	periodEnd time.Time
	quota     time.Duration
}

func (c *cpuLimit) compute(work time.Duration) {
	c.threads <- struct{}{}
	defer func() { <-c.threads }()
	for work > 0 {
		slice, periodEnd := c.take(work)
		time.Sleep(slice)
		work -= slice
		if work > 0 {
			time.Sleep(time.Until(periodEnd))
		}
	}
}

func (c *cpuLimit) take(work time.Duration) (slice time.Duration, periodEnd time.Time) {
	const period = 500 * time.Millisecond // five times Linux's, so that fewer and longer records suffice
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); !now.Before(c.periodEnd) {
		c.periodEnd = now.Truncate(period).Add(period)
		c.quota = period / 2
	}
	slice = min(work, c.quota)
	c.quota -= slice
	return slice, c.periodEnd
}

func TestAutoscaling(t *testing.T) {
	skipIfQuick(t)
	for _, s := range scaleScenarios(*firstSeed) {
		var lagP99, lagMinutes float64
		for _, by := range []string{"lag", "needed"} {
			t.Run(s.name+"/"+by, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
					d := &deployment{scaleScenario: s, t: t, k: k, byLag: by == "lag", began: time.Now(), connections: make(chan struct{}, 6)}
					p99 := d.run(rand.New(rand.NewPCG(*firstSeed, 99)))
					least := slices.Min(d.sizes)
					most := slices.Max(d.sizes)
					minutes := 0.0
					for _, n := range d.sizes {
						minutes += float64(n) / 60
					}
					t.Logf("%d to %d members, %.0f member-minutes, %d rebalances, p99 %.1f s", least, most, minutes, d.rebalanced, p99)
					if d.byLag {
						lagP99, lagMinutes = p99, minutes
						return
					}
					if lagMinutes > 0 && minutes >= lagMinutes {
						t.Errorf("got %.0f member-minutes, want fewer than the lag scaler's %.0f", minutes, lagMinutes)
					}
					if lagP99 > 0 && s.limit == member.ScaleLimitDownstream && p99 > lagP99 {
						t.Errorf("got a p99 wait of %.1f s, want at most the lag scaler's %.1f s", p99, lagP99)
					}
					if least < s.least || most > s.most {
						t.Errorf("got %d to %d members, want %d to %d", least, most, s.least, s.most)
					}
					if d.rebalanced > s.rebalances {
						t.Errorf("got %d rebalances, want at most %d", d.rebalanced, s.rebalances)
					}
					if s.p99 > 0 && p99 > s.p99 {
						t.Errorf("got a p99 wait of %.1f s, want at most %.0f s", p99, s.p99)
					}
					if !d.limitSeen {
						t.Errorf("got only other limits, want %s", s.limit)
					}
				})
			})
		}
	}
}

type pod struct {
	*member.Member
	stop    func()
	pool    chan struct{}
	cpu     cpuLimit
	started time.Duration
	since   [scalePartitions]time.Duration // of the first record; for the handler
}

type deployment struct {
	scaleScenario
	t           *testing.T
	k           *membertest.Kafka
	byLag       bool
	began       time.Time
	connections chan struct{} // to a database that all members share
	running     sync.WaitGroup

	pods      []*pod
	starting  []time.Duration // when each will join
	replaced  time.Duration
	surge     int   // pods above the replica count
	needed    int   // the last value, as a query that bridges leader changes returns it
	desired   []int // by the autoscaler's recent checks
	sizes     []int // of each second
	limitSeen bool

	mu         sync.Mutex
	written    [scalePartitions][]time.Duration
	handled    [scalePartitions]int
	waits      []float64
	generation int32
	rebalanced int
}

func (d *deployment) now() time.Duration { return time.Since(d.began) }

// run returns the p99 wait in seconds. A record that is never handled waits until the end.
func (d *deployment) run(random *rand.Rand) float64 {
	d.k.CreateTopic("t", scalePartitions)
	d.starting = make([]time.Duration, d.members)
	var due [scalePartitions]float64
	for n := range due {
		due[n] = -random.ExpFloat64()
	}
	for second, tick := 0, time.Tick(time.Second); d.now() < d.length; second++ {
		for ; len(d.starting) > 0 && d.starting[0] <= d.now(); d.starting = d.starting[1:] {
			d.start()
		}
		if second >= 20 {
			ticks := max(d.ticks, 1)
			for i := range ticks {
				if i > 0 {
					time.Sleep(time.Second / time.Duration(ticks))
				}
				d.produce(random, &due, 1/float64(ticks))
			}
			if d.each != nil {
				d.each(d)
			}
			if second%15 == 0 {
				d.autoscale()
			}
		}
		if d.now() >= d.from {
			d.sizes = append(d.sizes, d.replicas())
		}
		<-tick
	}
	d.mu.Lock()
	waits := slices.Clone(d.waits)
	for n, written := range d.written {
		for _, at := range written[d.handled[n]:] {
			waits = append(waits, (d.now() - at).Seconds())
		}
	}
	d.mu.Unlock()
	for len(d.pods) > 0 {
		d.stop(0)
	}
	d.running.Wait()
	slices.Sort(waits)
	return waits[len(waits)*99/100]
}

// produce writes some seconds of Poisson arrivals.
func (d *deployment) produce(random *rand.Rand, due *[scalePartitions]float64, seconds float64) {
	var records []*kgo.Record
	d.mu.Lock()
	for n := range due {
		for due[n] += seconds * d.rate(d.now(), n); due[n] >= 0; due[n] -= random.ExpFloat64() {
			records, d.written[n] = append(records, &kgo.Record{Topic: "t", Partition: int32(n)}), append(d.written[n], d.now())
		}
	}
	d.mu.Unlock()
	d.k.ProduceRecords(records...)
}

// autoscale is one check of a HorizontalPodAutoscaler with the default behavior: a tolerance of 10%, at
// most a doubling or 4 more pods, and a scale-down window of 300 s. A pod takes 30 s to start.
func (d *deployment) autoscale() {
	n, lag := d.replicas(), 0
	d.mu.Lock()
	for p := range d.written {
		lag += len(d.written[p]) - d.handled[p]
	}
	d.mu.Unlock()
	_, s := d.leader()
	d.needed, d.limitSeen = cmp.Or(s.Needed, d.needed), d.limitSeen || s.Limit == d.limit
	if *trace {
		d.t.Logf("%4.0f s: %d members, lag %d, needed %d, work %.2f, limit %s", d.now().Seconds(), n, lag, s.Needed, s.Work, s.Limit)
	}
	metric := float64(cmp.Or(d.needed, n))
	if d.byLag {
		metric = float64(lag) / lagPerReplica
	}
	want := min(max(int(math.Ceil(metric)), minReplicas), maxReplicas)
	if math.Abs(metric/float64(n)-1) <= 0.1 {
		want = n
	}
	d.desired = append(d.desired[max(len(d.desired)-19, 0):], want)
	for size := n; size < min(want, max(2*n, n+4)); size++ {
		d.starting = append(d.starting, d.now()+30*time.Second)
	}
	for ; n > slices.Max(d.desired); n-- {
		if len(d.starting) > 0 {
			d.starting = d.starting[:len(d.starting)-1]
		} else {
			d.stop(len(d.pods) - 1)
		}
	}
}

func (d *deployment) leader() (int, member.Scale) {
	for i, p := range d.pods {
		if s, ok := p.Scale(); ok {
			return i, s
		}
	}
	return -1, member.Scale{}
}

func (d *deployment) start() {
	cfg := member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true, Concurrency: 1, MaxBatch: 5, CommitInterval: 3 * time.Second,
		Client:    append(d.k.Client(), kgo.FetchMaxWait(5*time.Second), kgo.DisableClientMetrics(), kgo.ClientID(fmt.Sprint("m", d.now().Seconds(), "-", len(d.pods)))),
		OnFailure: func(context.Context, member.Failure) member.Decision { return member.Retry }}
	cfg.OnEvent = func(e member.Event) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if e.Kind == member.EventAssigned && e.Generation > d.generation && d.now() >= d.from && d.now() < d.length {
			d.generation, d.rebalanced = e.Generation, d.rebalanced+1
		}
		if *trace && e.Kind == member.EventLoadRebalance {
			d.t.Logf("%4.0f s: %s", d.now().Seconds(), e.Reason)
		}
	}
	if d.config != nil {
		d.config(&cfg)
	}
	m, err := member.New(cfg)
	if err != nil {
		d.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &pod{Member: m, stop: stop, pool: make(chan struct{}, 1), started: d.now()}
	p.cpu.threads = make(chan struct{}, 2)
	d.pods = append(d.pods, p)
	handler := member.Each(func(_ context.Context, r *kgo.Record) error { return d.consume(p, r) })
	if d.batches {
		handler = func(_ context.Context, records []*kgo.Record) error {
			time.Sleep(time.Duration(cfg.MaxBatch+len(records)) * recordTime / 2)
			d.finish(records...)
			return nil
		}
	}
	d.running.Go(func() {
		if err := m.RunUntil(ctx, handler); err != nil {
			d.t.Errorf("RunUntil returned %v, want nil", err)
		}
	})
}

func (d *deployment) consume(p *pod, r *kgo.Record) error {
	if d.handle == nil {
		time.Sleep(recordTime)
	} else if err := d.handle(d, p, r); err != nil {
		return err
	}
	d.finish(r)
	return nil
}

func (d *deployment) finish(records ...*kgo.Record) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range records {
		if n := r.Partition; int(r.Offset) == d.handled[n] {
			d.handled[n]++
			if d.written[n][r.Offset] >= d.from {
				d.waits = append(d.waits, (d.now() - d.written[n][r.Offset]).Seconds())
			}
		}
	}
}

func (d *deployment) stop(i int) {
	d.pods[i].stop()
	d.pods = slices.Delete(d.pods, i, i+1)
}

func (d *deployment) replace(i int) {
	d.stop(i)
	d.starting, d.replaced = append(d.starting, d.now()+30*time.Second), d.now()
}

func (d *deployment) replicas() int { return len(d.pods) + len(d.starting) - d.surge }

// rollOut takes the next step in replacing the pods that are older than a release, with a maxSurge of 1 and a
// minReadySeconds of 30.
func (d *deployment) rollOut(release time.Duration) {
	switch {
	case d.now() < release || d.pods[0].started >= release || len(d.starting) > 0:
	case d.surge == 0:
		d.surge = 1
		d.starting = append(d.starting, d.now()+5*time.Second)
	case d.now() >= d.pods[len(d.pods)-1].started+30*time.Second:
		d.surge = 0
		d.stop(0)
	}
}
