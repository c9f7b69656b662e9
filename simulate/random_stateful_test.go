//go:build seeded

package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

var errUnavailable = errors.New("the state store is unavailable")

// An offsetStore holds the offsets that handlers store with their state.
type offsetStore struct {
	mu   sync.Mutex
	next map[place]int64
}

// joinPartitions starts a member with RunPartitions, whose open, Start and Close are slow or fail at random.
func (w *randomRun) joinPartitions(p *runProcess, cfg member.Config, handle member.Handler) *Member {
	expected := map[place]int64{} // the next offset of each handler that got one from the store, which guards it
	return p.host.JoinPartitions(cfg, Stateful{
		Style: p.tuning.Style,
		Open:  func(ctx context.Context, _ member.Partition) error { return w.startUp(ctx) },
		Start: func(ctx context.Context, partition member.Partition) (int64, error) {
			if err := w.startUp(ctx); err != nil {
				return 0, err
			}
			w.offsets.mu.Lock()
			defer w.offsets.mu.Unlock()
			at := place{partition.Topic, partition.Number}
			next, stored := w.offsets.next[at]
			if expected[at] = next; !stored {
				return member.Committed, nil
			}
			return next, nil
		},
		Handle: func(ctx context.Context, records []*kgo.Record) error {
			if err := handle(ctx, records); err != nil || !w.stored {
				return err
			}
			w.offsets.mu.Lock()
			defer w.offsets.mu.Unlock()
			at := place{records[0].Topic, records[0].Partition}
			if records[0].Offset != expected[at] {
				w.t.Errorf("%s handled %s from offset %d, want %d, where its state ends", p.host.Name, at, records[0].Offset, expected[at])
			}
			expected[at] = records[len(records)-1].Offset + 1
			w.offsets.next[at] = max(w.offsets.next[at], expected[at])
			return nil
		},
		Close: w.closeHandler,
	})
}

// startUp is an open function or a Start. While faults are injected, it may fail or take up to three sessions.
func (w *randomRun) startUp(ctx context.Context) error {
	takes := time.Duration(w.roll(int([]time.Duration{time.Millisecond, time.Second, time.Second, 3 * w.session}[w.roll(4)])))
	for end := time.Now().Add(takes); !w.calm && time.Now().Before(end); {
		if err := Work(min(w.session/5, time.Until(end)))(ctx, nil); err != nil {
			if w.roll(2) == 0 {
				return nil // it may also succeed although it was canceled
			}
			return err
		}
	}
	if !w.calm && w.roll(6) == 0 {
		return errUnavailable
	}
	return nil
}

// closeHandler is a Close. While faults are injected, it may fail or last until it is canceled.
func (w *randomRun) closeHandler(ctx context.Context, _ error) error {
	switch n := w.roll(20); {
	case w.calm:
		return nil
	case n == 0 && !w.mixed: // after a conversion, that would extend the overlap by DrainTimeout
		<-ctx.Done()
		return ctx.Err()
	case n < 4:
		return errUnavailable
	}
	return Work(time.Duration(w.roll(int(time.Second))))(ctx, nil)
}

// checkHandlers requires that in an idle group, the open handlers are those of the owned partitions, and have
// started. Any other is a leak, or a warm-up that never ends.
func (w *randomRun) checkHandlers() {
	open := w.c.owners.unclosed()
	for _, p := range w.processes {
		if !p.stateful {
			continue
		}
		for _, status := range p.member.Partitions() {
			i := slices.IndexFunc(open, func(h HandlerLife) bool {
				return h.Host == p.host.Name && h.Partition == member.Partition{Topic: status.Topic, Number: status.Partition} && !h.Started.IsZero()
			})
			if i < 0 {
				w.t.Errorf("%s has no started handler for %s-%d in the idle group, want one", p.host.Name, status.Topic, status.Partition)
				return
			}
			open = slices.Delete(open, i, i+1)
		}
	}
	if len(open) > 0 {
		w.t.Errorf("the handlers %+v are open in the idle group, want only those of owned partitions", open)
	}
}

func (l *ownerLedger) summary() string {
	all := l.find(func(HandlerLife) bool { return true })
	started := l.find(func(h HandlerLife) bool { return !h.Started.IsZero() })
	lost := l.find(func(h HandlerLife) bool { return errors.Is(h.Cause, member.ErrLost) })
	return fmt.Sprintf("%d handlers opened, %d started, %d lost", len(all), len(started), len(lost))
}
