package released

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

var (
	errDown    = errors.New("the database is down")
	errInvalid = member.Permanent(errors.New("the record is invalid"))
)

const (
	// maxOutput is the max.message.bytes of the topic "out".
	maxOutput = 10_000
	// keys is the number of distinct keys in the input.
	keys = 10
)

// A world is the environment of a program: a Kafka with the topics "in", "out" and "dead", and a database.
// Input records have the IDs 0, 1, 2 and so on, and go to the partitions of "in" in turn.
type world struct {
	*testing.T
	kafka      *membertest.Kafka
	partitions int
	produced   int

	mu   sync.Mutex
	rows []int // the IDs in the database, in the order of saving
}

// run runs a program in a new world whose input has that many partitions.
func run(t *testing.T, partitions int, program func(w *world)) {
	t.Helper()
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("in", partitions)
		kafka.CreateTopic("dead", 1)
		err := kafka.Fake().CreateTopic("out", 1, map[string]string{"max.message.bytes": strconv.Itoa(maxOutput)})
		if err != nil {
			t.Fatal(err)
		}
		program(&world{T: t, kafka: kafka, partitions: partitions})
	})
}

// produce adds n records to the input.
func (w *world) produce(n int) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{
			Topic:     "in",
			Partition: int32(w.produced % w.partitions),
			Key:       []byte(strconv.Itoa(w.produced % keys)),
			Value:     []byte(strconv.Itoa(w.produced)),
		}
		w.produced++
	}
	w.kafka.ProduceRecords(records...)
}

// traffic produces records every second, and returns after d.
func (w *world) traffic(perSecond int, d time.Duration) {
	for range d / time.Second {
		next := time.After(time.Second)
		w.produce(perSecond)
		<-next
	}
}

// id returns the ID of an input, output or dead-letter record, or -1 if its value was changed.
func id(r *kgo.Record) int {
	n, err := strconv.Atoi(string(r.Value))
	if err != nil {
		return -1
	}
	return n
}

func ids(records []*kgo.Record) []int {
	var all []int
	for _, r := range records {
		all = append(all, id(r))
	}
	return all
}

func contains(records []*kgo.Record, id int) bool { return slices.Contains(ids(records), id) }

func distinct(ids []int) int { return len(slices.Compact(slices.Sorted(slices.Values(ids)))) }

// output returns the output for r. The broker rejects it if the ID of r is among oversized.
func output(r *kgo.Record, oversized ...int) *kgo.Record {
	out := &kgo.Record{Topic: "out", Value: r.Value}
	if slices.Contains(oversized, id(r)) {
		out.Key = make([]byte, 2*maxOutput)
		rand.Read(out.Key) // defeats compression
	}
	return out
}

// start runs a member with RunUntil.
func (w *world) start(cfg member.Config, handle member.Handler) *membertest.Member {
	return w.startWith(cfg, func(*member.Member) member.Handler { return handle })
}

// startWith is like start, for a handler that uses its member. It avoids Kafka.Start, which wraps the handler.
func (w *world) startWith(cfg member.Config, handler func(*member.Member) member.Handler) *membertest.Member {
	return w.kafka.StartFunc(subscribed(cfg), func(ctx context.Context, m *member.Member) error {
		return m.RunUntil(ctx, handler(m))
	})
}

// startPartitions runs a member with RunPartitions, and handle as each partition's Handle.
func (w *world) startPartitions(cfg member.Config, handle member.Handler) *membertest.Member {
	return w.kafka.StartFunc(subscribed(cfg), func(ctx context.Context, m *member.Member) error {
		return m.RunPartitions(ctx, func(context.Context, member.Partition) (member.PartitionHandler, error) {
			return partitionHandler(handle), nil
		})
	})
}

type partitionHandler member.Handler

func (partitionHandler) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (handle partitionHandler) Handle(ctx context.Context, records []*kgo.Record) error {
	return handle(ctx, records)
}

func (partitionHandler) Close(context.Context, error) error { return nil }

func subscribed(cfg member.Config) member.Config {
	cfg.Group = "g"
	cfg.Topics = []string{"in"}
	cfg.DeadLetterTopic = "dead"
	return cfg
}

// always returns an OnFailure with a fixed decision.
func always(decision member.Decision) func(context.Context, member.Failure) member.Decision {
	return func(context.Context, member.Failure) member.Decision { return decision }
}

// outage returns a function that reports true for the next d.
func outage(d time.Duration) (down func() bool) {
	end := time.Now().Add(d)
	return func() bool { return time.Now().Before(end) }
}

// save writes records to the database, which takes d. It writes nothing if ctx is canceled first.
func (w *world) save(ctx context.Context, d time.Duration, records ...*kgo.Record) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
		return ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rows = append(w.rows, ids(records)...)
	return nil
}

// saveEach returns an Each that takes d to save a record, and returns errInvalid for the given IDs.
func (w *world) saveEach(d time.Duration, invalid ...int) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error {
		if slices.Contains(invalid, id(r)) {
			return errInvalid
		}
		return w.save(ctx, d, r)
	})
}

func (w *world) saved() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.rows)
}

func (w *world) committed() int {
	sum := 0
	for _, offset := range w.kafka.Committed("g", "in") {
		sum += int(offset)
	}
	return sum
}

func (w *world) lag() int { return w.produced - w.committed() }

// An outcome says what became of the input. An omitted field means none.
type outcome struct {
	committed  int
	saved      int   // distinct records in the database
	forwarded  int   // distinct records in "out"
	maxRepeats int   // duplicates in the database and in "out" together
	dead       []int // the IDs in "dead", sorted
}

func (w *world) want(want outcome) {
	w.Helper()
	saved := w.saved()
	w.wantEqual("committed records", w.committed(), want.committed)
	w.wantEqual("saved records", distinct(saved), want.saved)

	forwarded := ids(w.kafka.Records("out"))
	w.wantEqual("forwarded records", distinct(forwarded), want.forwarded)
	repeats := len(saved) - distinct(saved) + len(forwarded) - distinct(forwarded)
	w.wantAtMost("repeated records", repeats, want.maxRepeats)

	dead := ids(w.kafka.Records("dead"))
	slices.Sort(dead)
	if !slices.Equal(dead, want.dead) {
		w.Errorf("dead-lettered records: got %v, want %v", dead, want.dead)
	}
}

// wantAllSavedAfter waits for d, and wants the whole input saved once and committed.
func (w *world) wantAllSavedAfter(d time.Duration) {
	w.Helper()
	time.Sleep(d)
	w.want(outcome{committed: w.produced, saved: w.produced})
}

// wantInOrder wants records saved in the order of the input if their IDs are equal modulo streams, which is
// the number of partitions or of keys.
func (w *world) wantInOrder(streams int) {
	w.Helper()
	last := make([]int, streams)
	for _, id := range w.saved() {
		if id < last[id%streams] {
			w.Fatalf("got record %d after %d, want the order of the input", id, last[id%streams])
		}
		last[id%streams] = id
	}
}

func (w *world) wantEqual(name string, got, want int) {
	w.Helper()
	if got != want {
		w.Errorf("%s: got %d, want %d", name, got, want)
	}
}

func (w *world) wantAtMost(name string, got, limit int) {
	w.Helper()
	if got > limit {
		w.Errorf("%s: got %d, want at most %d", name, got, limit)
	}
}

func (w *world) wantError(got, want error) {
	w.Helper()
	if !errors.Is(got, want) {
		w.Errorf("got error %v, want %v", got, want)
	}
}

func (w *world) wantReady(m *membertest.Member) {
	w.Helper()
	if health := m.Health(); !health.Ready() {
		w.Errorf("got health %q, want a ready member", health)
	}
}

func (w *world) wantUnready(m *membertest.Member, state member.HealthState) {
	w.Helper()
	if health := m.Health(); health.Ready() || health.State != state {
		w.Errorf("got health %q, want an unready member in the state %s", health, state)
	}
}

// stopWithin shuts m down gracefully, and wants that to take at most limit, with the given result.
func (w *world) stopWithin(limit time.Duration, m *membertest.Member, result error) {
	w.Helper()
	began := time.Now()
	w.wantError(m.Stop(), result)
	if took := time.Since(began); took > limit {
		w.Errorf("the shutdown took %s, want at most %s", took, limit)
	}
}

// A counter is safe for concurrent use.
type counter struct{ n atomic.Int64 }

func (c *counter) add() int { return int(c.n.Add(1)) }
func (c *counter) get() int { return int(c.n.Load()) }
