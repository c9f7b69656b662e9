package released

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

const (
	backlogRows = 100_000
	insertTime  = 20 * time.Millisecond
	// midSearchRows is the size of a batch halfway through the search for a bad row.
	midSearchRows = 100
)

// The kgo loop has the default batch limits of a Sink, and the default backoff limits of a member.
const (
	loopBatchRows    = 10_000
	loopBatchWait    = time.Second
	loopFirstBackoff = 100 * time.Millisecond
	loopMaxBackoff   = 10 * time.Second
)

// An outageStart says when the database goes down for a minute.
type outageStart int

const (
	noOutage outageStart = iota
	atFirstWrite
	inMidSearch
)

// A failureScenario is one row of the table.
type failureScenario struct {
	name       string
	partitions int
	bad        []int // the IDs that the database rejects, sorted
	outage     outageStart
	marked     bool // the outage's error is member.Unavailable
}

// TestFailureCost prints the table "Cost of a failure" of docs/reference/benchmarks.md. It counts the writes,
// including failed ones, with which one consumer moves a backlog into a database. Every consumer must dead-letter
// exactly the bad rows, store all others once, and commit the whole backlog.
//
// The members have the default Config with DeadLetterPermanent. Counts vary between runs, because
// their backoff has jitter, and because the order of fetched partitions decides which bad rows share a batch.
//
// A write that contains a bad row fails with a Permanent error. The kgo loop has the Sink's batch size, halves a
// rejected batch, and in an outage backs off from 100 ms to 10 s, as a member does.
//
// A batch handler is called and retried for each partition separately, so its writes in an outage grow with the
// number of partitions. A Sink backs off as a whole. Unless the error is marked as Unavailable, it also halves its
// batch, and tries each partition once.
func TestFailureCost(t *testing.T) {
	if os.Getenv("GROUPKIT_FULL") == "" {
		t.Skip("this measurement is slow: run `make bench-failure` or `make full`")
	}
	tenBad := []int{4_211, 13_577, 22_930, 38_004, 41_669, 56_318, 67_743, 72_085, 88_452, 95_126}
	scenarios := []failureScenario{
		{name: "None", partitions: 12},
		{name: "One bad row", partitions: 12, bad: []int{41_669}},
		{name: "Ten bad rows", partitions: 12, bad: tenBad},
		{name: "One-minute outage", partitions: 12, outage: atFirstWrite},
		{name: "One-minute outage", partitions: 200, outage: atFirstWrite},
		{name: "One-minute outage, with `Unavailable`", partitions: 12, outage: atFirstWrite, marked: true},
		{name: "One-minute outage, with `Unavailable`", partitions: 200, outage: atFirstWrite, marked: true},
		{name: "Ten bad rows, and that outage during the search", partitions: 12, bad: tenBad, outage: inMidSearch},
	}

	var table strings.Builder
	table.WriteString("| Failure | Partitions | `Sink` writes | Batch handler writes | kgo loop writes | Dead-letter records |\n")
	table.WriteString("|---|--:|--:|--:|--:|--:|\n")
	for _, s := range scenarios {
		t.Run(fmt.Sprintf("%s, %d partitions", s.name, s.partitions), func(t *testing.T) {
			sink := s.countWrites(t, "sink", startSink)
			batch := s.countWrites(t, "batch handler", startBatchHandler)
			loop := s.countWrites(t, "kgo loop", startHalvingLoop)
			fmt.Fprintf(&table, "| %s | %d | %d | %d | %d | %d |\n", s.name, s.partitions, sink, batch, loop, len(s.bad))
		})
	}
	if !t.Failed() {
		fmt.Printf("\n%s\n", &table)
	}
}

// countWrites runs one consumer until the backlog is committed.
func (s failureScenario) countWrites(t *testing.T, consumer string, start func(*world, *faultyDatabase)) (writes int) {
	t.Run(consumer, func(t *testing.T) {
		run(t, s.partitions, func(w *world) {
			w.produce(backlogRows)
			db := &faultyDatabase{world: w, scenario: s}
			start(w, db)

			deadline := time.Now().Add(10 * time.Minute)
			for w.lag() > 0 && time.Now().Before(deadline) {
				time.Sleep(time.Second)
			}
			w.want(outcome{committed: backlogRows, saved: backlogRows - len(s.bad), dead: s.bad})
			if s.outage != noOutage && db.refused.get() == 0 {
				w.Error("got no write during the outage, want at least one")
			}
			writes = db.writes.get()
		})
	})
	return writes
}

// A faultyDatabase stores all rows of a write or none. Its errors distinguish a bad row from an outage, but do
// not identify the row.
type faultyDatabase struct {
	world    *world
	scenario failureScenario
	writes   counter
	refused  counter // the writes during the outage

	mu        sync.Mutex
	outageEnd time.Time // zero until the outage starts
}

func (db *faultyDatabase) write(ctx context.Context, records []*kgo.Record) error {
	db.writes.add()
	if err := db.check(records); err != nil {
		time.Sleep(insertTime)
		return err
	}
	return db.world.save(ctx, insertTime, records...)
}

// check returns the error for a write, and starts the outage when it is due.
func (db *faultyDatabase) check(records []*kgo.Record) error {
	hasBadRow := slices.ContainsFunc(records, func(r *kgo.Record) bool {
		return slices.Contains(db.scenario.bad, id(r))
	})
	var outageDue bool
	switch db.scenario.outage {
	case atFirstWrite:
		outageDue = true
	case inMidSearch:
		outageDue = hasBadRow && len(records) <= midSearchRows
	}

	db.mu.Lock()
	defer db.mu.Unlock()
	if outageDue && db.outageEnd.IsZero() {
		db.outageEnd = time.Now().Add(time.Minute)
	}
	if time.Now().Before(db.outageEnd) {
		db.refused.add()
		if db.scenario.marked {
			return member.Unavailable(errDown)
		}
		return errDown
	}
	if hasBadRow {
		return errInvalid
	}
	return nil
}

func failureCostConfig() member.Config {
	cfg := member.Config{OnFailure: member.DeadLetterPermanent}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

func startSink(w *world, db *faultyDatabase) {
	w.start(failureCostConfig(), member.Sink(member.SinkConfig{}, db.write))
}

func startBatchHandler(w *world, db *faultyDatabase) {
	w.start(failureCostConfig(), db.write)
}

func startHalvingLoop(w *world, db *faultyDatabase) {
	opts := append(w.kafka.Client(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("in"), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
	client, err := kgo.NewClient(opts...)
	if err != nil {
		w.Fatal(err)
	}
	loop := halvingLoop{client: client, db: db}
	var running sync.WaitGroup
	w.Cleanup(running.Wait)
	running.Go(func() {
		defer client.CloseAllowingRebalance()
		err := loop.run(w.Context())
		w.wantError(err, context.Canceled)
	})
}

// A halvingLoop is a kgo poll loop that batches the records of all partitions.
type halvingLoop struct {
	client *kgo.Client
	db     *faultyDatabase
}

func (l halvingLoop) run(ctx context.Context) error {
	for ctx.Err() == nil {
		batch := l.poll(ctx)
		if len(batch) > 0 {
			if err := l.store(ctx, batch); err != nil {
				return err
			}
			if err := l.client.CommitRecords(ctx, batch...); err != nil {
				return err
			}
		}
		l.client.AllowRebalance()
	}
	return ctx.Err()
}

// poll returns a full batch, or the records that arrive within loopBatchWait.
func (l halvingLoop) poll(ctx context.Context) []*kgo.Record {
	ctx, cancel := context.WithTimeout(ctx, loopBatchWait)
	defer cancel()
	var batch []*kgo.Record
	for len(batch) < loopBatchRows && ctx.Err() == nil {
		fetches := l.client.PollRecords(ctx, loopBatchRows-len(batch))
		batch = append(batch, fetches.Records()...)
	}
	return batch
}

// store halves a rejected batch, and dead-letters a row that is rejected alone.
func (l halvingLoop) store(ctx context.Context, batch []*kgo.Record) error {
	err := l.writeWithBackoff(ctx, batch)
	if !errors.Is(err, errInvalid) {
		return err
	}
	if len(batch) == 1 {
		dead := &kgo.Record{Topic: "dead", Key: batch[0].Key, Value: batch[0].Value}
		return l.client.ProduceSync(ctx, dead).FirstErr()
	}
	half := len(batch) / 2
	if err := l.store(ctx, batch[:half]); err != nil {
		return err
	}
	return l.store(ctx, batch[half:])
}

// writeWithBackoff repeats a write for as long as the database is down.
func (l halvingLoop) writeWithBackoff(ctx context.Context, batch []*kgo.Record) error {
	delay := loopFirstBackoff
	for {
		err := l.db.write(ctx, batch)
		if !errors.Is(err, errDown) {
			return err
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return ctx.Err()
		}
		delay = min(2*delay, loopMaxBackoff)
	}
}
