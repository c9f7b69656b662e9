//go:build seeded

package simulate

import (
	"time"
	_ "unsafe"
)

// randomState is the source of all randomness in a synctest bubble, in the runtime that seeded.sh builds.
//
//go:linkname randomState runtime.simState
var randomState uint64

func seedRuntime(seed uint64) { randomState = seed }

// swapSkew sets the error of the calling goroutine's wall clock, and returns the previous one. nil is none.
//
//go:linkname swapSkew runtime.simSwapSkew
func swapSkew(*time.Duration) *time.Duration
