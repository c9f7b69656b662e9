package fetch

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A slowPartition is in a long handler call.
type slowPartition struct {
	fakePartition
	number int32
}

func (p *slowPartition) ID() kgox.TopicPartition { return kgox.TP("t", p.number) }

func (p *slowPartition) WithCursor(f func(*Cursor, State)) {
	f(&p.cursor, State{Open: true, CallTime: time.Second})
}

func TestPaceIsOffWhileANewPartitionAwaitsRecords(t *testing.T) {
	withFetcher(t, func(t *testing.T, f *Fetcher, _ *fakePartition) {
		check := func(when string, want time.Duration) {
			t.Helper()
			if got := f.dispatch(oneRecord(), false).pause; got != want {
				t.Errorf("%s: got a pause of %s, want %s", when, got, want)
			}
		}
		f.Add(&slowPartition{number: 0})
		check("all partitions have records", maxPause)
		f.Add(&slowPartition{number: 1})
		check("a new one has none", 0)
		time.Sleep(unpacedAfterAdd)
		check("it is idle", maxPause)
	})
}
