//go:build seeded

package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

const (
	memberFetchMaxWait = 500 * time.Millisecond // the default of a Member

	settlingTime = 20 * time.Second // for a group to become stable on a healthy network
	gracePeriod  = 30 * time.Second // from SIGTERM to SIGKILL, as in Kubernetes
	restartTime  = 2 * time.Second
	catchUpTime  = 5 * time.Minute // a record is lost if it is not handled this long after the faults end
)

// A score is the outcome of one side in one environment. The counts cover the fault period.
type score struct {
	handled, redelivered int
	longestWait          time.Duration // from producing a record until it was first handled, even after the fault period
	requests, dials      int
}

func (s score) String() string {
	return fmt.Sprintf("%d handled, %.1f s longest wait, %d redelivered, %d requests, %d dials",
		s.handled, s.longestWait.Seconds(), s.redelivered, s.requests, s.dials)
}

// A comparedRun plays an environment with one kind of consumer.
type comparedRun struct {
	environment
	t       *T
	c       *Cluster
	consume consumer
	rewinds bool // a consumer may commit below the offset of another
	running sync.WaitGroup

	mu        sync.Mutex
	degraded  bool // the lasting conditions apply
	processes []*comparedProcess
	seats     map[int]*comparedProcess // the latest process of each seat
	seen      map[[2]int64]bool        // by partition and offset
	score     score
}

// A comparedProcess is a consumer on its own host.
type comparedProcess struct {
	*Host
	stop   context.CancelFunc
	exited chan struct{} // closed when it has shut down, or was killed
	traps  []incident    // wait for a request; guarded by comparedRun.mu
}

// play returns the score. The phase seed shifts the timers of the consumers against the incidents.
func (r *comparedRun) play(phase uint64) score {
	r.seats, r.seen = map[int]*comparedProcess{}, map[[2]int64]bool{}
	r.c.CheckCommits()
	r.c.ledger.allowed = func(string, string, string, time.Time) bool { return r.rewinds }
	for partition := range int32(comparedPartitions) {
		leader := partition % brokers
		if r.dedicated {
			leader = 1 + partition%(brokers-1)
		}
		if err := r.c.MoveTopicPartition("t", partition, leader); err != nil {
			r.t.Fatal(err)
		}
	}
	d := dice{rand.New(rand.NewPCG(phase, 4))}
	for seat := range r.consumers {
		r.start(seat, nil, d.between(0, time.Second))
	}
	if !r.cold {
		time.Sleep(settlingTime + d.between(0, 5*time.Second))
	}

	began := time.Now()
	r.t.Logf("the first record is produced")
	time.AfterFunc(r.from, func() { r.degrade(true) })
	time.AfterFunc(r.until, func() { r.degrade(false) })
	if r.rotation > 0 {
		time.AfterFunc(r.rotation, r.rotatePassword)
	}
	r.running.Go(func() {
		for _, i := range r.incidents {
			time.Sleep(time.Until(began.Add(i.at)))
			r.inject(i)
		}
	})
	produced := r.produce()
	result := r.endFaults()

	for end := time.Now().Add(catchUpTime); r.current().handled < produced && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	final := r.current()
	if final.handled < produced {
		r.t.Errorf("%d records are handled %s after the faults ended, want all %d", final.handled, catchUpTime, produced)
	}
	result.longestWait = final.longestWait
	for _, p := range r.processes {
		p.stop()
	}
	r.running.Wait()
	return result
}

// produce writes records for the fault period, on a healthy network, and returns their number.
func (r *comparedRun) produce() (produced int) {
	client := r.c.Host("producer").Client(kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics())
	defer client.Close()
	value, began := make([]byte, recordBytes), time.Now()
	for second := time.Second; second <= faultPeriod; second += time.Second {
		records := make([]*kgo.Record, comparedPartitions)
		for i := range records {
			records[i] = &kgo.Record{Partition: int32(i), Value: value}
		}
		if err := client.ProduceSync(r.t.Context(), records...).FirstErr(); err != nil {
			r.t.Errorf("cannot produce: %v", err)
		}
		produced += len(records)
		time.Sleep(time.Until(began.Add(second)))
	}
	return produced
}

// handle is the handler of both sides.
func (r *comparedRun) handle(ctx context.Context, records []*kgo.Record) error {
	if err := Work(r.work*time.Duration(len(records)))(ctx, records); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range records {
		id := [2]int64{int64(record.Partition), record.Offset}
		if r.seen[id] {
			r.score.redelivered++
			continue
		}
		r.seen[id] = true
		r.score.handled++
		if wait := time.Since(record.Timestamp); wait > r.score.longestWait {
			r.score.longestWait = wait
			r.t.Logf("the longest wait is now %s, for offset %d of partition %d", wait.Round(time.Millisecond), record.Offset, record.Partition)
		}
	}
	return nil
}

func (r *comparedRun) current() score {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.score
}

// endFaults disarms the remaining traps, and returns the score so far.
func (r *comparedRun) endFaults() score {
	r.mu.Lock()
	defer r.mu.Unlock()
	result := r.score
	for _, p := range r.processes {
		p.traps = nil
		counts := p.Counts()
		result.requests += counts.Total()
		result.dials += counts.Dials
		r.t.Logf("%s has sent %s", p.Name, counts)
	}
	return result
}

// start starts a consumer after a delay, which begins when its predecessor, if any, has exited.
func (r *comparedRun) start(seat int, predecessor *comparedProcess, delay time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx, stop := context.WithCancel(context.Background())
	p := &comparedProcess{Host: r.c.Host(fmt.Sprint(seatName(seat), len(r.processes)+1)), stop: stop, exited: make(chan struct{})}
	r.processes, r.seats[seat] = append(r.processes, p), p
	p.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
		r.spring(p, conn, key)
		if key == kmsg.ApiVersions && r.exceedsLimit(conn.Address) {
			conn.Break()
		}
	})
	if *requests >= 0 {
		p.Logf = func(format string, args ...any) {
			if time.Since(r.t.began) >= *requests {
				r.t.Logf("    %s, %s", p.Name, fmt.Sprintf(format, args...))
			}
		}
	}
	r.condition(p)

	opts := append(p.Opts(), kgo.DisableClientMetrics(), kgo.SessionTimeout(r.session), kgo.HeartbeatInterval(r.classic))
	if r.rotation > 0 {
		opts = append(opts, kgo.SASL(plain.Auth{User: "user", Pass: "secret"}.AsMechanism()))
	}
	if r.static {
		opts = append(opts, kgo.InstanceID(seatName(seat)))
	}
	r.running.Go(func() {
		defer close(p.exited)
		if predecessor != nil {
			<-predecessor.exited
		}
		if time.Sleep(delay); ctx.Err() != nil {
			return
		}
		r.t.Logf("%s starts", p.Name)
		returned := make(chan struct{})
		r.running.Go(func() {
			defer close(returned)
			r.consume(ctx, r, p.Host, opts)
		})
		<-ctx.Done()
		select {
		case <-returned:
			r.t.Logf("%s exits", p.Name)
		case <-time.After(gracePeriod):
			p.Kill()
		}
	})
}

// exceedsLimit reports whether a broker has more connections than it accepts.
func (r *comparedRun) exceedsLimit(address string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	open := 0
	for _, p := range r.processes {
		for _, conn := range p.Conns() {
			if conn.Address == address && conn.Open() {
				open++
			}
		}
	}
	return r.maxConnections > 0 && open > r.maxConnections
}

func (r *comparedRun) rotatePassword() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.processes {
		p.RefuseLogins(r.reload)
	}
}

// degrade begins or ends the lasting conditions.
func (r *comparedRun) degrade(degraded bool) {
	r.t.Logf("the network is degraded: %t", degraded)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.degraded = degraded
	for _, p := range r.processes {
		r.condition(p)
	}
}

// condition applies the current conditions to a process; r.mu is held.
func (r *comparedRun) condition(p *comparedProcess) {
	now := environment{roundTrip: roundTrip}
	if r.degraded {
		now = r.environment
	}
	p.SetLatency(now.roundTrip, now.jitter)
	p.SetBandwidth(now.bandwidth)
	p.Slow(address(r.slow), now.service)
}

func (r *comparedRun) inject(i incident) {
	r.t.Logf("%s", i)
	r.mu.Lock()
	p := r.seats[i.seat]
	if i.key != 0 {
		p.traps = append(p.traps, i)
	}
	r.mu.Unlock()
	switch {
	case i.kind == joins:
		r.start(i.seat, nil, 0)
	case i.kind == stops:
		p.stop()
	case i.kind == restarts:
		p.stop()
		r.start(i.seat, p, restartTime)
	case i.kind == stalls:
		p.Stall(i.length)
	case i.key == 0:
		for _, conn := range p.Conns() {
			if i.broker == allBrokers || conn.Address == address(i.broker) {
				i.hit(conn)
			}
		}
	}
}

// spring hits the connection of a request for which a trap waits.
func (r *comparedRun) spring(p *comparedProcess, conn *greynet.Conn, key kmsg.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := slices.IndexFunc(p.traps, func(i incident) bool { return i.key == key }); n >= 0 {
		r.t.Logf("%s loses a %s", p.Name, key.Name())
		p.traps[n].hit(conn)
		p.traps = slices.Delete(p.traps, n, n+1)
	}
}

func (i incident) hit(conn *greynet.Conn) {
	if i.kind == drops {
		conn.Drop()
	} else {
		conn.Reset()
	}
}
