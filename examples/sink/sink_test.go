package main

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

const (
	testSize = 6
	testWait = 10 * time.Second
)

// A fixture is a member with a sink on three partitions.
type fixture struct {
	t        *testing.T
	kafka    *membertest.Kafka
	member   *membertest.Member
	shutdown chan struct{}

	mu      sync.Mutex
	batches []int // sizes of the batches that were written
}

// start runs the sink. Each write calls before first, and fails with its error.
func start(t *testing.T, kafka *membertest.Kafka, before func() error) *fixture {
	f := &fixture{t: t, kafka: kafka, shutdown: make(chan struct{})}
	s := &sink{size: testSize, wait: testWait, shutdown: f.shutdown, write: func(_ context.Context, records []*kgo.Record) error {
		if err := before(); err != nil {
			return err
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.batches = append(f.batches, len(records))
		return nil
	}}
	kafka.CreateTopic("orders", 3)
	f.member = kafka.Start(member.Config{Group: "archive", Topics: []string{"orders"}, MaxBatch: testSize}, s.handle)
	time.Sleep(testWait) // it joins the group
	return f
}

func succeed() error { return nil }

// produce writes n records to each partition.
func (f *fixture) produce(n int) {
	var records []*kgo.Record
	for i := range 3 * n {
		records = append(records, &kgo.Record{Topic: "orders", Partition: int32(i % 3)})
	}
	f.kafka.ProduceRecords(records...)
}

// want checks the offset that is committed in every partition, and the batches so far.
func (f *fixture) want(when string, offset int64, batches ...int) {
	f.t.Helper()
	f.mu.Lock()
	got := slices.Clone(f.batches)
	f.mu.Unlock()
	if !slices.Equal(got, batches) {
		f.t.Errorf("%s: got batches of %v records, want %v", when, got, batches)
	}
	committed := f.kafka.Committed("archive", "orders")
	if got := []int64{committed[0], committed[1], committed[2]}; slices.Min(got) != offset || slices.Max(got) != offset {
		f.t.Errorf("%s: got committed offsets %v, want %d in each partition", when, got, offset)
	}
}

func TestAFullBatchIsFlushedAtOnceAndCommittedAfterTheFlush(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		f := start(t, kafka, func() error { time.Sleep(4 * time.Second); return nil })
		f.produce(2)
		time.Sleep(3 * time.Second)
		f.want("during the flush", 0)
		time.Sleep(3 * time.Second)
		f.want("after the flush", 2, 6)
	})
}

func TestASmallBatchIsFlushedAfterTheWait(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		f := start(t, kafka, succeed)
		f.produce(1)
		time.Sleep(testWait - time.Second)
		f.want("during the wait", 0)
		time.Sleep(3 * time.Second)
		f.want("after the wait", 1, 3)
	})
}

func TestAFailedFlushFailsEveryCallAndIsRetried(t *testing.T) {
	full := errors.New("the disk is full")
	for name, fail := range map[string]func() error{"error": func() error { return full }, "panic": func() error { panic(full) }} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				writes := 0
				f := start(t, kafka, func() error {
					if writes++; writes == 1 {
						return fail()
					}
					return nil
				})
				f.produce(2)
				f.member.WaitCommitted()
				f.want("after the retry", 2, 6)
				failed := map[int32]int{}
				for _, call := range f.member.Calls() {
					if errors.Is(call.Err, full) || name == "panic" && call.Handled == 0 {
						failed[call.Records[0].Partition]++
					}
				}
				if want := map[int32]int{0: 1, 1: 1, 2: 1}; !maps.Equal(failed, want) {
					t.Errorf("got failed calls by partition %v, want %v", failed, want)
				}
			})
		})
	}
}

func TestAGracefulShutdownFlushesWithoutWaiting(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		f := start(t, kafka, succeed)
		f.produce(1)
		time.Sleep(time.Second)
		began := time.Now()
		close(f.shutdown)
		if err := f.member.Stop(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the shutdown took %s, want at most 1s", took)
		}
		f.want("after the shutdown", 1, 3)
	})
}

func TestRecordsOfALostPartitionAreNotWritten(t *testing.T) {
	for name, lostAfter := range map[string]time.Duration{"before the flush": testWait / 2, "during the flush": testWait + time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &sink{size: testSize, wait: testWait, write: func(ctx context.Context, records []*kgo.Record) error {
					select {
					case <-ctx.Done():
					case <-time.After(time.Minute):
						t.Errorf("got a write of %d records, want none", len(records))
					}
					return ctx.Err()
				}}
				lost, cancel := context.WithTimeout(t.Context(), lostAfter)
				defer cancel()
				var calls sync.WaitGroup
				for _, ctx := range []context.Context{t.Context(), lost} {
					calls.Go(func() {
						if err := s.handle(ctx, []*kgo.Record{{}}); err == nil {
							t.Error("got nil from a call that was not flushed, want an error")
						}
					})
				}
				calls.Wait()
			})
		})
	}
}
