package classic

import (
	"bytes"
	"fmt"
	"math"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/safecall"
)

// maxJoinData leaves room for traits and warm-ups, although the data grows by a third when encoded.
const maxJoinData = 8 << 10

// joinNote collects the variable part of the member's next JoinGroup.
func (g *Group) joinNote() (note memberbytes.JoinNote) {
	g.mu.Lock()
	note.LoadRebalances = g.trigger.countJoin()
	note.TokenBase = g.terms.known
	g.mu.Unlock()
	if owner := g.cfg.Owner; owner != nil && owner.WarmUps != nil {
		note.Warms = true
		note.Warming = owner.WarmUps()
		note.Unstarted = owner.Unstarted()
		note.WarmUpMillis = int32(min(owner.WarmUpTimeout.Milliseconds(), math.MaxInt32))
	}
	g.events.Faults().Set(faults.JoinData, nil)
	if g.cfg.JoinData == nil {
		return note
	}
	err := safecall.Run("JoinData", g.cfg.Panicked, func() error {
		defer g.events.Faults().Enter(faults.JoinData).Exit()
		if note.Data = bytes.Clone(g.cfg.JoinData()); len(note.Data) > maxJoinData {
			return fmt.Errorf("JoinData returned %d bytes: return at most %d", len(note.Data), maxJoinData)
		}
		return nil
	})
	if err != nil {
		note.Data = nil
		g.reportDropped(fmt.Errorf("joining without data: %w", err))
	}
	return note
}

// addNote adds as much of g.note to a subscription's user data as fits. report is false for all protocols
// but one, so that a JoinGroup emits one event.
func (g *Group) addNote(userData []byte, generation int32, report bool) []byte {
	note := g.note
	joined, err := memberbytes.AddJoinNote(userData, note, generation)
	if err != nil { // without the list, these partitions only move later
		note.Unstarted = nil
		joined, err = memberbytes.AddJoinNote(userData, note, generation)
	}
	if err == nil {
		return joined
	}
	dropped := "data"
	note.Data = nil
	joined, tooLarge := memberbytes.AddJoinNote(userData, note, generation)
	if tooLarge != nil {
		dropped = "data and warm-ups"
	}
	if report {
		g.reportDropped(fmt.Errorf("joining without %s: %w; use fewer labels or less JoinData", dropped, err))
	}
	return joined
}

// reportDropped reports data that the leader lacks until the member's next JoinGroup.
func (g *Group) reportDropped(err error) {
	g.events.Faults().Set(faults.JoinData, err)
	g.events.Emit(events.Event{Kind: events.DataDropped, Err: err})
}
