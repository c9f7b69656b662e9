package consume

import "github.com/groupkit/groupkit/member/internal/callstate"

// A guess decides whether a partition commits a position that comes from kgo's start or reset offset. The handler of
// package transact may know a better one; see [callstate.GuessedKey].
type guess struct {
	// exists is true if the group's commit is missing, deleted from the log, or itself marked as a guess. Each lookup
	// of the start offset sets it, in any state.
	exists bool
	state  guessState
}

// A guessState says what happens to a guessed position. Each run begins in guessHeld or guessAccepted, and guessHeld
// changes to guessAccepted.
type guessState int

const (
	// guessMarked means that no run has shown its kind of handler. The position is committed with a mark, so that a
	// later owner that uses transactions does not trust it.
	guessMarked guessState = iota
	// guessHeld means that the handler's Start may still replace the position. It is not committed.
	guessHeld
	// guessAccepted means that nobody knows a better position. It is committed like any other.
	guessAccepted
)

// beginRun sets the state for a run's kind of handler.
func (g *guess) beginRun(style callstate.Style) {
	g.state = guessAccepted
	if style.StoresOffsets() {
		g.state = guessHeld
	}
}

// accept ends the wait for a better position.
func (g *guess) accept() { g.state = guessAccepted }

// isHeld reports whether the position must not be committed.
func (g *guess) isHeld() bool { return g.exists && g.state == guessHeld }

// needsMark reports whether a commit must say that its offset is a guess.
func (g *guess) needsMark() bool { return g.isHeld() || (g.exists && g.state == guessMarked) }
