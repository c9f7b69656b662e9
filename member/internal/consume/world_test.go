package consume_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

var errDown = errors.New("down")

// A world runs members on the topic "in", and notes what their handlers get.
type world struct {
	*membertest.Kafka
	t *testing.T

	mu        sync.Mutex
	delivered []int64               // offsets, since the last check
	acks      map[int64]*member.Ack // the latest of each offset
}

// inWorld fills the only partition with records whose keys alternate.
func inWorld(t *testing.T, records int, test func(*testing.T, *world)) {
	t.Helper()
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		for _, topic := range []string{"in", "out", "dead"} {
			kafka.CreateTopic(topic, 1)
		}
		w := &world{Kafka: kafka, t: t, acks: make(map[int64]*member.Ack)}
		w.fill(records, 0)
		test(t, w)
	})
}

func (w *world) fill(n, size int) {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: "in", Key: []byte{byte(i % 2)}, Value: make([]byte, size)})
	}
	w.ProduceRecords(records...)
}

func configure(cfg member.Config) member.Config {
	cfg.Group, cfg.Topics = "g", []string{"in"}
	return cfg
}

func skipping(cfg member.Config) member.Config {
	cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Skip }
	return cfg
}

// run starts a member whose handler needs the member.
func (w *world) run(cfg member.Config, handler func(*member.Member) member.Handler) *membertest.Member {
	return w.StartFunc(configure(cfg), func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, handler(m)) })
}

func (w *world) note(r *kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delivered = append(w.delivered, r.Offset)
}

// deferring is a function for Each that leaves the result to the test.
func (w *world) deferring(ctx context.Context, r *kgo.Record) error {
	w.note(r)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acks[r.Offset] = member.Defer(ctx)
	return nil
}

func (w *world) ack(offset int64) *member.Ack {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.acks[offset]
}

func (w *world) done(offsets ...int64) {
	for _, offset := range offsets {
		w.ack(offset).Done(nil)
	}
}

// want lets the member settle, and checks the commit and the deliveries since the last check.
func (w *world) want(committed int64, delivered ...int64) {
	w.t.Helper()
	time.Sleep(3 * time.Second)
	got := w.Committed("g", "in")[0]
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(w.delivered)
	if got != committed || !slices.Equal(w.delivered, delivered) {
		w.t.Fatalf("got the commit %d and the deliveries %v, want %d and %v", got, w.delivered, committed, delivered)
	}
	w.delivered = nil
}

// failWrites fails the next produce requests for a topic, or all if count is -1.
func (w *world) failWrites(topic string, err *kerr.Error, count int) {
	w.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: topic, Err: err, Count: count})
}

func eventsOf(m *membertest.Member, kind member.EventKind) []member.Event {
	return slices.DeleteFunc(m.Events(), func(e member.Event) bool { return e.Kind != kind })
}

func wrap(h member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error { return h(ctx, records) }
}

// stateless is a member.PartitionHandler without state.
type stateless member.Handler

func (s stateless) open(context.Context, member.Partition) (member.PartitionHandler, error) {
	return s, nil
}

func (stateless) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (s stateless) Handle(ctx context.Context, records []*kgo.Record) error { return s(ctx, records) }

func (stateless) Close(context.Context, error) error { return nil }
