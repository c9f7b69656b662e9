package consume_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

var (
	errBadRow    = errors.New("bad row")
	errStoreDown = errors.New("the store is down")
)

const (
	costAttempts = 3
	// outageWrites is the most that one default backoff allows in a minute.
	outageWrites = 15
)

// A costRun is a backlog with some bad records, and what handling it has cost.
type costRun struct {
	t          *testing.T
	kafka      *membertest.Kafka
	cfg        member.Config
	records    int
	partitions int
	bad        map[int]bool

	// The store.
	permanent   bool // it marks the errors of bad rows
	namesRow    bool // so that the errors of bad rows differ
	outageAfter int  // the failed writes before an outage of a minute; 0 for none

	mu             sync.Mutex
	writes, failed int
	downUntil      time.Time
	stored         map[int]int
	decided        map[string]bool // the errors that OnFailure has dead-lettered
}

func newCostRun(t *testing.T, kafka *membertest.Kafka, random *rand.Rand, partitions int) *costRun {
	c := &costRun{
		t: t, kafka: kafka, records: 1000 + random.IntN(2000), partitions: partitions,
		bad: make(map[int]bool), stored: make(map[int]int), decided: make(map[string]bool),
	}
	for range 1 + random.IntN(4) {
		c.bad[random.IntN(c.records)] = true
	}
	kafka.CreateTopic("in", partitions)
	kafka.CreateTopic("dead", 1)
	var records []*kgo.Record
	for i := range c.records {
		records = append(records, &kgo.Record{Topic: "in", Partition: int32(i % partitions), Key: fmt.Append(nil, i)})
	}
	kafka.ProduceRecords(records...)
	c.cfg = member.Config{Group: "g", Topics: []string{"in"}, Attempts: costAttempts, DeadLetterTopic: "dead", OnFailure: c.onFailure}
	c.cfg.Logger = slog.New(slog.DiscardHandler)
	return c
}

func rowOf(r *kgo.Record) int {
	row, _ := strconv.Atoi(string(r.Key))
	return row
}

func (c *costRun) onFailure(_ context.Context, f member.Failure) member.Decision {
	if !errors.Is(f.Err, errBadRow) && !errors.Is(f.Err, member.ErrPermanent) {
		return member.Retry
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decided[f.Err.Error()] = true
	return member.DeadLetter
}

// write is a transaction of the store.
func (c *costRun) write(_ context.Context, records []*kgo.Record) error {
	time.Sleep(5 * time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes++
	if time.Now().Before(c.downUntil) {
		return errStoreDown
	}
	i := slices.IndexFunc(records, func(r *kgo.Record) bool { return c.bad[rowOf(r)] })
	if i < 0 {
		for _, r := range records {
			c.stored[rowOf(r)]++
		}
		return nil
	}
	c.failed++
	if c.failed == c.outageAfter {
		c.downUntil = time.Now().Add(time.Minute)
	}
	err := errBadRow
	if c.namesRow {
		err = fmt.Errorf("%w %d", err, rowOf(records[i]))
	}
	if c.permanent {
		return member.Permanent(err)
	}
	return err
}

// run handles the backlog, and checks that exactly the bad records are dead-lettered, for errors that OnFailure saw.
func (c *costRun) run(handler func(*member.Member) member.Handler) {
	m := c.kafka.StartFunc(c.cfg, func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, handler(m)) })
	m.WaitCommitted()
	if err := m.Stop(); err != nil {
		c.t.Errorf("got %v from the member, want nil", err)
	}
	dead := c.kafka.Records("dead")
	if len(dead) != len(c.bad) || slices.ContainsFunc(dead, func(r *kgo.Record) bool { return !c.bad[rowOf(r)] }) {
		c.t.Errorf("got %d dead-letter records, want those of the rows %v", len(dead), c.bad)
	}
	for _, e := range m.Events() {
		if e.Kind == member.EventDeadLettered && !c.decided[e.Err.Error()] {
			c.t.Fatalf("got a dead-letter record for %q, want only the errors that OnFailure has seen: %v", e.Err, c.decided)
		}
	}
}

// search returns the most writes that it takes to find one record.
func (c *costRun) search() int { return 2 * bits.Len(uint(c.records)) }

func (c *costRun) mostBadInAPartition() int {
	counts := make([]int, c.partitions)
	for row := range c.bad {
		counts[row%c.partitions]++
	}
	return slices.Max(counts)
}

// wantStored checks that each good record was stored, at most that often.
func (c *costRun) wantStored(times int) {
	for row := range c.records {
		if got := c.stored[row]; !c.bad[row] && (got == 0 || got > times) {
			c.t.Fatalf("got row %d %d times, want 1 to %d", row, got, times)
		}
	}
}

func (c *costRun) randomizeStore(random *rand.Rand) {
	c.permanent = random.IntN(2) == 0
	c.namesRow = random.IntN(2) == 0
	c.outageAfter = random.IntN(2) * (1 + random.IntN(8))
}

func (c *costRun) wantWrites(limit int) {
	if c.writes > limit {
		c.t.Errorf("got %d writes for %d records in %d partitions with %d bad ones, want at most %d", c.writes, c.records, c.partitions, len(c.bad), limit)
	}
}

func withCostSeeds(t *testing.T, test func(*testing.T, *membertest.Kafka, *rand.Rand)) {
	for random := range randomtest.Cases(t, 12) {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) { test(t, kafka, random) })
	}
}

func TestFailureCostOfBatches(t *testing.T) {
	slowtest.SkipIfShort(t)
	withCostSeeds(t, func(t *testing.T, kafka *membertest.Kafka, random *rand.Rand) {
		c := newCostRun(t, kafka, random, 1+random.IntN(3))
		c.randomizeStore(random)
		deliveries := 1
		if c.outageAfter == 0 && random.IntN(2) == 0 { // an outage would move every record
			c.cfg.RetryDelays = []time.Duration{time.Second}
			deliveries = 2
		}
		handler := member.Handler(c.write)
		if random.IntN(2) == 0 {
			c.cfg.BatchWait = time.Second // one call per partition, so that a failure redelivers no later one
			handler = func(ctx context.Context, records []*kgo.Record) error {
				ack := member.Defer(ctx)
				go func() { ack.Done(c.write(ack.Context(), records)) }()
				return nil
			}
		}
		c.run(func(*member.Member) member.Handler { return handler })
		c.wantStored(1)
		limit := 2*c.partitions + len(c.bad)*(c.search()+deliveries*2*costAttempts)
		if c.outageAfter > 0 {
			limit += c.partitions * (c.search() + outageWrites)
		}
		c.wantWrites(limit)
	})
}

func TestFailureCostOfASink(t *testing.T) {
	slowtest.SkipIfShort(t)
	withCostSeeds(t, func(t *testing.T, kafka *membertest.Kafka, random *rand.Rand) {
		c := newCostRun(t, kafka, random, []int{1, 4, 100}[random.IntN(3)])
		c.randomizeStore(random)
		sink := member.Sink(member.SinkConfig{}, c.write)
		handler, searches, times := sink, 1, 1
		switch random.IntN(4) {
		case 0:
			c.cfg.Order = member.ByKey
		case 1:
			handler = member.Each(func(ctx context.Context, r *kgo.Record) error { return sink(ctx, []*kgo.Record{r}) })
		case 2: // the member cannot tell which of these records are written, and searches again
			searches = 2
			times = 1 + c.mostBadInAPartition()
			handler = func(ctx context.Context, records []*kgo.Record) error {
				slices.Reverse(records)
				return sink(ctx, records)
			}
		}
		c.run(func(*member.Member) member.Handler { return handler })
		c.wantStored(times)
		const usualWrites = 4
		limit := usualWrites + len(c.bad)*(searches*c.search()+costAttempts)
		if c.outageAfter > 0 { // each failed write is made again afterwards
			limit += searches*c.search() + 2*outageWrites
			limit += c.partitions // during long delays, the sink tries each partition once
		}
		c.wantWrites(limit)
	})
}

// The broker rejects each producer batch with a bad record, which also holds the output of other partitions.
func TestFailureCostOfRejectedOutput(t *testing.T) {
	slowtest.SkipIfShort(t)
	withCostSeeds(t, func(t *testing.T, kafka *membertest.Kafka, random *rand.Rand) {
		c := newCostRun(t, kafka, random, 1+random.IntN(4))
		if err := kafka.Fake().CreateTopic("out", 3, map[string]string{"max.message.bytes": "100000"}); err != nil {
			t.Fatal(err)
		}
		c.cfg.Attempts = 1
		c.cfg.MaxBatch = random.IntN(2) * 20
		c.cfg.Client = []kgo.Opt{kgo.DefaultProduceTopic("out"), kgo.ProducerBatchCompression(kgo.NoCompression())}
		oversized := make([]byte, []int{200_000, 2 << 20}[random.IntN(2)]) // for the broker, or already for kgo
		usesEach := random.IntN(2) == 0
		c.run(func(m *member.Member) member.Handler {
			forward := func(ctx context.Context, records []*kgo.Record) error {
				var output []*kgo.Record
				for _, r := range records {
					out := &kgo.Record{Key: r.Key}
					if c.bad[rowOf(r)] {
						out.Value = oversized
					}
					output = append(output, out)
				}
				return m.Produce(ctx, output...)
			}
			if usesEach {
				return member.Each(func(ctx context.Context, r *kgo.Record) error { return forward(ctx, []*kgo.Record{r}) })
			}
			return forward
		})
		output := kafka.Records("out")
		for _, r := range output {
			c.stored[rowOf(r)]++
		}
		c.wantStored(c.search())
		// The halves of a search add up to twice its records.
		if limit := (2 + 2*len(c.bad)) * c.records; len(output) > limit {
			t.Errorf("got %d output records for %d inputs with %d bad ones, want at most %d", len(output), c.records, len(c.bad), limit)
		}
	})
}
