package consume

import (
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/commit"
	"github.com/groupkit/groupkit/member/internal/meter"
)

// LoadNote returns the partition's note for commit.Config.Note.
func LoadNote(of commit.Partition, sizing memberbytes.Sizing) string {
	p := of.(*partition)
	p.mu.Lock()
	state := p.loadState.send()
	p.mu.Unlock()
	return p.meter.Notes(time.Now(), state, sizing)
}

// InheritLoad implements commit.Config.Stored.
func InheritLoad(p commit.Partition, metadata string) { p.(*partition).meter.Inherit(metadata) }

// A loadState tracks whether a partition is meter.Held, and whether its stored note says so.
type loadState struct {
	blocker    blocked.Blocker
	held       bool
	storedHeld bool
	sent       meter.State // in the commit in flight; Unreported if that has no note
}

// diagnose ignores a blocker until it has lasted, so that a single retry causes no commit.
func (s *loadState) diagnose(now time.Time, d blocked.Diagnosis) {
	s.blocker = ""
	if now.Sub(d.Since) >= progressInterval {
		s.blocker = d.Blocker
	}
}

func (s *loadState) isOutdated() bool { return s.held != s.storedHeld }

func (s *loadState) send() meter.State {
	s.sent = meter.Running
	if s.held {
		s.sent = meter.Held
	}
	return s.sent
}

func (s *loadState) committed() {
	s.storedHeld = s.held
	if s.sent != meter.Unreported {
		s.storedHeld = s.sent == meter.Held
	}
	s.sent = meter.Unreported
}

// updateLoadStates decides which partitions are held. All are if stalled calls occupy every slot.
func updateLoadStates(parts []*partition, concurrency int) {
	stalled := 0
	for _, p := range parts {
		p.mu.Lock()
		for ex := range p.executorsLocked() {
			hasSlot := ex.call != nil && !ex.call.slotReleased.Load()
			if hasSlot && p.loadState.blocker == blocked.ByStall {
				stalled++
			}
		}
		p.mu.Unlock()
	}
	noSlots := concurrency > 0 && stalled >= concurrency
	for _, p := range parts {
		p.mu.Lock()
		p.loadState.held = noSlots || p.loadState.blocker != "" || p.gate.isPaused()
		p.mu.Unlock()
	}
}
