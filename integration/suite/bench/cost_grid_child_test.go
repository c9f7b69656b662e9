package bench

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/metrics"
	"runtime/pprof"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// gridJobVariable holds a gridJob as JSON. If it is set, BenchmarkGrid runs that job and exits.
const gridJobVariable = "GROUPKIT_TEST_GRID_JOB"

const (
	gridGrace   = 2 * time.Second  // for a side to catch up after live traffic ends
	gridSilence = 30 * time.Second // without progress, after which the remaining records count as lost
)

// A gridJob is one run of one side.
type gridJob struct {
	Cell                 gridCell
	Side                 gridSide
	Seeds                []string
	Proxy                string // the address through which the side reaches the broker, if any
	Group, Topic, Output string
	Start                []int64 // the group's committed offsets, by partition
	End                  []int64 // of a backlog, by partition
	Fetch                gridFetch
	Window               time.Duration
	Profile              string // the file for a CPU profile of the window, if any
}

// backlog returns the number of records in the job's backlog.
func (j *gridJob) backlog() int64 { return sumOf(j.End) - sumOf(j.Start) }

// A gridSpan is the measured window of live traffic, in Unix nanoseconds.
type gridSpan struct{ From, To int64 }

func (s gridSpan) contains(t int64) bool { return s.From <= t && t < s.To }

// A gridReport is the result of a job.
type gridReport struct {
	Records      int64 // handled within the window
	Elapsed, CPU time.Duration
	Allocated    float64 // bytes per record
	Fetched      float64 // bytes per distinct record, in the whole run
	PeakHeap     uint64  // bytes, including garbage that is not yet collected
	Transactions int64
	Latencies    []time.Duration // of the handled records that were sent within the window
	Next         []int64         // by partition, the offset after the last handled record
}

func gridChildMain(text string) {
	var job gridJob
	gridMust(json.Unmarshal([]byte(text), &job))
	gridMust(job.run())
	os.Exit(0)
}

// gridMust ends the child process on an error.
func gridMust(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (j *gridJob) run() error {
	ledger := &gridLedger{
		next:      slices.Clone(j.Start),
		latencies: make([]time.Duration, 0, int(1.1*float64(j.Cell.Rate)*j.Window.Seconds())),
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	download := &gridDownload{next: slices.Clone(j.Start)}
	upload := new(gridUpload)
	hooks, measure := []kgo.Hook{download}, j.measureLive
	if j.Cell.Rate == gridBacklog {
		clock := &gridClock{start: sync.OnceValue(func() gridMeter { return j.startMeter(ledger) })}
		hooks = append(hooks, clock, upload)
		measure = func(ledger *gridLedger) (gridReport, error) { return j.measureBacklog(ledger, clock, upload) }
	}
	var consuming sync.WaitGroup
	consuming.Go(func() { gridMust(j.consume(ctx, ledger, hooks)) })
	if err := ledger.awaitMore(0); err != nil {
		return err
	}
	report, err := measure(ledger)
	if err != nil {
		return err
	}
	stop()
	consuming.Wait()
	if got := upload.records.Load(); j.Cell.copiesBacklog() && got != j.backlog() {
		return fmt.Errorf("got %d acknowledged records, want %d", got, j.backlog())
	}
	report.Transactions = upload.transactions.Load()
	report.Fetched = float64(download.Load()) / float64(sumOf(download.next)-sumOf(j.Start))
	if report.Next, report.Latencies, err = ledger.result(); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(report)
}

// measureLive tells the parent when to measure, and then learns how many records the parent has sent.
func (j *gridJob) measureLive(ledger *gridLedger) (gridReport, error) {
	warm := time.Now().Add(j.Window / 4)
	span := gridSpan{warm.UnixNano(), warm.Add(j.Window).UnixNano()}
	ledger.measure(span)
	if err := json.NewEncoder(os.Stdout).Encode(span); err != nil {
		return gridReport{}, err
	}
	time.Sleep(time.Until(warm))
	meter := j.startMeter(ledger)
	time.Sleep(time.Until(warm.Add(j.Window)))
	report := meter.stop()
	var total int64
	if err := json.NewDecoder(os.Stdin).Decode(&total); err != nil {
		return report, err
	}
	return report, ledger.await(total, time.Now().Add(gridGrace))
}

// measureBacklog stops after the window or the last record. Progress comes in steps of up to a whole
// fetch, so the end follows a step. A cell with output ignores the window, because a side would pay for
// output that is still in flight.
func (j *gridJob) measureBacklog(ledger *gridLedger, clock *gridClock, upload *gridUpload) (_ gridReport, err error) {
	meter := clock.start() // running since the first fetch
	if j.Cell.copiesBacklog() {
		err = j.awaitOutput(ledger, upload)
	} else {
		err = ledger.await(j.backlog(), meter.began.Add(j.Window))
	}
	return meter.stop(), err
}

func sumOf(offsets []int64) (sum int64) {
	for _, offset := range offsets {
		sum += offset
	}
	return sum
}

// A gridClock is a kgo hook that starts a meter at the first fetch request. Any later start would credit a side
// with the records that it has fetched by then.
type gridClock struct {
	start func() gridMeter // returns the same meter each time
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (c *gridClock) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.Fetch {
		c.start()
	}
}

// A gridMeter measures this process until stop is called.
type gridMeter struct {
	began time.Time
	stop  func() gridReport
}

func (j *gridJob) startMeter(ledger *gridLedger) gridMeter {
	began, handled, cpu, allocated := time.Now(), ledger.handled.Load(), processorTime(), allocatedBytes()
	stopProfile := func() {}
	if j.Profile != "" {
		file, err := os.Create(j.Profile)
		gridMust(err)
		gridMust(pprof.StartCPUProfile(file))
		stopProfile = func() { pprof.StopCPUProfile(); gridMust(file.Close()) }
	}
	done, peak := make(chan struct{}), make(chan uint64)
	go func() {
		var most uint64
		heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		for tick := time.Tick(20 * time.Millisecond); ; {
			metrics.Read(heap)
			most = max(most, heap[0].Value.Uint64())
			select {
			case <-tick:
			case <-done:
				peak <- most
				return
			}
		}
	}()
	return gridMeter{began, func() gridReport {
		report := gridReport{Elapsed: time.Since(began), Records: ledger.handled.Load() - handled, CPU: processorTime() - cpu}
		report.Allocated = float64(allocatedBytes()-allocated) / float64(max(report.Records, 1)) // JSON has no infinity
		close(done)
		report.PeakHeap = <-peak
		stopProfile()
		return report
	}}
}

func allocatedBytes() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// A gridDownload is a kgo hook that counts the bytes of fetch responses, and the distinct records in them.
type gridDownload struct {
	fetchedBytes
	next []int64 // by partition; kgo has one fetch of a partition at a time
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered.
func (d *gridDownload) OnFetchRecordBuffered(r *kgo.Record) {
	d.next[r.Partition] = max(d.next[r.Partition], r.Offset+1)
}

// A gridLedger checks that each record is handled once and in order, and keeps latencies.
type gridLedger struct {
	handled atomic.Int64

	mu        sync.Mutex
	next      []int64 // by partition; the topics have no gaps between offsets
	span      gridSpan
	latencies []time.Duration
	err       error // the first violation
}

func (l *gridLedger) measure(span gridSpan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.span = span
}

// note records that records are handled now.
func (l *gridLedger) note(records ...*kgo.Record) {
	now := time.Now().UnixNano()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		if want := l.next[r.Partition]; r.Offset != want && l.err == nil {
			l.err = fmt.Errorf("partition %d: got offset %d, want %d: records were lost, duplicated or reordered", r.Partition, r.Offset, want)
		}
		l.next[r.Partition] = r.Offset + 1
		if sent := int64(binary.BigEndian.Uint64(r.Value)); l.span.contains(sent) {
			l.latencies = append(l.latencies, time.Duration(now-sent))
		}
	}
	l.handled.Add(int64(len(records)))
}

// advance records that a partition is handled below next. The caller has checked the order.
func (l *gridLedger) advance(partition int32, next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handled.Add(next - l.next[partition])
	l.next[partition] = next
}

func (l *gridLedger) result() (next []int64, latencies []time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next, l.latencies, l.err
}

// await waits until total records are handled. After the deadline any progress will do,
// which tells a side that is slow from one that has lost the remaining records.
func (l *gridLedger) await(total int64, deadline time.Time) error {
	for handled := l.handled.Load(); handled < total; handled = l.handled.Load() {
		late := time.Now().After(deadline)
		if err := l.awaitMore(handled); err != nil {
			return fmt.Errorf("got %d records, want %d: %w", handled, total, err)
		}
		if late {
			break
		}
	}
	return nil
}

func (l *gridLedger) awaitMore(handled int64) error {
	for began := time.Now(); l.handled.Load() == handled; time.Sleep(2 * time.Millisecond) {
		if time.Since(began) > gridSilence {
			_, _, violation := l.result()
			return errors.Join(fmt.Errorf("no record was handled for %s", gridSilence), violation)
		}
	}
	return nil
}

func TestGridLedgerDetectsLossAndDuplicates(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		offsets []int64 // of 5 to 7, a second apart
		ok      bool
	}{
		"complete":     {[]int64{5, 6, 7}, true},
		"first lost":   {[]int64{6, 7}, false},
		"middle lost":  {[]int64{5, 7}, false},
		"last lost":    {[]int64{5, 6}, false},
		"duplicated":   {[]int64{5, 6, 6, 7}, false},
		"out of order": {[]int64{5, 7, 6}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ledger := &gridLedger{next: []int64{5}}
			var handling sync.WaitGroup
			handling.Go(func() {
				for _, offset := range c.offsets {
					time.Sleep(time.Second)
					ledger.note(&kgo.Record{Offset: offset, Value: make([]byte, 8)})
				}
			})
			missing := ledger.await(3, time.Now().Add(time.Minute))
			handling.Wait()
			_, _, violation := ledger.result()
			if err := errors.Join(missing, violation); (err == nil) != c.ok {
				t.Errorf("%s: got error %v, want success: %t", name, err, c.ok)
			}
		})
	}
}
