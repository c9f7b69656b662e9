package cutover

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
)

// An order is a record's value. Orders are numbered from 0, across both clusters.
type order int

// failurePeriod is odd, so that each partition gets both kinds of failing orders.
const failurePeriod = 5

// isFlaky reports whether the order succeeds only in the last retry topic.
func (o order) isFlaky() bool { return o%failurePeriod == 1 }

// isInvalid reports whether the order belongs in the dead-letter topic.
func (o order) isInvalid() bool { return o%failurePeriod == 3 }

func orderOf(record *kgo.Record) (order, error) {
	n, err := strconv.Atoi(string(record.Value))
	return order(n), err
}

// A traffic is a producer that writes orders steadily, to one site at a time.
type traffic struct {
	site         atomic.Pointer[site]
	acknowledged atomic.Int64
	stop         func()
}

func startTraffic(t *testing.T, topic string, first *site) *traffic {
	tr := new(traffic)
	tr.site.Store(first)
	stopped := make(chan struct{})
	var producing sync.WaitGroup
	producing.Go(func() {
		for xtime.SleepOrStop(50*time.Millisecond, stopped) {
			n := tr.acknowledged.Load()
			record := &kgo.Record{Topic: topic, Partition: int32(n % partitions), Value: fmt.Append(nil, n)}
			err := tr.site.Load().client.ProduceSync(t.Context(), record).FirstErr()
			if err != nil {
				if t.Context().Err() == nil {
					t.Errorf("cannot produce order %d: %v", n, err)
				}
				return
			}
			tr.acknowledged.Add(1)
		}
	})
	tr.stop = sync.OnceFunc(func() {
		close(stopped)
		producing.Wait()
	})
	t.Cleanup(tr.stop)
	return tr
}

// next returns the first order that is not acknowledged yet.
func (tr *traffic) next() order { return order(tr.acknowledged.Load()) }

// awaitMore waits until n further orders are acknowledged.
func (tr *traffic) awaitMore(t *testing.T, n order) {
	t.Helper()
	want := tr.next() + n
	harness.Eventually(t, fmt.Sprintf("%d orders are produced", want), func() (bool, string) {
		return tr.next() >= want, fmt.Sprint(tr.next())
	})
}

// moveTo moves the producer, and returns an order from which on all are written to the new site.
func (tr *traffic) moveTo(t *testing.T, s *site) order {
	t.Helper()
	tr.site.Store(s)
	tr.awaitMore(t, 1) // an order may be in flight to the old site
	return tr.next()
}
