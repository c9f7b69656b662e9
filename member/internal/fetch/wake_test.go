package fetch

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Broker 0 leads the new partition.
func TestWakeCancelsAFetchOnlyIfReconnectingIsFaster(t *testing.T) {
	const ms, maxWait, none, failed = time.Millisecond, 500 * time.Millisecond, -1, -2
	type broker struct{ connect, inFlight time.Duration }
	for name, c := range map[string]struct {
		brokers []broker
		want    bool
	}{
		"a parked fetch":                 {[]broker{{5 * ms, 100 * ms}, {5 * ms, 400 * ms}}, true},
		"a failed fetch":                 {[]broker{{5 * ms, failed}}, true},
		"a failed fetch on a slow link":  {[]broker{{150 * ms, failed}}, false},
		"no fetch":                       {[]broker{{5 * ms, none}, {5 * ms, 100 * ms}}, false},
		"a fetch with the new partition": {[]broker{{5 * ms, 9 * ms}}, false},
		"a fetch that is about to end":   {[]broker{{5 * ms, 490 * ms}}, false},
		"a slow handshake":               {[]broker{{150 * ms, 100 * ms}}, false},
		"another slow handshake":         {[]broker{{5 * ms, 100 * ms}, {150 * ms, 100 * ms}}, false},
		"another slow fetch":             {[]broker{{5 * ms, 100 * ms}, {5 * ms, 600 * ms}}, false},
		"a slow broker without a fetch":  {[]broker{{5 * ms, 100 * ms}, {150 * ms, none}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var f Hook
			for id, b := range c.brokers {
				node := kgo.BrokerMetadata{NodeID: int32(id)}
				f.OnBrokerConnect(node, b.connect, nil, nil)
				time.AfterFunc(time.Second-max(b.inFlight, ms), func() {
					f.OnBrokerWrite(node, int16(kmsg.Fetch), 0, 0, 0, nil)
					if b.inFlight < 0 {
						f.OnBrokerE2E(node, int16(kmsg.Fetch), kgo.BrokerE2E{ReadErr: map[time.Duration]error{none: context.Canceled, failed: net.ErrClosed}[b.inFlight]})
					}
				})
			}
			time.Sleep(time.Second)
			if got := worthCanceling(f.snapshot(), 0, time.Now().Add(-wakeDelay), maxWait); got != c.want {
				t.Errorf("%s: got %t, want %t", name, got, c.want)
			}
		})
	}
}

// Otherwise the wake-up would move kgo back over records, or away from a seek.
func TestWakeOnlyAPartitionAtItsStart(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakePartition)
		want   bool
	}{
		"new":             {func(*fakePartition) {}, true},
		"polled or moved": {func(p *fakePartition) { p.state.AtStart = false }, false},
		"another offset":  {func(p *fakePartition) { p.cursor.Expect(6) }, false},
		"paused":          {func(p *fakePartition) { p.cursor.SetPaused(true) }, false},
		"released":        {func(p *fakePartition) { p.state.Open = false }, false},
	} {
		p := &fakePartition{cursor: NewCursor(), state: State{Open: true, AtStart: true}}
		p.cursor.Expect(5)
		c.change(p)
		if got := awaitsFirstRecord(p, 5); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// kgo may send the restarted fetch on the connection that it is closing, within one tick of the clock.
func TestWakeIsRepeatedIfTheRestartedFetchFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Hook
		f.OnBrokerConnect(kgo.BrokerMetadata{}, time.Millisecond, nil, nil)
		f.OnBrokerE2E(kgo.BrokerMetadata{}, int16(kmsg.Fetch), kgo.BrokerE2E{WriteErr: io.EOF})
		if !worthCanceling(f.snapshot(), 0, time.Now(), time.Second) {
			t.Error("got no restart, want one instead of kgo's backoff")
		}
	})
}
