package consume

import (
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/commit"
)

// WithLoad implements commit.Config.WithLoad.
func WithLoad(of commit.Partition, metadata memberbytes.OffsetMetadata, sizing memberbytes.Sizing) memberbytes.OffsetMetadata {
	p := of.(*partition)
	p.mu.Lock()
	state := p.loadState.send()
	p.mu.Unlock()
	return p.meter.WithLoad(metadata, time.Now(), state, sizing)
}

// InheritLoad implements commit.Config.Stored.
func InheritLoad(p commit.Partition, metadata memberbytes.OffsetMetadata) {
	p.(*partition).meter.Inherit(metadata)
}

// A loadState tracks whether a partition is memberbytes.Held, and whether its stored metadata says so.
type loadState struct {
	blocker    blocked.Blocker
	held       bool
	storedHeld bool
	sent       memberbytes.PartitionState // in the commit in flight; Unreported if that has no load
}

// diagnose ignores a blocker until it has lasted, so that a single retry causes no commit.
func (s *loadState) diagnose(now time.Time, d blocked.Diagnosis) {
	s.blocker = ""
	if now.Sub(d.Since) >= progressInterval {
		s.blocker = d.Blocker
	}
}

func (s *loadState) isOutdated() bool { return s.held != s.storedHeld }

func (s *loadState) send() memberbytes.PartitionState {
	s.sent = memberbytes.Running
	if s.held {
		s.sent = memberbytes.Held
	}
	return s.sent
}

func (s *loadState) committed() {
	s.storedHeld = s.held
	if s.sent != memberbytes.Unreported {
		s.storedHeld = s.sent == memberbytes.Held
	}
	s.sent = memberbytes.Unreported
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
