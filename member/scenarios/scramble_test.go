package scenarios

import (
	"context"
	"errors"
	"fmt"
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

// scrambleRecords changes everything but the bytes of keys, values and header values.
func scrambleRecords(records []*kgo.Record) {
	for _, r := range records {
		clear(r.Headers)
		*r = kgo.Record{Topic: "other", Partition: 7, Offset: 1<<20 - r.Offset, LeaderEpoch: 9, Value: []byte("other"), Headers: append(r.Headers, kgo.RecordHeader{Key: "other"})}
	}
	slices.Reverse(records)
	clear(records[len(records)/2:])
}

// A handlerOnly is a PartitionHandler without state.
type handlerOnly member.Handler

func (handlerOnly) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}
func (handlerOnly) Close(context.Context, error) error { return nil }
func (h handlerOnly) Handle(ctx context.Context, records []*kgo.Record) error {
	return h(ctx, records)
}

func TestRandomCallbacksThatScrambleTheirRecordsChangeNothing(t *testing.T) {
	slowtest.SkipIfShort(t)
	for random := range randomtest.Cases(t, 16) {
		seed := random.Uint64()
		want := outcomeOf(t, seed, func([]*kgo.Record) {})
		if got := outcomeOf(t, seed, scrambleRecords); !slices.Equal(got, want) {
			t.Errorf("got %q with scrambling, want %q", got, want)
		}
	}
}

// outcomeOf consumes 40 records, of which some always fail, through a restart. It describes the deliveries,
// dead letters and commits. Every callback passes its records to change before it returns.
func outcomeOf(t *testing.T, seed uint64, change func([]*kgo.Record)) (outcome []string) {
	const total = 40
	random := rand.New(rand.NewPCG(seed, 0))
	style, bad := random.IntN(5), random.Perm(total)[:3]
	cfg := member.Config{Group: "g", Topics: []string{"t"}, Attempts: 2, DeadLetterTopic: "dead", MaxBatch: 1 + random.IntN(20)}
	cfg.OnFailure = func(_ context.Context, f member.Failure) member.Decision {
		change(f.Records)
		return member.DeadLetter
	}
	if style == 3 {
		cfg.Order, cfg.Concurrency, cfg.MaxBatch = member.ByKey, 4, 0
	}
	if style != 4 && random.IntN(2) == 0 {
		cfg.RetryDelays = []time.Duration{time.Second}
	}
	for range random.IntN(3) {
		cfg.Monitors = append(cfg.Monitors, func(_ context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			change(records)
			return nil, nil
		})
	}

	var mu sync.Mutex
	seen := make(map[string]bool)
	work := func(r *kgo.Record) error {
		time.Sleep(10 * time.Millisecond)
		topic, partition, offset := member.Origin(r)
		mu.Lock()
		defer mu.Unlock()
		seen[fmt.Sprintf("delivered %s[%d]@%d %s=%s %s", topic, partition, offset, r.Key, r.Value, r.Headers[0])] = true
		if slices.Contains(bad, int(offset)) {
			return errors.New("bad")
		}
		return nil
	}
	each := member.Each(func(_ context.Context, r *kgo.Record) error {
		defer change([]*kgo.Record{r})
		return work(r)
	})
	handle := each
	switch style {
	case 0, 4:
		handle = func(ctx context.Context, records []*kgo.Record) error {
			defer change(records)
			for i, r := range records {
				if err := work(r); err != nil {
					return err
				}
				change([]*kgo.Record{r})
				member.Progress(ctx, i+1)
			}
			return nil
		}
	case 1:
		handle = func(ctx context.Context, records []*kgo.Record) error {
			defer change(records)
			return each(ctx, records)
		}
	}

	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		for i := range total {
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Key: []byte(strconv.Itoa(i % 5)), Value: []byte(strconv.Itoa(i)), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}})
		}
		halfHandled := func(m *membertest.Member) bool { return len(m.Handled()) >= total/2 }
		finished := func(*membertest.Member) bool {
			return kafka.Committed("g", "t")[0] == total && kafka.Fake().PartitionInfos("dead")[0].HighWatermark >= int64(len(bad))
		}
		for _, done := range []func(*membertest.Member) bool{halfHandled, finished} {
			var m *membertest.Member
			if style == 4 {
				m = kafka.StartPartitions(cfg, func(context.Context, member.Partition) (member.PartitionHandler, error) {
					return handlerOnly(handle), nil
				})
			} else {
				m = kafka.Start(cfg, handle)
			}
			for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline) && !done(m); {
				time.Sleep(50 * time.Millisecond)
			}
			if err := m.Stop(); err != nil {
				t.Errorf("got %v from Stop, want nil", err)
			}
		}
		dead := kafka.Records("dead")
		for _, r := range dead {
			outcome = append(outcome, fmt.Sprintf("dead %s=%s %s", r.Key, r.Value, r.Headers[:4]))
		}
		if committed := kafka.Committed("g", "t")[0]; committed != total || len(dead) != len(bad) {
			t.Errorf("got offset %d and %d dead letters, want %d and %d", committed, len(dead), total, len(bad))
		}
	})
	for delivery := range seen {
		outcome = append(outcome, delivery)
	}
	slices.Sort(outcome)
	return outcome
}

// The records of a Failure stay queued, for Resume or the next Run.
func TestChangingAReturnedFailureChangesNoRecord(t *testing.T) {
	testResults(t, 3, func(t *testing.T, kafka *membertest.Kafka) {
		m, err := member.New(member.Config{BatchWait: fullFirstBatch, Group: "g", Topics: []string{"t"}, Attempts: 1, Client: kafka.Client()})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close(context.Background())
		for range 2 {
			failure, _ := errors.AsType[*member.Failure](m.Run(t.Context(), func(context.Context, []*kgo.Record) error { return errors.New("bad") }))
			if failure == nil || len(failure.Records) != 3 || failure.Records[0].Offset != 0 {
				t.Fatalf("got %#v, want a failure of three records from offset 0", failure)
			}
			scrambleRecords(failure.Records)
		}
	})
}

func TestTheResultOfAdjustFetchOffsetsFnStaysTheUsers(t *testing.T) {
	testResults(t, 3, func(t *testing.T, kafka *membertest.Kafka) {
		want := kgo.NewOffset().AtEnd().Relative(-1)
		kept := map[string]map[int32]kgo.Offset{"t": {0: want}}
		adjust := kgo.AdjustFetchOffsetsFn(func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			return kept, nil
		})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{adjust}}, work(0))
		m.WaitCommitted()
		if got := kept["t"][0]; got != want || len(m.Handled()) != 1 {
			t.Errorf("got offset %v in the user's map and %d records, want %v and 1", got, len(m.Handled()), want)
		}
	})
}
