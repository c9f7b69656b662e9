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
	Group, Topic, Output string
	Start                []int64 // the group's committed offsets, by partition
	End                  []int64 // of a backlog, by partition
	Fetch                gridFetch
	Window               time.Duration
	Profile              string // the file for a CPU profile of the window, if any
}

// A gridSpan is the measured window of live traffic, in Unix nanoseconds.
type gridSpan struct{ From, To int64 }

func (s gridSpan) contains(t int64) bool { return s.From <= t && t < s.To }

// A gridReport is the result of a job.
type gridReport struct {
	Records      int64 // handled within the window
	Elapsed, CPU time.Duration
	Allocated    float64         // bytes per record
	Fetched      float64         // bytes per distinct record, in the whole run
	PeakHeap     uint64          // bytes, including garbage that is not yet collected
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
	var consuming sync.WaitGroup
	download := &gridDownload{next: slices.Clone(j.Start)}
	consuming.Go(func() { gridMust(j.consume(ctx, ledger, download)) })
	if err := ledger.awaitMore(0); err != nil {
		return err
	}
	warm := time.Now().Add(j.Window / 4)
	span := gridSpan{warm.UnixNano(), warm.Add(j.Window).UnixNano()}
	ledger.measure(span)
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	if err := out.Encode(span); err != nil {
		return err
	}

	measure := j.measureLive
	if j.Cell.Rate == gridBacklog {
		measure = j.measureBacklog
	}
	report, err := measure(ledger, warm, in)
	if err != nil {
		return err
	}
	stop()
	consuming.Wait()
	report.Fetched = float64(download.Load()) / float64(download.records(j.Start))
	if report.Next, report.Latencies, err = ledger.result(); err != nil {
		return err
	}
	return out.Encode(report)
}

func (j *gridJob) measureLive(ledger *gridLedger, warm time.Time, in *json.Decoder) (gridReport, error) {
	time.Sleep(time.Until(warm))
	stop := j.startMeter(ledger)
	time.Sleep(time.Until(warm.Add(j.Window)))
	report := stop()
	var total int64
	if err := in.Decode(&total); err != nil {
		return report, err
	}
	return report, ledger.await(total, total, time.Now().Add(gridGrace))
}

// measureBacklog starts after the warm-up or a sixth of the backlog, and stops after the window or
// the last record. Progress comes in steps of up to a whole fetch, so both ends follow a step.
func (j *gridJob) measureBacklog(ledger *gridLedger, warm time.Time, in *json.Decoder) (gridReport, error) {
	var total int64
	if err := in.Decode(&total); err != nil {
		return gridReport{}, err
	}
	if err := ledger.await(total/6, total, warm); err != nil {
		return gridReport{}, err
	}
	stop := j.startMeter(ledger)
	err := ledger.await(total, total, time.Now().Add(j.Window))
	report := stop()
	if err == nil && report.Records == 0 {
		err = fmt.Errorf("the warm-up consumed the whole backlog; raise %s", gridWindowVariable)
	}
	return report, err
}

// startMeter measures this process until stop is called.
func (j *gridJob) startMeter(ledger *gridLedger) (stop func() gridReport) {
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
	allocated := allocatedBytes()
	began, handled, cpu := time.Now(), ledger.handled.Load(), processorTime()
	return func() gridReport {
		report := gridReport{Elapsed: time.Since(began), Records: ledger.handled.Load() - handled, CPU: processorTime() - cpu}
		report.Allocated = float64(allocatedBytes()-allocated) / float64(max(report.Records, 1)) // JSON has no infinity
		if j.Cell.Rate == gridBacklog {                                                          // records that the warm-up has prefetched would count as free
			report.Allocated = float64(allocatedBytes()) / float64(handled+report.Records)
		}
		close(done)
		report.PeakHeap = <-peak
		stopProfile()
		return report
	}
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

func (d *gridDownload) records(start []int64) (n int64) {
	for partition, next := range d.next {
		n += next - start[partition]
	}
	return n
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

// await waits until enough of total records are handled. After the deadline any progress will do,
// which tells a side that is slow from one that has lost the remaining records.
func (l *gridLedger) await(enough, total int64, deadline time.Time) error {
	for handled := l.handled.Load(); handled < enough; handled = l.handled.Load() {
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
			missing := ledger.await(3, 3, time.Now().Add(time.Minute))
			handling.Wait()
			_, _, violation := ledger.result()
			if err := errors.Join(missing, violation); (err == nil) != c.ok {
				t.Errorf("%s: got error %v, want success: %t", name, err, c.ok)
			}
		})
	}
}
