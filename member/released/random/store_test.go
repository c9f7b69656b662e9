package random

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

var (
	errRow  = errors.New("invalid row")
	errBusy = errors.New("unavailable")
	errSize = errors.New("request too large")
)

// A row is the ID of a record. Rows go to the partitions in turn.
type row int

func rowOf(r *kgo.Record) row {
	id, _ := strconv.Atoi(string(r.Value))
	return row(id)
}

// A store is the destination. Its writes are transactions.
type store struct {
	program
	began    time.Time
	markBusy func(error) error // may be nil

	mu         sync.Mutex
	random     *rand.Rand
	refilled   time.Time // when the quota's bucket will be full
	firstTried [rows]time.Time
	storedAt   [rows]time.Time
	order      []row // without duplicates
	writes     int
	duplicates int
}

// work takes d, or longer in a slowdown.
func (s *store) work(ctx context.Context, d time.Duration) error {
	if s.has(slowdowns) && time.Since(s.began)%(20*time.Second) >= 10*time.Second {
		d *= 4
	}
	sinceHang := time.Since(s.began) - (s.changeAt - time.Second)
	if s.has(hang) && sinceHang >= 0 {
		d = max(d, s.hangTime-sinceHang)
	}
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (s *store) write(ctx context.Context, records []*kgo.Record) error {
	if err := s.attempt(ctx, records); err != nil {
		return err
	}
	s.commit(records)
	return nil
}

// try writes a record in an open transaction.
func (s *store) try(ctx context.Context, r *kgo.Record) error {
	return s.attempt(ctx, []*kgo.Record{r})
}

func (s *store) attempt(ctx context.Context, records []*kgo.Record) error {
	if err := s.work(ctx, s.latency); err != nil {
		return err
	}
	batch := make([]row, len(records))
	for i, r := range records {
		batch[i] = rowOf(r)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	err := s.check(batch)
	if *logFlag {
		fmt.Printf("%s: write of %d rows from %d: %v\n", time.Since(s.began).Round(time.Millisecond), len(batch), batch[0], err)
	}
	return err
}

func (s *store) commit(records []*kgo.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, record := range records {
		r := rowOf(record)
		if !s.storedAt[r].IsZero() {
			s.duplicates++
			continue
		}
		s.storedAt[r] = time.Now()
		s.order = append(s.order, r)
	}
}

func (s *store) check(batch []row) error {
	if s.isBusy() {
		err := fmt.Errorf("request %d: %w", s.writes, errBusy)
		if s.markBusy != nil {
			return s.markBusy(err)
		}
		return err
	}
	hasBadRow := slices.ContainsFunc(batch, s.isBad)
	switch {
	case slices.ContainsFunc(batch, s.isUnreachable):
		return errBusy
	case s.has(sizeLimit) && len(batch) > 80:
		return errSize
	case hasBadRow && s.policy == permanent:
		return member.Permanent(errRow)
	case hasBadRow || s.hasLateRow(batch):
		return errRow
	}
	return nil
}

func (s *store) isBusy() bool {
	if s.has(quota) && !s.takeToken() {
		return true
	}
	if s.has(outage) && s.isOutageTime() {
		return true
	}
	return s.has(flaky) && s.random.IntN(5) == 0
}

func (s *store) takeToken() bool {
	const burst = 5
	untilFull := max(time.Until(s.refilled), 0) + s.quotaInterval
	if untilFull > burst*s.quotaInterval {
		return false
	}
	s.refilled = time.Now().Add(untilFull)
	return true
}

func (s *store) isOutageTime() bool {
	elapsed := time.Since(s.began) - s.outageAt
	return elapsed >= 0 && elapsed < s.outageTime
}

func (s *store) isUnreachable(r row) bool {
	return s.has(shardDown) && int(r)%s.partitions%2 == 0 && s.isOutageTime()
}

func (s *store) isBad(r row) bool {
	switch {
	case r == 1234 && s.has(oneBadRow), r%97 == 5 && s.has(someBadRows), r%19 == 7 && s.has(manyBadRows):
		return true
	}
	return r >= 1000 && r < 1060 && s.has(badRun)
}

func (s *store) isLate(r row) bool { return r%101 == 50 && s.has(lateRows) }

func (s *store) hasLateRow(batch []row) (found bool) {
	for _, r := range batch {
		if !s.isLate(r) {
			continue
		}
		if s.firstTried[r].IsZero() {
			s.firstTried[r] = time.Now()
		}
		found = found || time.Since(s.firstTried[r]) < 3*time.Second
	}
	return found
}
