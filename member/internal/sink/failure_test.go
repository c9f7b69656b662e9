package sink_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func always(decision member.Decision) func(context.Context, member.Failure) member.Decision {
	return func(context.Context, member.Failure) member.Decision { return decision }
}

func down(context.Context, []*kgo.Record) error { return errDown }

func hasOffset(records []*kgo.Record, offset int64) bool {
	return slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Offset == offset })
}

func countEvents(m *membertest.Member, kind member.EventKind) int {
	return len(slices.DeleteFunc(m.Events(), func(e member.Event) bool { return e.Kind != kind }))
}

func (s *store) failures() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

// fillKeys adds n records with distinct keys.
func (s *store) fillKeys(n int) {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: "in", Partition: int32(i % partitions), Key: fmt.Append(nil, i)})
	}
	s.ProduceRecords(records...)
}

// With BatchWait, a partition's first call has all ten records, which take three writes or more.
func TestSinkLosesNothingIfAWriteWithPartOfACallFails(t *testing.T) {
	for _, failure := range []error{errDown, member.Permanent(errDown)} {
		for _, bad := range []int64{1, 5} {
			withStore(t, func(t *testing.T, s *store) {
				s.reject = func(_ context.Context, records []*kgo.Record) error {
					if hasOffset(records, bad) {
						return failure
					}
					return nil
				}
				s.fill(10)
				m := s.start(member.Config{BatchWait: time.Second, OnFailure: always(member.Skip)}, member.SinkConfig{MaxRecords: 4})
				m.WaitCommitted()
				s.wantOnceInOrder(10, bad)
				if got := countEvents(m, member.EventSkipped); got != partitions {
					t.Errorf("got %d skipped records, want %d", got, partitions)
				}
			})
		}
	}
}

func TestSinkGetsATooLargeBatchThroughAndLogsIt(t *testing.T) {
	tooLarge := errors.New("too many parameters")
	for _, failure := range []error{tooLarge, member.Permanent(tooLarge)} {
		withStore(t, func(t *testing.T, s *store) {
			s.reject = func(_ context.Context, records []*kgo.Record) error {
				if len(records) > 30 {
					return failure
				}
				return nil
			}
			s.fill(200)
			var log capture.Log
			cfg := member.Config{Attempts: 1}
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			m := s.start(cfg, member.SinkConfig{})
			m.WaitCommitted()
			if err := m.Stop(); err != nil {
				t.Errorf("got %v, want nil", err)
			}
			s.wantOnceInOrder(200, -1)
			if lines := strings.Count(log.String(), "a write of the sink failed"); lines != 1 || s.failed > 30 {
				t.Errorf("got %d log lines for %d failed writes, want 1 for at most 30", lines, s.failed)
			}
		})
	}
}

func TestSinkBackoffIsNoStallAndEndsWithAShutdown(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, order := range []member.Order{member.ByPartition, member.ByKey} {
		withStore(t, func(t *testing.T, s *store) {
			s.reject = down
			s.fillKeys(600)
			cfg := member.Config{Order: order, OnFailure: always(member.Retry), StallTimeout: 2 * time.Second, OnStall: member.StallLeave}
			m := s.start(cfg, member.SinkConfig{MaxRecords: 50})
			time.Sleep(2 * time.Minute)
			if h, stalls := m.Health(), countEvents(m, member.EventStalled); !errors.Is(h.Err, errDown) || stalls > 0 {
				t.Errorf("order %v: got %q and %d stalls, want the write's error and none", order, h, stalls)
			}
			began := time.Now()
			if err := m.Stop(); err != nil || time.Since(began) > time.Second {
				t.Errorf("order %v: got %v after %s, want nil within 1s", order, err, time.Since(began))
			}
			if got := s.failures(); got > 40 {
				t.Errorf("order %v: got %d failed writes, want at most 40", order, got)
			}
		})
	}
}

func TestSinkOutageReachesOnFailureWithManyKeys(t *testing.T) {
	// The small sink is full, so its handlers hold all slots.
	for records, limit := range map[int]time.Duration{1000: time.Minute, 50: 10 * time.Minute} {
		withStore(t, func(t *testing.T, s *store) {
			s.reject = down
			s.fillKeys(600)
			began := time.Now()
			err := s.start(member.Config{Order: member.ByKey}, member.SinkConfig{MaxRecords: records}).Wait()
			if !errors.Is(err, errDown) || time.Since(began) > limit {
				t.Errorf("MaxRecords %d: got %v after %s, want the write's error within %s", records, err, time.Since(began), limit)
			}
		})
	}
}

// Partition 0 has a run of bad records.
func TestSinkBackoffStarvesNoPartition(t *testing.T) {
	for _, bad := range []int{2, 50} {
		withStore(t, func(t *testing.T, s *store) {
			failsOnce := bad == 2 // its retry then competes with theirs
			s.reject = func(_ context.Context, records []*kgo.Record) error {
				if slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Partition == 0 }) {
					return errDown
				}
				if failsOnce {
					failsOnce = false
					return errDown
				}
				return nil
			}
			for i := range bad {
				s.ProduceRecords(&kgo.Record{Topic: "in", Key: fmt.Append(nil, i)})
			}
			s.start(member.Config{Order: member.ByKey, Attempts: 1000, Concurrency: 100}, member.SinkConfig{MaxRecords: 10})
			time.Sleep(time.Minute)
			s.ProduceRecords(&kgo.Record{Topic: "in", Partition: 1})
			time.Sleep(2 * time.Minute)
			if got := s.Committed("g", "in")[1]; got != 1 {
				t.Errorf("%d bad records: got the commit %d in the other partition, want 1", bad, got)
			}
		})
	}
}

func TestSinkSurvivesAnErrorThatIsANilPointer(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.reject = func(context.Context, []*kgo.Record) error { return (*kerr.Error)(nil) }
		s.fill(1)
		err := s.start(member.Config{}, member.SinkConfig{}).Wait()
		if _, ok := errors.AsType[*member.Failure](err); !ok {
			t.Errorf("got %v, want a Failure", err)
		}
	})
}

func TestSinkIsNotThrottledByARecordThatKeepsFailing(t *testing.T) {
	withStore(t, func(t *testing.T, s *store) {
		s.reject = func(_ context.Context, records []*kgo.Record) error {
			if slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Partition == 0 }) {
				return errDown
			}
			return nil
		}
		s.fill(1)
		s.start(member.Config{OnFailure: always(member.Retry)}, member.SinkConfig{})
		for i := range int64(3) {
			time.Sleep(2 * time.Minute)
			s.fill(1)
			time.Sleep(3 * time.Second)
			if got := s.Committed("g", "in")[1]; got != i+2 {
				t.Errorf("got the commit %d in another partition, want %d", got, i+2)
			}
		}
	})
}

func TestSinkWriteThatHangsIsAStall(t *testing.T) {
	for name, action := range map[string]member.StallAction{"report": member.StallReport, "release": member.StallRelease, "leave": member.StallLeave} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(t *testing.T, s *store) {
				var hung, canceled atomic.Bool
				s.reject = func(ctx context.Context, _ []*kgo.Record) error {
					if !hung.Swap(true) {
						xtime.Sleep(ctx, 30*time.Second)
						canceled.Store(errors.Is(context.Cause(ctx), member.ErrStalled))
					}
					return ctx.Err()
				}
				s.fill(2)
				m := s.start(member.Config{Attempts: 1, StallTimeout: 10 * time.Second, OnStall: action}, member.SinkConfig{})
				time.Sleep(20 * time.Second)
				acts := action != member.StallReport
				if stalls := countEvents(m, member.EventStalled); stalls != partitions || canceled.Load() != acts {
					t.Errorf("got %d stalls and a canceled write %t, want %d and %t", stalls, canceled.Load(), partitions, acts)
				}
				if h := m.Health(); !acts && !strings.Contains(h.String(), "write function") {
					t.Errorf("got %q, want it to name the write function", h)
				}
				if action == member.StallLeave {
					if err := m.Wait(); !errors.Is(err, member.ErrStalled) || !strings.Contains(err.Error(), "write function") {
						t.Errorf("got %v, want ErrStalled for the write function", err)
					}
					return
				}
				m.WaitCommitted()
				s.wantOnceInOrder(2, -1)
				time.Sleep(5 * time.Second)
				if got := countEvents(m, member.EventRecovered); got != partitions || !m.Health().Ready() {
					t.Errorf("got %d recoveries and %q, want %d and a ready member", got, m.Health(), partitions)
				}
			})
		})
	}
}

// The sink is full, so handlers wait for several writes.
func TestSinkWriteThatCallsProgressIsNoStall(t *testing.T) {
	for _, timeout := range []time.Duration{0, 20 * time.Second} {
		withStore(t, func(t *testing.T, s *store) {
			s.reject = func(ctx context.Context, records []*kgo.Record) error {
				for range 10 {
					time.Sleep(10 * time.Second)
					member.Progress(ctx, len(records))
				}
				return nil
			}
			s.fill(2)
			m := s.start(member.Config{StallTimeout: timeout}, member.SinkConfig{MaxRecords: 2})
			for i := range 32 {
				time.Sleep(10 * time.Second)
				if h := m.Health(); h.Err != nil {
					t.Errorf("StallTimeout %s: got %q, want no error", timeout, h)
				}
				if got := s.Committed("g", "in"); i < 9 && got[0]+got[1]+got[2] > 0 {
					t.Errorf("got the commits %v during the first write, want none", got)
				}
			}
			m.WaitCommitted()
		})
	}
}
