package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// A copier copies a topic exactly once, until ctx is canceled.
type copier struct {
	name   string
	suffix string // of the group with its transactions' offsets
	run    func(ctx context.Context, job *copyJob) error
}

// A copyJob is the group of one trial.
type copyJob struct {
	opts            []kgo.Opt
	group, from, to string
	output          func(*kgo.Record) *kgo.Record
	written         atomic.Int64 // including aborted records
	transactions    atomic.Int64
}

func (j *copyJob) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if kmsg.Key(key) == kmsg.EndTxn {
		j.transactions.Add(1)
	}
}

func (j *copyJob) OnProduceRecordBuffered(*kgo.Record) { j.written.Add(1) }

// peerBufferedRecords holds the output of two large fetches.
const peerBufferedRecords = 100_000

var copiers = []copier{memberCopier, sessionCopier}

var (
	memberCopier = copier{"transact", ".transact", func(ctx context.Context, j *copyJob) error {
		m, err := member.New(member.Config{Group: j.group, Topics: []string{j.from}, HandOver: true, Client: j.opts})
		if err != nil {
			return err
		}
		return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
			return []*kgo.Record{j.output(r)}, nil
		})
	}}
	sessionCopier = copier{"kgo", "", func(ctx context.Context, j *copyJob) error {
		session, err := kgo.NewGroupTransactSession(append(slices.Clone(j.opts),
			kgo.ConsumerGroup(j.group), kgo.ConsumeTopics(j.from), kgo.TransactionalID(rand.Text()),
			kgo.FetchMaxWait(500*time.Millisecond),
			kgo.MetadataMinAge(100*time.Millisecond), kgo.MaxBufferedRecords(peerBufferedRecords))...)
		if err != nil {
			return err
		}
		defer session.Close()
		finishing := context.WithoutCancel(ctx)
		if _, _, err := session.Client().ProducerID(finishing); err != nil { // a member has its own before it fetches
			return err
		}
		for ctx.Err() == nil {
			fetches := session.PollFetches(ctx)
			if fetches.NumRecords() == 0 {
				continue
			}
			if err := session.Begin(); err != nil {
				return err
			}
			failed := kgo.AbortingFirstErrPromise(session.Client())
			fetches.EachRecord(func(r *kgo.Record) { session.Produce(finishing, j.output(r), failed.Promise()) })
			if err := session.Client().Flush(finishing); err != nil { // instead of lingering
				return err
			}
			if _, err := session.End(finishing, failed.Err() == nil); err != nil {
				return err
			}
		}
		return nil
	}}
)

// A transactBench holds an input topic on one broker.
type transactBench struct {
	*testing.B
	cluster *cluster.Cluster
	client  *kgo.Client
	from    string
}

func newTransactBench(b *testing.B, c *cluster.Cluster, partitions int32) *transactBench {
	from, client := costTopic(b, c, partitions)
	return &transactBench{b, c, client, from}
}

func (b *transactBench) produce(n, size int) {
	value := make([]byte, size)
	rand.Read(value)
	for i := range n {
		b.client.Produce(b.Context(), &kgo.Record{Topic: b.from, Key: fmt.Append(nil, i%10_000), Value: value}, nil)
	}
	if err := b.client.Flush(b.Context()); err != nil {
		b.Fatal(err)
	}
}

func (b *transactBench) newJob(opts ...kgo.Opt) *copyJob {
	j := &copyJob{group: rand.Text(), from: b.from}
	j.to, _ = costTopic(b.B, b.cluster, 12)
	j.output = func(r *kgo.Record) *kgo.Record {
		readRecord(r)
		return &kgo.Record{Topic: j.to, Key: r.Key, Value: r.Value, Timestamp: r.Timestamp}
	}
	j.opts = append(opts, kgo.SeedBrokers(b.cluster.Seeds()...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.WithHooks(j),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics(), kgo.HeartbeatInterval(100*time.Millisecond))
	return j
}

func (b *transactBench) start(side copier, j *copyJob) (stop func()) {
	ctx, cancel := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := side.run(ctx, j); err != nil {
			b.Errorf("%s: %v", side.name, err)
		}
	})
	return func() { cancel(); running.Wait() }
}

// await waits until the job's transactions have committed n records.
func (b *transactBench) await(side copier, j *copyJob, n int) {
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		var sum int64
		if j.written.Load() >= int64(n) {
			offsets, _ := kadm.NewClient(b.client).FetchOffsets(b.Context(), j.group+side.suffix)
			offsets.Each(func(o kadm.OffsetResponse) { sum += max(o.At, 0) })
		}
		if sum == int64(n) {
			return
		}
		if b.Failed() || time.Now().After(end) {
			b.Fatalf("%s: got %d written and %d committed records, want %d", side.name, j.written.Load(), sum, n)
		}
	}
}

// alternate runs each side five times after a warm-up, and logs the median and range of each result.
func (b *transactBench) alternate(units []string, trial func(copier) []float64) {
	results := make(map[string][]float64)
	for round := range 6 {
		for i := range copiers {
			side := copiers[(i+round)%len(copiers)]
			for u, value := range trial(side) {
				if name := side.name + ", " + units[u]; round > 0 {
					results[name] = append(results[name], value)
				}
			}
		}
	}
	for _, unit := range units {
		for _, side := range copiers {
			name := side.name + ", " + unit
			values := slices.Sorted(slices.Values(results[name]))
			b.Logf("%s: %.0f (%.0f to %.0f)", name, values[len(values)/2], values[0], values[len(values)-1])
		}
	}
}

// BenchmarkTransact compares transact.Run with kgo's GroupTransactSession. Both read every record, and have a hook
// for produced records. Backlogs are cells of BenchmarkGrid.
func BenchmarkTransact(b *testing.B) {
	c := cluster.Start(b, cluster.WithNodes(1), cluster.WithOptimizingJVM()) // otherwise, live saturates two cores
	b.Run("live", func(b *testing.B) { newTransactBench(b, c, 100).live() })
	b.Run("deploy", func(b *testing.B) { newTransactBench(b, c, 12).deploy() })
	b.Run("size", func(b *testing.B) { newTransactBench(b, c, 500).size() })
}

// live sends 1,000 records per second to one member, and measures after a warm-up.
func (b *transactBench) live() {
	const warmUp, records = 10_000, 30_000
	b.alternate([]string{"transactions/s", "p99 wait in ms"}, func(side copier) []float64 {
		b.from, _ = costTopic(b.B, b.cluster, 100)
		j := b.newJob()
		stop := b.start(side, j)
		reader, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Seeds()...), kgo.ConsumeTopics(j.to), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if err != nil {
			b.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(b.Context(), 3*time.Minute)
		var waits []time.Duration
		var reading sync.WaitGroup
		reading.Go(func() {
			for len(waits) < records && ctx.Err() == nil {
				reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { waits = append(waits, time.Since(r.Timestamp)) })
			}
		})
		began := time.Now()
		for i := range records {
			time.Sleep(time.Until(began.Add(time.Duration(i) * time.Millisecond)))
			if i == warmUp {
				j.transactions.Store(0)
			}
			b.client.Produce(ctx, &kgo.Record{Topic: b.from, Key: fmt.Append(nil, i), Value: make([]byte, 200)}, nil)
		}
		rate := j.transactions.Load() * 1000 / (records - warmUp)
		reading.Wait()
		cancel()
		reader.Close()
		stop()
		if len(waits) != records {
			b.Fatalf("%s: got %d records, want %d", side.name, len(waits), records)
		}
		waits = waits[warmUp:]
		slices.Sort(waits)
		p99 := waits[len(waits)*99/100]
		return []float64{float64(rate), float64(p99.Milliseconds())}
	})
}

// deploy replaces each of three members in turn, while 200 records arrive per second.
func (b *transactBench) deploy() {
	b.alternate([]string{"longest wait in ms", "p99 wait in ms", "aborted records"}, func(side copier) []float64 {
		b.from, _ = costTopic(b.B, b.cluster, 12)
		j := b.newJob()
		stops := []func(){b.start(side, j), b.start(side, j), b.start(side, j)}
		reader, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Seeds()...), kgo.ConsumeTopics(j.to), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if err != nil {
			b.Fatal(err)
		}
		defer reader.Close()

		writing, stopWriting := context.WithCancel(b.Context())
		reading, stopReading := context.WithCancel(b.Context())
		var writer, running sync.WaitGroup
		var sent, read int
		var waits []time.Duration
		deployed := time.Now().Add(8 * time.Second) // the group has settled by then
		writer.Go(func() {
			for tick := time.Tick(20 * time.Millisecond); writing.Err() == nil; <-tick {
				b.produce(4, 200)
				sent += 4
			}
		})
		running.Go(func() {
			for reading.Err() == nil {
				reader.PollFetches(reading).EachRecord(func(r *kgo.Record) {
					read++
					if r.Timestamp.After(deployed) {
						waits = append(waits, time.Since(r.Timestamp))
					}
				})
			}
		})
		time.Sleep(time.Until(deployed))
		before := j.written.Load()
		for i, stop := range stops {
			stops[i] = b.start(side, j)
			time.Sleep(4 * time.Second)
			stop()
			time.Sleep(time.Second)
		}
		stopWriting()
		writer.Wait()
		b.await(side, j, sent)
		time.Sleep(200 * time.Millisecond)
		stopReading()
		running.Wait()
		for _, stop := range stops {
			running.Go(stop)
		}
		running.Wait()
		if read != sent || before == 0 {
			b.Fatalf("%s: got %d records, %d of them before the deploy; want %d, and some before", side.name, read, before, sent)
		}
		slices.Sort(waits)
		ms := func(i int) float64 { return float64(waits[i].Milliseconds()) }
		return []float64{ms(len(waits) - 1), ms(len(waits) * 99 / 100), float64(j.written.Load() - int64(sent))}
	})
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c countedConn) Close() error { c.closed(); return c.Conn.Close() }

// size measures one member that has just copied a few records of each partition.
func (b *transactBench) size() {
	const records = 5000
	b.produce(records, 200)
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // for sync.Pool
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc + stats.StackInuse)
	}
	for _, side := range copiers {
		var connections atomic.Int64
		j := b.newJob(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, host)
			if err != nil {
				return nil, err
			}
			connections.Add(1)
			return countedConn{conn, sync.OnceFunc(func() { connections.Add(-1) })}, nil
		}))
		bytes := heap()
		goroutines := runtime.NumGoroutine()
		began := time.Now()
		stop := b.start(side, j)
		b.await(side, j, records)
		b.Logf("%s: %d connections, %d goroutines, %.1f MiB of heap and stacks; done after %.1f s", side.name, connections.Load(),
			runtime.NumGoroutine()-goroutines, (heap()-bytes)/(1<<20), time.Since(began).Seconds())
		stop()
	}
}
