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

// A startup holds the options and the defect of a process that uses RunPartitions.
type startup struct {
	StartTimeout time.Duration
	OnStall      member.StallAction
	Defect       string // of every open function, while faults are injected
}

const (
	openFails = "open fails"
	openHangs = "open hangs"
)

func (w *randomRun) drawStartup(config processConfig) (s startup) {
	if w.roll(2) == 0 {
		s.StartTimeout = w.session
		if config.canLead() && config.tuning.StallTimeout == 0 && w.roll(2) == 0 { // the checks expect no canceled Handle
			s.OnStall = member.StallRelease
		}
	}
	if w.roll(6) == 0 {
		s.Defect = []string{openFails, openHangs}[w.roll(2)]
	}
	return s
}

// joinPartitions starts a member with RunPartitions, whose open, Start and Close are slow or fail at random.
func (w *randomRun) joinPartitions(p *runProcess, cfg member.Config, handle member.Handler) *Member {
	expected := map[place]int64{} // the next offset of each handler that got one from the store, which guards it
	var opening sync.Map          // the partitions whose open function is running
	cfg.StartTimeout, cfg.OnStall = p.startup.StartTimeout, p.startup.OnStall
	return p.host.JoinPartitions(cfg, Stateful{
		Style: p.tuning.Style,
		Open: func(ctx context.Context, partition member.Partition) error {
			_, overlaps := opening.LoadOrStore(partition, true)
			defer opening.Delete(partition)
			if overlaps || slices.ContainsFunc(w.c.owners.unclosed(), func(h HandlerLife) bool { return h.Host == p.host.Name && h.Partition == partition }) {
				w.t.Errorf("%s opens %s before its previous open function has returned or its handler is closed, want one at a time", p.host.Name, partition)
			}
			return w.open(ctx, p.startup.Defect)
		},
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
			p.ran.Store(true)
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

// open is an open function with a defect, or with none.
func (w *randomRun) open(ctx context.Context, defect string) error {
	if defect == openFails && !w.calm {
		return errUnavailable
	}
	for defect == openHangs && !w.calm && ctx.Err() == nil {
		time.Sleep(w.session / 2) // it is slow to notice a cancellation
	}
	return w.startUp(ctx)
}

// startUp is an open function or a Start. While faults are injected, it may fail or take up to three sessions.
func (w *randomRun) startUp(ctx context.Context) error {
	takes := time.Duration(w.roll(int([]time.Duration{time.Millisecond, time.Second, time.Second, 3 * w.session}[w.roll(4)])))
	reports := w.roll(2) == 0
	for end := time.Now().Add(takes); !w.calm && time.Now().Before(end); {
		if reports {
			member.Progress(ctx, 0)
		}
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

// hasStarted reports whether a Start of the process has succeeded.
func (w *randomRun) hasStarted(p *runProcess) bool {
	return slices.ContainsFunc(w.c.owners.of(p.host.Name), func(h HandlerLife) bool { return !h.Started.IsZero() })
}

// checkStarting requires that no process is ready while it has partitions, and has never started one.
func (w *randomRun) checkStarting() {
	for _, p := range w.processes {
		if !p.stateful {
			continue
		}
		if h := p.member.Health(); h.Ready() && h.Owned > 0 && !w.hasStarted(p) {
			w.t.Errorf("%s is ready (%s) before its first Start has succeeded, want it unready", p.host.Name, h)
		}
	}
}

// rescale adds and removes processes while it keeps the group small, because few partitions move in a
// group with as many members as partitions. Half of the time, no fault interferes.
func (w *randomRun) rescale() {
	if w.roll(2) == 0 {
		w.stopFaults()
		defer func() { w.calm = false }()
	}
	unlimited := func(p *runProcess) bool { return p.traits.MaxPartitions == 0 }
	for range 16 {
		if n := len(w.processes); n > 2 || n == 2 && w.roll(2) == 0 {
			p := w.processes[w.roll(n)]
			if slices.ContainsFunc(w.processes, func(other *runProcess) bool { return other != p && unlimited(other) }) {
				w.leave(p)
			}
		} else {
			config := w.newConfig()
			if config.canLead() {
				config.handOver, config.warmUp = true, max(config.warmUp, w.session/2)
			}
			w.start(config)
		}
		w.sleepUpTo(w.session)
	}
}

// isFailedStandby reports whether a process is unready because its partitions left after a failure or a stall.
func (w *randomRun) isFailedStandby(p *runProcess, h member.Health) bool {
	return h.State == member.HealthStarting && h.Owned == 0 && !p.ran.Load() && (errors.Is(h.Err, errUnavailable) || errors.Is(h.Err, member.ErrStalled))
}
