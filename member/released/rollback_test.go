package released

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// faultAt returns a check that fails once for the record with the ID flaky, and always for the invalid ones.
func faultAt(flaky int, invalid ...int) func(*kgo.Record) error {
	var failures counter
	return func(r *kgo.Record) error {
		if slices.Contains(invalid, id(r)) {
			return errInvalid
		}
		if id(r) == flaky && failures.add() == 1 {
			return errDown
		}
		return nil
	}
}

// eachInTransaction runs Each in a transaction, which an error rolls back.
func eachInTransaction(check func(*kgo.Record) error, commit member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		var written []*kgo.Record
		err := member.Each(func(_ context.Context, r *kgo.Record) error {
			written = append(written, r)
			return check(r)
		})(ctx, records)
		if err != nil {
			return err
		}
		return commit(ctx, written)
	}
}

func TestRollbackOfAWrapperLosesNoRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.start(member.Config{}, eachInTransaction(faultAt(60, 80), func(ctx context.Context, records []*kgo.Record) error {
			return w.save(ctx, time.Millisecond, records...)
		}))
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 100, saved: 99, dead: []int{80}})
	})
}

// A snapshot is a partition's state, with the offset at which to continue.
type snapshot struct {
	applied []int
	next    int64
}

func (s *snapshot) apply(r *kgo.Record) {
	s.applied = append(s.applied, id(r))
	s.next = r.Offset + 1
}

// A snapshotStore holds the state of the only partition.
type snapshotStore struct {
	mu     sync.Mutex
	stored snapshot
	starts int
}

func (s *snapshotStore) put(state snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stored = snapshot{slices.Clone(state.applied), state.next}
}

// A statefulHandler keeps its state in memory, and stores it when its partition is revoked.
type statefulHandler struct {
	store  *snapshotStore
	state  snapshot
	handle member.Handler
}

func (h *statefulHandler) Start(context.Context, member.FencingToken) (int64, error) {
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	h.store.starts++
	h.state = snapshot{slices.Clone(h.store.stored.applied), h.store.stored.next}
	return h.state.next, nil
}

func (h *statefulHandler) Handle(ctx context.Context, records []*kgo.Record) error {
	return h.handle(ctx, records)
}

func (h *statefulHandler) Close(_ context.Context, cause error) error {
	if errors.Is(cause, member.ErrRevoked) {
		h.store.put(h.state)
	}
	return nil
}

func (w *world) startStateful(store *snapshotStore, handler func(*statefulHandler) member.Handler) *membertest.Member {
	return w.kafka.StartPartitions(subscribed(member.Config{}), func(context.Context, member.Partition) (member.PartitionHandler, error) {
		h := &statefulHandler{store: store}
		h.handle = handler(h)
		return h, nil
	})
}

// wantAppliedOnce stops m, and wants each record but the invalid ones in the store once.
func (w *world) wantAppliedOnce(m *membertest.Member, store *snapshotStore, invalid ...int) {
	w.Helper()
	m.WaitCommitted()
	w.stopWithin(time.Second, m, nil)
	var want []int
	for id := range w.produced {
		if !slices.Contains(invalid, id) {
			want = append(want, id)
		}
	}
	if got := store.stored.applied; !slices.Equal(got, want) {
		w.Errorf("got the state %v, want %v", got, want)
	}
	w.want(outcome{committed: w.produced, dead: invalid})
}

func TestRollbackOrNotAPartitionHandlerAppliesEachRecordOnce(t *testing.T) {
	for name, build := range map[string]func(*statefulHandler, func(*kgo.Record) error) member.Handler{
		"it rolls back": func(h *statefulHandler, check func(*kgo.Record) error) member.Handler {
			return eachInTransaction(check, func(_ context.Context, records []*kgo.Record) error {
				for _, r := range records {
					h.state.apply(r)
				}
				h.store.put(h.state)
				return nil
			})
		},
		"it keeps the finished records": func(h *statefulHandler, check func(*kgo.Record) error) member.Handler {
			return member.Each(func(_ context.Context, r *kgo.Record) error {
				if err := check(r); err != nil {
					return err
				}
				h.state.apply(r)
				return nil
			})
		},
	} {
		for faults, invalid := range map[string][]int{"a transient error": nil, "bad records": {20, 21, 40, 70, 99}} {
			t.Run(name+","+faults, func(t *testing.T) {
				run(t, 1, func(w *world) {
					w.produce(100)
					var store snapshotStore
					check := faultAt(60, invalid...)
					m := w.startStateful(&store, func(h *statefulHandler) member.Handler { return build(h, check) })
					w.wantAppliedOnce(m, &store, invalid...)
					w.wantAtMost("starts", store.starts, 2)
				})
			})
		}
		t.Run(name+",swallowed errors", func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				var store snapshotStore
				m := w.startStateful(&store, func(h *statefulHandler) member.Handler { return swallowing(build(h, faultAt(-1, 20, 70))) })
				m.WaitCommitted()
				w.stopWithin(time.Second, m, nil)
				w.wantEqual("applied records", len(store.stored.applied), 98)
				w.wantEqual("distinct applied records", distinct(store.stored.applied), 98)
			})
		})
	}
}

// After a hundred times as much work as the restart has cost, the calls grow again.
func TestRollbackShortensThePartitionHandlersCallsOnlyForAWhile(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.produce(1500)
		m := w.kafka.StartPartitions(subscribed(member.Config{}), func(context.Context, member.Partition) (member.PartitionHandler, error) {
			return partitionHandler(w.saveEach(100*time.Millisecond, 3)), nil
		})
		time.Sleep(3 * time.Minute)
		before := len(m.Calls())
		w.produce(100)
		m.WaitCommitted()
		w.wantAtMost("later calls", len(m.Calls())-before, 21) // of 500 ms
		w.want(outcome{committed: 1600, saved: 1599, maxRepeats: 2, dead: []int{3}})
	})
}

// Nothing is committed before the failure.
func TestRollbackRestartsAPartitionHandlerAtItsFirstUnfinishedRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.startPartitions(member.Config{CommitInterval: time.Hour}, w.saveEach(time.Millisecond, 11))
		time.Sleep(5 * time.Second)
		saved := w.saved()
		w.wantEqual("saved records", distinct(saved), 99)
		w.wantEqual("repeated records", len(saved)-distinct(saved), 2) // the third call begins at 9
	})
}

func TestRollbackIsNotAssumedOfAPartitionHandlerThatStopsWithNil(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var store snapshotStore
		m := w.startStateful(&store, func(h *statefulHandler) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				for _, r := range records {
					if member.Interrupted(ctx) {
						return nil
					}
					time.Sleep(100 * time.Millisecond)
					h.state.apply(r)
				}
				return nil
			}
		})
		time.Sleep(5050 * time.Millisecond)
		m.PauseAll()
		time.Sleep(time.Second)
		m.ResumeAll()
		w.wantAppliedOnce(m, &store)
	})
}

// A slowHandler takes that long to start.
type slowHandler struct {
	partitionHandler
	start time.Duration
}

func (h slowHandler) Start(context.Context, member.FencingToken) (int64, error) {
	time.Sleep(h.start)
	return member.Committed, nil
}

// The work takes 11 s, or 110 s with one record per call.
func TestRollbackInAnOutageSlowsAPartitionHandlerOnlyBriefly(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.produce(5000)
		handle := w.withCheckpoint(20*time.Millisecond, w.saveEach(2*time.Millisecond, 20))
		var opened counter
		w.kafka.StartPartitions(subscribed(member.Config{}), func(context.Context, member.Partition) (member.PartitionHandler, error) {
			if opened.add() == 2 {
				return slowHandler{partitionHandler(handle), 5 * time.Minute}, nil
			}
			return partitionHandler(handle), nil
		})
		time.Sleep(5*time.Minute + 25*time.Second)
		w.want(outcome{committed: 5000, saved: 4999, maxRepeats: 11, dead: []int{20}})
	})
}

// If a restart did not make the calls smaller, each of the 53 bad records would cause one.
func TestRollbackRestartsASlowPartitionHandlerRarely(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		var invalid []int
		for id := 5; id < w.produced; id += 19 {
			invalid = append(invalid, id)
		}
		handle := w.withCheckpoint(20*time.Millisecond, w.saveEach(2*time.Millisecond, invalid...))
		var opened counter
		w.kafka.StartPartitions(subscribed(member.Config{}), func(context.Context, member.Partition) (member.PartitionHandler, error) {
			opened.add()
			return slowHandler{partitionHandler(handle), 5 * time.Second}, nil
		})
		time.Sleep(time.Minute)
		w.wantAtMost("starts", opened.get(), 6)
		w.want(outcome{committed: 1000, saved: 947, maxRepeats: 100, dead: invalid})
	})
}

// A rewindingHandler has no snapshot yet, so it rebuilds its state from the first record.
type rewindingHandler struct{ partitionHandler }

func (rewindingHandler) Start(context.Context, member.FencingToken) (int64, error) { return 0, nil }

// Each replay meets the earlier bad records again. In a call of several records, they would cause another restart.
func TestRollbackDoesNotRestartAPartitionHandlerAgainDuringItsReplay(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		handle := w.withCheckpoint(500*time.Millisecond, w.saveEach(2*time.Millisecond, 20, 40, 70))
		var opened counter
		w.kafka.StartPartitions(subscribed(member.Config{OnFailure: always(member.Skip)}), func(context.Context, member.Partition) (member.PartitionHandler, error) {
			opened.add()
			return rewindingHandler{partitionHandler(handle)}, nil
		})
		time.Sleep(3 * time.Minute)
		w.wantAtMost("starts", opened.get(), 4)
		w.want(outcome{committed: 100, saved: 97, maxRepeats: 130})
	})
}
