package memberbytes

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	// MaxColdSeconds is the age after which a falling cost is not attributed to a move.
	MaxColdSeconds = 900
	maxColdFactor  = 100
)

// A LoadContext is what the leader needs, besides a partition's load, to tell whether a move would help.
type LoadContext struct {
	Cold      Cold
	Saturated bool // the owner's slots are nearly always in use, so records wait for a slot
	State     PartitionState
	Source    CostSource
}

// A PartitionState says whether more capacity would reduce a partition's lag.
type PartitionState uint8

// The states. A stored entry with three fields has none.
const (
	Unreported PartitionState = iota
	Running                   // however slowly
	Held                      // it is blocked or paused
)

// A CostSource says how a partition's cost was measured.
type CostSource uint8

// The sources.
const (
	HandlerCalls CostSource = iota
	SinkWrites
	Unmeasured // the handler defers its work
)

// A Cold is the time after a move in which a partition's records cost more, on average by Factor.
// Factor is 0 if no move has been measured.
type Cold struct{ Seconds, Factor float64 }

// Price returns the extra work of a move, in seconds of the partition's traffic.
func (c Cold) Price() float64 { return c.Seconds * max(c.Factor-1, 0) }

// WithLoadContext adds c as the meter entry, unless it is zero.
func (m OffsetMetadata) WithLoadContext(c LoadContext) OffsetMetadata {
	if c == (LoadContext{}) {
		return m
	}
	saturated := 0
	if c.Saturated {
		saturated = 1
	}
	percent := 100 * min(c.Cold.Factor, maxColdFactor)
	return m.with(keys.meter, fmt.Sprintf("%.0f,%.0f,%d,%d,%d", c.Cold.Seconds, percent, saturated, c.State, c.Source))
}

// LoadContext returns the meter entry, which is zero if it is missing or invalid. It ignores further fields.
func (m OffsetMetadata) LoadContext() LoadContext {
	const required = 3 // stored entries may have no more
	var numbers [5]uint64
	text := m.value(keys.meter)
	for i := range numbers {
		var field string
		field, text, _ = strings.Cut(text, ",")
		number, err := strconv.ParseUint(field, 10, 16)
		if err != nil && i < required {
			return LoadContext{}
		}
		numbers[i] = number
	}
	c := LoadContext{
		Cold:      Cold{Seconds: min(float64(numbers[0]), MaxColdSeconds), Factor: min(float64(numbers[1])/100, maxColdFactor)},
		Saturated: numbers[2] == 1,
	}
	if numbers[3] <= uint64(Held) {
		c.State = PartitionState(numbers[3])
	}
	if numbers[4] <= uint64(Unmeasured) {
		c.Source = CostSource(numbers[4])
	}
	return c
}
