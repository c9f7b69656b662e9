package scenarios

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A countStore is a database of per-partition record counts. It checks the lifecycle of its handlers.
type countStore struct {
	t        *testing.T
	openTime time.Duration

	// Optional faults.
	onOpen  func(member.Partition) error
	onStart func(context.Context) error
	onClose func(context.Context) error

	mu       sync.Mutex
	rows     map[member.Partition]*countRow
	handlers []*countHandler
	maxWait  time.Duration // from a record's timestamp to its handler
}

type countRow struct {
	count, next, token int64
	owner              context.Context // of the last Start
}

type countHandler struct {
	store     *countStore
	name      string
	partition member.Partition
	opened    time.Time

	// Guarded by the store's lock.
	started  time.Time
	token    int64
	closes   int
	cause    error
	closeErr error // of Close's context
}

func newCountStore(t *testing.T, openTime time.Duration) *countStore {
	s := &countStore{t: t, openTime: openTime, rows: make(map[member.Partition]*countRow)}
	t.Cleanup(func() { // after the members have stopped
		for _, h := range s.snapshot() {
			if h.closes != 1 {
				t.Errorf("the handler of %s on %s was closed %d times, want once", h.partition, h.name, h.closes)
			}
		}
	})
	return s
}

func (s *countStore) open(name string) func(context.Context, member.Partition) (member.PartitionHandler, error) {
	return func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
		h := &countHandler{store: s, name: name, partition: p, opened: time.Now()}
		select {
		case <-time.After(s.openTime):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if s.onOpen != nil {
			if err := s.onOpen(p); err != nil {
				return nil, err
			}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.handlers = append(s.handlers, h)
		if s.rows[p] == nil {
			s.rows[p] = new(countRow)
		}
		return h, nil
	}
}

func (s *countStore) snapshot() (handlers []countHandler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.handlers {
		handlers = append(handlers, *h)
	}
	return handlers
}

func (s *countStore) total() (count int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, row := range s.rows {
		count += row.count
	}
	return count
}

// takeMaxWait returns the longest wait of a record since the last call.
func (s *countStore) takeMaxWait() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	wait := s.maxWait
	s.maxWait = 0
	return wait
}

func (h *countHandler) Start(ctx context.Context, fence member.FencingToken) (int64, error) {
	s := h.store
	if s.onStart != nil {
		if err := s.onStart(ctx); err != nil {
			return 0, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	row := s.rows[h.partition]
	if fence.Number <= row.token {
		s.t.Errorf("%s started %s with token %d, want more than %d", h.name, h.partition, fence.Number, row.token)
	}
	if row.owner != nil && row.owner.Err() == nil {
		s.t.Errorf("%s started %s while the previous owner's context is live, want it canceled", h.name, h.partition)
	}
	h.started, h.token, row.token, row.owner = time.Now(), fence.Number, fence.Number, ctx
	return row.next, nil
}

func (h *countHandler) Handle(_ context.Context, records []*kgo.Record) error {
	time.Sleep(10 * time.Millisecond)
	s := h.store
	s.mu.Lock()
	defer s.mu.Unlock()
	row := s.rows[h.partition]
	if h.token != row.token || h.closes > 0 {
		s.t.Errorf("%s handled %s with token %d after %d closes, want token %d and none", h.name, h.partition, h.token, h.closes, row.token)
	}
	if records[0].Offset != row.next {
		s.t.Errorf("%s got %s from offset %d, want %d", h.name, h.partition, records[0].Offset, row.next)
	}
	row.count, row.next = row.count+int64(len(records)), records[len(records)-1].Offset+1
	s.maxWait = max(s.maxWait, time.Since(records[0].Timestamp))
	return nil
}

func (h *countHandler) Close(ctx context.Context, cause error) error {
	s := h.store
	s.mu.Lock()
	h.closes, h.cause, h.closeErr = h.closes+1, cause, ctx.Err()
	s.mu.Unlock()
	if s.onClose != nil {
		return s.onClose(ctx)
	}
	return nil
}

// produceSteadily writes a record to each partition of topic "t" twice per second, and returns their number.
func produceSteadily(kafka *membertest.Kafka, partitions int32, d time.Duration) (n int64) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		var records []*kgo.Record
		for p := range partitions {
			records = append(records, &kgo.Record{Topic: "t", Partition: p})
		}
		kafka.ProduceRecords(records...)
		n += int64(partitions)
	}
	return n
}

func statefulConfig(opts ...kgo.Opt) member.Config {
	return member.Config{Group: "g", Topics: []string{"t"}, Client: opts}
}

func countEvents(m *membertest.Member, kind member.EventKind) (n int) {
	for _, e := range m.Events() {
		if e.Kind == kind {
			n++
		}
	}
	return n
}
