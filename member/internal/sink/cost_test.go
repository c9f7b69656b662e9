package sink

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

const outagePartitions = 24

// An outage drives the writer of a ByKey sink whose writes all fail. It skips the waits.
type outage struct {
	tb      testing.TB
	sink    *Sink
	signals [outagePartitions]chan struct{} // never closed
	failed  []int32                         // the partitions of the records to replace
	checks  int                             // of acknowledgements
	apart   bool                            // new calls follow a failed write
}

// An outageCall is a handler call of one record, and its acknowledgement.
type outageCall struct {
	fakeCall
	outage    *outage
	partition int32
}

func (c *outageCall) DeferToSink(context.Context, *callstate.Writes) (callstate.SinkAck, error) {
	return c, nil
}

func (c *outageCall) Context() context.Context {
	c.outage.checks++
	return context.Background()
}

func (c *outageCall) Urgent() <-chan struct{} {
	c.outage.checks++
	return c.outage.signals[c.partition]
}

func (c *outageCall) Draining() <-chan struct{} { return c.Urgent() }
func (c *outageCall) Fail(error, int)           { c.outage.failed = append(c.outage.failed, c.partition) }
func (*outageCall) LogFailure(int, error)       {}

// newOutage returns once the search by halves and the surveys are over.
func newOutage(tb testing.TB, records int) *outage {
	down := func(context.Context, []*kgo.Record) error { return errors.New("down") }
	o := &outage{tb: tb, sink: New(Limits{Records: 2 * records, Bytes: 1 << 30}, down, nil)}
	o.sink.backlog.due = newAlarm() // so that Add starts no writer
	tb.Cleanup(o.sink.backlog.due.stop)
	for partition := range int32(outagePartitions) {
		o.signals[partition] = make(chan struct{})
		for range records / outagePartitions {
			o.add(partition)
		}
	}
	for o.sink.writer.backoff.waits < 2*longWait {
		o.step()
	}
	return o
}

func (o *outage) add(partition int32) {
	c := &outageCall{outage: o, partition: partition}
	c.state.Tracker = c
	c.state.Apart = o.apart
	c.state.Records = []*kgo.Record{{Topic: "in", Partition: partition}}
	ctx := context.WithValue(context.Background(), callstate.Key{}, &c.state)
	if err := o.sink.Add(ctx, c.state.Records); err != nil {
		o.tb.Fatalf("got %v from Add, want nil", err)
	}
}

// step makes one failed write, and replaces its record if the member got the error.
func (o *outage) step() {
	w := o.sink.writer
	for w.backlog.continues() {
		next, _ := w.next()
		if len(next.batch) > 0 {
			w.write(next)
			break
		}
		w.backoff.endWait()
	}
	for _, partition := range o.failed {
		o.add(partition)
	}
	o.failed = nil
}

func TestOutageCostsTheSameWhateverTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := func(records int) int {
			o := newOutage(t, records)
			o.checks = 0
			for range 100 {
				o.step()
			}
			return o.checks
		}
		few, many := checks(600), checks(6000)
		if many > few {
			t.Errorf("got %d checks of acknowledgements with 6,000 records, want at most the %d with 600", many, few)
		}
	})
}

func TestWaitCostsTheSameWhateverTheFailedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := func(calls int32) int {
			o := newOutage(t, outagePartitions*10)
			o.apart = true
			for i := range calls {
				o.add(i % outagePartitions)
			}
			w := o.sink.writer
			w.backoff.until = time.Now().Add(time.Second)
			w.next()
			o.checks = 0
			for range 10 {
				w.backlog.continues()
				w.next()
			}
			return o.checks
		}
		few, many := checks(100), checks(1000)
		if many > few {
			t.Errorf("got %d checks of acknowledgements with 1,000 failed calls, want at most the %d with 100", many, few)
		}
	})
}

// BenchmarkOutage measures one failed write, its wait, and the arrival of a record.
func BenchmarkOutage(b *testing.B) {
	for _, records := range []int{6000, 60_000} {
		b.Run(fmt.Sprintf("waiting=%d", records), func(b *testing.B) {
			o := newOutage(b, records)
			b.ReportAllocs()
			for b.Loop() {
				o.step()
			}
		})
	}
}
