package main

import (
	"regexp"
	"slices"
	"strings"
)

// known lists the differences from the latest release. Empty it when the next release becomes the baseline.
//
// An entry needs a cost that the maintainers accepted beforehand. Fix its bounds first, and then check them on seeds
// that were never run. A program that is worse for another reason shows a fault, unless a comparison of the release
// with itself shows the same difference.
var known []difference

// A difference is an intended change that makes some programs worse off, or fixes programs that the release fails.
type difference struct {
	sentence string       // of the changelog, which announces it
	programs string       // regular expressions, separated by spaces; each must match a whole trait of the program
	largest  measurements // by how much each measure may grow, in its own unit

	// waitFactor is how many times as long the wait may be.
	waitFactor int

	// likePlainEach lists the measures that may be as bad as those of the same program with a plain Each.
	likePlainEach []measureName

	// releaseFails allows the release to fail these programs, as by losing records. The checkout must pass them.
	releaseFails bool
}

// covers reports whether the difference applies to a program.
func (d difference) covers(traits []string) bool {
	for pattern := range strings.FieldsSeq(d.programs) {
		if !slices.ContainsFunc(traits, regexp.MustCompile("^(?:"+pattern+")$").MatchString) {
			return false
		}
	}
	return true
}
