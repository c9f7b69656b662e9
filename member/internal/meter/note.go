package meter

import (
	"fmt"
	"strconv"
	"strings"
)

// contextNote precedes a [Context] in offset metadata: the seconds and the percentage of its Cold, 1 if it is
// Saturated, its State and its Source, separated by commas. Earlier releases write only the first three.
// Readers ignore further fields. Unlike the load note, only members
// read it. Its key sorts before that of memberbytes.PartitionsNote, which must stay last.
const contextNote = " groupkit.meter="

const maxFactor = 100

// A Context is what the leader needs, besides a partition's load, to tell whether a move would help.
type Context struct {
	Cold      Cold
	Saturated bool // the owner's slots are nearly always in use, so records wait for a slot
	State     State
	Source    Source
}

// A State says whether more capacity would reduce a partition's lag.
type State uint8

// The states. Members of earlier releases report none.
const (
	Unreported State = iota
	Running          // however slowly
	Held             // it is blocked or paused
)

// A Source says how a partition's cost was measured.
type Source uint8

// The sources.
const (
	HandlerCalls Source = iota
	SinkWrites
	Unmeasured // the handler defers its work
)

// A Cold is the time after a move in which a partition's records cost more, on average by Factor.
// Factor is 0 if no move has been measured.
type Cold struct{ Seconds, Factor float64 }

// Price returns the extra work of a move, in seconds of the partition's traffic.
func (c Cold) Price() float64 { return c.Seconds * max(c.Factor-1, 0) }

// Note returns c as a note to append to offset metadata, or "" if c is zero.
func (c Context) Note() string {
	if c == (Context{}) {
		return ""
	}
	saturated := 0
	if c.Saturated {
		saturated = 1
	}
	return fmt.Sprintf("%s%.0f,%.0f,%d,%d,%d", contextNote, c.Cold.Seconds, 100*min(c.Cold.Factor, maxFactor), saturated, c.State, c.Source)
}

// ReadContext returns the context in offset metadata, which is zero if it is missing or invalid.
func ReadContext(metadata string) Context {
	_, text, found := strings.Cut(metadata, contextNote)
	if !found {
		return Context{}
	}
	text, _, _ = strings.Cut(text, " ")
	const required = 3
	var numbers [5]uint64
	for i := range numbers {
		var field string
		field, text, _ = strings.Cut(text, ",")
		number, err := strconv.ParseUint(field, 10, 16)
		if err != nil && i < required {
			return Context{}
		}
		numbers[i] = number
	}
	c := Context{
		Cold:      Cold{Seconds: min(float64(numbers[0]), maxColdSeconds), Factor: min(float64(numbers[1])/100, maxFactor)},
		Saturated: numbers[2] == 1,
	}
	if numbers[3] <= uint64(Held) {
		c.State = State(numbers[3])
	}
	if numbers[4] <= uint64(Unmeasured) {
		c.Source = Source(numbers[4])
	}
	return c
}
