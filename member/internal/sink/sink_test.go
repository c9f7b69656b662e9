package sink_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/xsync"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

const partitions = 3

var errDown = errors.New("down")

// A store is the destination of a sink. Each write takes 100 ms.
type store struct {
	*membertest.Kafka
	t      *testing.T
	reject func(context.Context, []*kgo.Record) error // may be nil

	mu      sync.Mutex
	writes  []int // the sizes of those that succeeded
	failed  int
	offsets [partitions][]int64
}

func withStore(t *testing.T, test func(*testing.T, *store)) {
	t.Helper()
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("in", partitions)
		test(t, &store{Kafka: kafka, t: t})
	})
}

// fill adds n records of 100 bytes to each partition.
func (s *store) fill(n int) {
	var records []*kgo.Record
	for i := range partitions * n {
		records = append(records, &kgo.Record{Topic: "in", Partition: int32(i % partitions), Key: []byte("k"), Value: make([]byte, 99)})
	}
	s.ProduceRecords(records...)
}

func (s *store) start(cfg member.Config, limits member.SinkConfig) *membertest.Member {
	cfg.Group, cfg.Topics = "g", []string{"in"}
	sink := member.Sink(limits, s.write) // unwrapped, so that it gets the member's own records
	return s.StartFunc(cfg, func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, sink) })
}

func (s *store) write(ctx context.Context, records []*kgo.Record) (err error) {
	time.Sleep(100 * time.Millisecond)
	if s.reject != nil {
		err = s.reject(ctx, records)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		if err == nil {
			s.offsets[r.Partition] = append(s.offsets[r.Partition], r.Offset)
		}
		*r = kgo.Record{} // the next write must not see this
	}
	if err != nil {
		s.failed++
		return err
	}
	s.writes = append(s.writes, len(records))
	return nil
}

func (s *store) wantWrites(want ...int) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.writes, want) {
		s.t.Errorf("got writes of %v records, want %v", s.writes, want)
	}
}

// wantOnceInOrder checks that each partition has its first n records, except one offset.
func (s *store) wantOnceInOrder(n, except int64) {
	s.t.Helper()
	var want []int64
	for offset := range n {
		if offset != except {
			want = append(want, offset)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for partition, got := range s.offsets {
		if !slices.Equal(got, want) {
			s.t.Errorf("partition %d: got the offsets %v, want %v", partition, got, want)
		}
	}
}

func TestSinkFillsBatchesAcrossPartitions(t *testing.T) {
	for name, c := range map[string]struct {
		limits member.SinkConfig
		want   []int
	}{
		"zero config":       {member.SinkConfig{}, []int{12}},
		"MaxRecords":        {member.SinkConfig{MaxRecords: 5}, []int{5, 5, 2}},
		"MaxBytes":          {member.SinkConfig{MaxBytes: 750}, []int{7, 5}},
		"oversized records": {member.SinkConfig{MaxBytes: 1}, slices.Repeat([]int{1}, 12)},
		"huge limits":       {member.SinkConfig{MaxRecords: math.MaxInt, MaxBytes: math.MaxInt64}, []int{12}},
	} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(t *testing.T, s *store) {
				s.fill(4)
				s.start(member.Config{}, c.limits).WaitCommitted()
				s.wantWrites(c.want...)
				s.wantOnceInOrder(4, -1)
			})
		})
	}
}

func TestSinkWaitsBeyondBufferBytesAndStallTimeout(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		m := s.start(member.Config{BufferBytes: 10_000, StallTimeout: 10 * time.Second}, member.SinkConfig{MaxWait: 2 * time.Minute})
		for range 11 {
			s.fill(10)
			time.Sleep(10 * time.Second)
			if h, committed := m.Health(), s.Committed("g", "in")[0]; h.Err != nil || committed != 0 {
				t.Fatalf("got %v and the commit %d during the wait, want no error and 0", h, committed)
			}
		}
		m.WaitCommitted()
		s.wantWrites(330)
	})
}

func TestSinkRedeliversNothingInADeploy(t *testing.T) {
	for name, limits := range map[string]member.SinkConfig{"waiting": {MaxWait: time.Hour}, "a backlog": {MaxRecords: 4}, "few bytes": {MaxBytes: 400}} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(t *testing.T, s *store) {
				s.fill(400)
				old := s.start(member.Config{}, limits)
				time.Sleep(5 * time.Second)
				next := s.start(member.Config{}, limits)
				time.Sleep(5 * time.Second)
				began := time.Now()
				if err := old.Stop(); err != nil || time.Since(began) > time.Second {
					t.Errorf("got %v after %s, want nil within 1s", err, time.Since(began))
				}
				next.WaitCommitted()
				s.wantOnceInOrder(400, -1)
			})
		})
	}
}

func TestSinkSkipsOnlyRecordsThatFailAlone(t *testing.T) {
	slowtest.SkipIfShort(t)
	const wait = time.Minute
	configs := map[string]member.Config{"batches": {}, "one attempt": {Attempts: 1, MaxBatch: 1}, "small calls": {MaxBatch: 3}, "ByKey": {Order: member.ByKey}}
	failures := map[string]func() error{
		"error": func() error { return errDown }, "permanent": func() error { return member.Permanent(errDown) }, "panic": func() error { panic("broken") },
	}
	for name, cfg := range configs {
		for kind, fail := range failures {
			t.Run(name+"/"+kind, func(t *testing.T) {
				withStore(t, func(t *testing.T, s *store) {
					s.reject = func(_ context.Context, records []*kgo.Record) error {
						if slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Offset == 17 }) {
							return fail()
						}
						return nil
					}
					s.fill(30)
					cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Skip }
					began := time.Now()
					s.start(cfg, member.SinkConfig{MaxWait: wait}).WaitCommitted()
					s.wantOnceInOrder(30, 17)
					if took := time.Since(began); took >= 2*wait {
						t.Errorf("it took %s, want only one wait of %s", took, wait)
					}
				})
			})
		}
	}
}

func TestSinkBacksOffDuringAnOutage(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		end := time.Now().Add(time.Minute)
		s.reject = func(context.Context, []*kgo.Record) error {
			if time.Now().Before(end) {
				return errDown
			}
			return nil
		}
		s.fill(200)
		m := s.start(member.Config{Attempts: 100, MaxBatch: 2}, member.SinkConfig{})
		time.Sleep(30 * time.Second)
		if h := m.Health(); !errors.Is(h.Err, errDown) {
			t.Errorf("got %v during the outage, want the write's error", h)
		}
		m.WaitCommitted()
		s.wantOnceInOrder(200, -1)
		if s.failed > 60 || len(s.writes) > 20 {
			t.Errorf("got %d failed and %d successful writes, want at most 60 and 20", s.failed, len(s.writes))
		}
	})
}

func TestSinkDropsRecordsWhoseAckHasEnded(t *testing.T) {
	for name, after := range map[string]time.Duration{"before the write": 5 * time.Second, "during the write": 12 * time.Second} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(t *testing.T, s *store) {
				s.reject = func(ctx context.Context, _ []*kgo.Record) error {
					xtime.Sleep(ctx, 5*time.Second)
					return ctx.Err()
				}
				s.fill(2)
				m := s.start(member.Config{Attempts: 1}, member.SinkConfig{MaxWait: 10 * time.Second})
				time.Sleep(after)
				if err := m.Seek("in", 1, 2); err != nil {
					t.Fatal(err)
				}
				m.WaitCommitted()
				s.wantWrites(4)
			})
		})
	}
}

func TestSinkStopsTheMemberIfItIsInvalid(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.fill(1)
		skip := func(context.Context, member.Failure) member.Decision { return member.Skip }
		err := s.start(member.Config{OnFailure: skip}, member.SinkConfig{MaxWait: -1}).Wait()
		if committed := s.Committed("g", "in")[0]; !strings.Contains(fmt.Sprint(err), "MaxWait") || committed != 0 {
			t.Errorf("got %v and the commit %d, want an error about MaxWait, and 0", err, committed)
		}
	})
}

func TestSinkWorksWithMembertestHandle(t *testing.T) {
	for handled, want := range []error{errDown, nil} {
		handler := member.Sink(member.SinkConfig{MaxWait: time.Hour}, func(context.Context, []*kgo.Record) error { return want })
		if got := membertest.Handle(t.Context(), handler, kgo.StringRecord("a")); got.Handled != handled || got.Err != want {
			t.Errorf("got %d handled and %v, want %d and %v", got.Handled, got.Err, handled, want)
		}
	}
}

func TestSinkWriteIsAwaitedLikeAHandler(t *testing.T) {
	for lingers, want := range map[time.Duration]error{time.Second: nil, time.Minute: member.ErrAbandoned} {
		withStore(t, func(t *testing.T, s *store) {
			returned := make(chan struct{})
			s.reject = func(ctx context.Context, _ []*kgo.Record) error {
				defer close(returned)
				<-ctx.Done()
				time.Sleep(lingers)
				return ctx.Err()
			}
			s.fill(1)
			m := s.start(member.Config{}, member.SinkConfig{})
			time.Sleep(5 * time.Second)
			if err := m.Stop(); !errors.Is(err, want) || xsync.Closed(returned) != (want == nil) {
				t.Errorf("got %v and a returned write %t, want %v and %t", err, xsync.Closed(returned), want, want == nil)
			}
			<-returned
		})
	}
}
