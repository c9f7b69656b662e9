package scenarios

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// An offsetStore counts the records of one partition, and keeps the next offset for each topic ID.
type offsetStore struct {
	mu    sync.Mutex
	next  map[[16]byte]int64
	count int
}

type offsetHandler struct {
	*offsetStore
	topicID [16]byte
}

func (s *offsetStore) open(ctx context.Context, _ member.Partition) (member.PartitionHandler, error) {
	return offsetHandler{s, member.TopicID(ctx)}, nil
}

func (h offsetHandler) Start(context.Context, member.FencingToken) (int64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return cmp.Or(h.next[h.topicID], member.Committed), nil
}

func (h offsetHandler) Handle(_ context.Context, records []*kgo.Record) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count, h.next[h.topicID] = h.count+len(records), records[len(records)-1].Offset+1
	return nil
}

func (offsetHandler) Close(context.Context, error) error { return nil }

// withOffsetStore creates topic "t". run runs a member for 10 s, and returns its error and its number of gaps.
func withOffsetStore(t *testing.T, test func(t *testing.T, k *membertest.Kafka, s *offsetStore, run func(...kgo.Opt) (gaps int, err error))) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 1)
		s := &offsetStore{next: make(map[[16]byte]int64)}
		test(t, k, s, func(opts ...kgo.Opt) (int, error) {
			cfg := statefulConfig(opts...)
			cfg.OnOutOfRange = member.OutOfRangeStop
			m := k.StartPartitions(cfg, s.open)
			time.Sleep(10 * time.Second)
			err := m.Stop()
			return countEvents(m, member.EventOutOfRange), err
		})
	})
}

func recreateWith(t *testing.T, k *membertest.Kafka, values ...string) {
	if err := k.Fake().DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	k.CreateTopic("t", 1)
	k.Produce("t", values...)
}

func TestAStoreThatUsesTheTopicIDCountsARecreatedTopic(t *testing.T) {
	withOffsetStore(t, func(t *testing.T, k *membertest.Kafka, s *offsetStore, run func(...kgo.Opt) (int, error)) {
		k.Produce("t", "a", "b")
		_, first := run()
		recreateWith(t, k, "c", "d", "e")
		if _, err := run(); cmp.Or(first, err) != nil || s.count != 5 {
			t.Errorf("got %d records and errors %v and %v, want 5 and none", s.count, first, err)
		}
	})
}

func TestOutOfRangeStopStopsUntilTheStoredOffsetIsValid(t *testing.T) {
	withOffsetStore(t, func(t *testing.T, k *membertest.Kafka, s *offsetStore, run func(...kgo.Opt) (int, error)) {
		k.Produce("t", "a")
		_, err := run()
		k.Produce("t", "lost", "b", "c")
		if err = cmp.Or(err, k.Fake().DeleteRecords("t", 0, 2)); err != nil {
			t.Fatal(err)
		}
		if gaps, err := run(); !errors.Is(err, member.ErrOutOfRange) || gaps != 1 || s.count != 1 {
			t.Errorf("got %v, %d gaps and %d records, want ErrOutOfRange, 1 and 1", err, gaps, s.count)
		}
		s.next[k.Fake().TopicInfo("t").TopicID] = 2
		if gaps, err := run(); err != nil || gaps != 0 || s.count != 3 {
			t.Errorf("with a valid offset: got %v, %d gaps and %d records, want nil, 0 and 3", err, gaps, s.count)
		}
	})
}

// New joins the group at once, so the member can find a gap before it knows whether a handler will select another offset.
func TestOutOfRangeIsReportedOnceIfTheRunBeginsAfterTheAssignment(t *testing.T) {
	type runFunc = func(context.Context, *member.Member, *offsetStore) error
	stateful := func(ctx context.Context, m *member.Member, s *offsetStore) error { return m.RunPartitions(ctx, s.open) }
	plain := func(ctx context.Context, m *member.Member, _ *offsetStore) error {
		return m.RunUntil(ctx, offsetHandler{offsetStore: &offsetStore{next: make(map[[16]byte]int64)}}.Handle)
	}
	never := func(ctx context.Context, m *member.Member, _ *offsetStore) error { return m.Close(ctx) }
	for name, c := range map[string]struct {
		run    runFunc
		stored int64
		gaps   int
	}{
		"a deleted stored offset": {stateful, 1, 1},
		"a valid stored offset":   {stateful, 2, 0},
		"no stored offset":        {stateful, 0, 1},
		"a plain handler":         {plain, 0, 1},
		"no run":                  {never, 0, 1},
	} {
		for _, policy := range []member.OutOfRangeAction{member.OutOfRangeReset, member.OutOfRangeStop} {
			withOffsetStore(t, func(t *testing.T, k *membertest.Kafka, s *offsetStore, run func(...kgo.Opt) (int, error)) {
				k.Produce("t", "a")
				_, err := run()
				k.Produce("t", "lost", "b")
				if err = cmp.Or(err, k.Fake().DeleteRecords("t", 0, 2)); err != nil {
					t.Fatal(err)
				}
				s.next[k.Fake().TopicInfo("t").TopicID] = c.stored
				cfg := statefulConfig()
				cfg.OnOutOfRange = policy
				m := k.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
					time.Sleep(5 * time.Second)
					return c.run(ctx, m, s)
				})
				time.Sleep(10 * time.Second)
				gaps := countEvents(m, member.EventOutOfRange)
				_ = m.Stop() // other tests check the error
				if total := countEvents(m, member.EventOutOfRange); gaps != c.gaps || total != c.gaps {
					t.Errorf("%s, policy %d: got %d events, and %d after the shutdown; want %d", name, policy, gaps, total, c.gaps)
				}
			})
		}
	}
}

func TestOutOfRangeStopReturnsForAnAdjustedOffsetWithoutACommit(t *testing.T) {
	withOffsetStore(t, func(t *testing.T, _ *membertest.Kafka, _ *offsetStore, run func(...kgo.Opt) (int, error)) {
		gaps, err := run(kgo.AdjustFetchOffsetsFn(func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			return map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(9)}}, nil
		}))
		if !errors.Is(err, member.ErrOutOfRange) || gaps != 1 {
			t.Errorf("got %v and %d gaps, want ErrOutOfRange and 1", err, gaps)
		}
	})
}

func TestADeletedMarkerAfterTheStoredOffsetIsNoGap(t *testing.T) {
	withOffsetStore(t, func(t *testing.T, k *membertest.Kafka, s *offsetStore, run func(...kgo.Opt) (int, error)) {
		producer, err := kgo.NewClient(append(k.Client(), kgo.TransactionalID("p"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()
		err = errors.Join(producer.BeginTransaction(), producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(), producer.EndTransaction(t.Context(), kgo.TryCommit))
		_, first := run()
		if err = errors.Join(err, first, k.Fake().DeleteRecords("t", 0, 2)); err != nil {
			t.Fatal(err)
		}
		for range 2 { // each owner passes the note on
			if gaps, err := run(); err != nil || gaps != 0 || s.count != 1 {
				t.Errorf("got %v, %d gaps and %d records, want nil, 0 and 1", err, gaps, s.count)
			}
		}
	})
}

// With a full queue the member does not fetch, so it commits old positions to the new topic.
func TestCommitsForADeletedTopicAreDiscarded(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
			k.CreateTopic("t", 1)
			var fetched, fresh atomic.Int32
			cfg := statefulConfig(kgo.MaxVersions(kversion.V3_9_0()), kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
				kgo.OnOffsetsFetched(func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error { fetched.Add(1); return nil }))
			cfg.BufferBytes, cfg.MaxBatch = 1<<20, 1
			handle := func(_ context.Context, records []*kgo.Record) error {
				if string(records[0].Value) == "new" {
					fresh.Add(1)
				} else {
					time.Sleep(time.Second)
				}
				return nil
			}
			m := k.Start(cfg, handle)
			time.Sleep(5 * time.Second)
			k.Produce("t", strings.Fields(strings.Repeat(strings.Repeat("x", 50<<10)+" ", 40))...)
			time.Sleep(2500 * time.Millisecond) // between two commits, so that none finds the topic missing
			recreateWith(t, k, strings.Fields(strings.Repeat("new ", 50))...)
			time.Sleep(6 * time.Second)
			if got := k.Committed("g", "t")[0]; got <= 0 || fresh.Load() > 0 {
				t.Fatalf("got offset %d and %d new records, want a commit of the old position", got, fresh.Load())
			}
			if restarts {
				_ = m.Stop()
				m = k.Start(cfg, handle)
			}
			time.Sleep(2 * time.Minute)
			if events := countEvents(m, member.EventRecreated); fresh.Load() != 50 || events != 1 || fetched.Load() != 2 {
				t.Errorf("restart %t: got %d new records, %d events and %d calls of OnOffsetsFetched, want 50, 1 and 2", restarts, fresh.Load(), events, fetched.Load())
			}
		})
	}
}
