package fetch

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/leaktest"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

// polled returns the records from one offset up to, but not including, another.
func polled(from, to int64) kgo.FetchPartition {
	f := kgo.FetchPartition{HighWatermark: to}
	for offset := from; offset < to; offset++ {
		f.Records = append(f.Records, &kgo.Record{Offset: offset})
	}
	return f
}

// A fakePartition is t[0]. Any poll fills its queue.
type fakePartition struct {
	cursor Cursor
	state  State
	err    error // replaces the polled records
	queued int
}

func (*fakePartition) ID() kgox.TopicPartition             { return kgox.TP("t", 0) }
func (p *fakePartition) WithCursor(f func(*Cursor, State)) { f(&p.cursor, p.state) }

func (p *fakePartition) Verify(polled *kgo.FetchPartition, _ [16]byte) (events.Event, bool) {
	if p.err != nil {
		*polled = kgo.FetchPartition{Err: p.err}
	}
	return events.Event{}, false
}

func (p *fakePartition) Enqueue(polled *kgo.FetchPartition, _ *buffer.Response) bool {
	p.queued += len(polled.Records)
	return p.cursor.SetPaused(true)
}

func newFetcher(client *kgo.Client) *Fetcher {
	return New(Config{
		Client: client, Channel: channel.For(client, kgox.Settings{}), Hook: new(Hook), Buffer: buffer.New(1 << 20),
		Events: events.New(events.Config{Logger: slog.New(slog.DiscardHandler)}),
	})
}

func withFetcher(t *testing.T, test func(*testing.T, *Fetcher, *fakePartition)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		f := newFetcher(kafkatest.NewCluster(t, kfake.NumBrokers(1)).NewClient(t))
		p := &fakePartition{cursor: NewCursor(), state: State{Open: true}}
		f.Add(p)
		test(t, f, p)
	})
}

func oneRecord() kgo.Fetches {
	return kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{polled(0, 1)}}}}}
}

func TestPauseLastsUntilThereIsRoomOrThePartitionIsRemoved(t *testing.T) {
	withFetcher(t, func(t *testing.T, f *Fetcher, p *fakePartition) {
		check := func(when string, want bool) {
			t.Helper()
			if got := len(f.cfg.Client.PauseFetchPartitions(nil)["t"]) > 0; got != want {
				t.Errorf("%s: got paused %t, want %t", when, got, want)
			}
		}
		f.dispatch(oneRecord(), false)
		f.Resume(p)
		check("full", true)

		p.cursor.SetPaused(false)
		f.Resume(p)
		check("with room", false)

		f.dispatch(oneRecord(), false)
		p.cursor.Trim(kgo.EpochOffset{Offset: 1})
		p.cursor.SetPaused(false)
		f.Resume(p)
		check("trimmed", true)
		f.rewind()
		check("rewound", false)

		f.dispatch(oneRecord(), false)
		f.Remove(p)
		f.Pause(p)
		check("removed", false)
	})
}

func TestRecreatedTopicIsReportedOncePerPoller(t *testing.T) {
	withFetcher(t, func(t *testing.T, f *Fetcher, p *fakePartition) {
		reports := 0
		f.cfg.Recreated = func(string) bool {
			reports++
			return false
		}
		p.err = kerr.UnknownTopicID
		for n := range 2 {
			poller := f.NewPoller(t.Context(), nil)
			for _, e := range f.dispatch(slices.Concat(oneRecord(), oneRecord()), false).failures {
				poller.recovery.fetchFailed(e)
			}
			if reports != n+1 || p.queued != 0 {
				t.Errorf("got %d reports in total and %d records, want %d and 0", reports, p.queued, n+1)
			}
		}
	})
}
