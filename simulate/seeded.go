//go:build seeded

package simulate

import _ "unsafe"

// randomState is the source of all randomness in a synctest bubble, in the runtime that seeded.sh builds.
//
//go:linkname randomState runtime.simState
var randomState uint64

func seedRuntime(seed uint64) { randomState = seed }
