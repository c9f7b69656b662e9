package main

import (
	"regexp"
	"slices"
	"strings"
)

// known lists the differences from the latest release. Empty it when the next release becomes the baseline.
var known []difference

// A difference is an intended change that makes some programs worse off.
type difference struct {
	sentence string // of the changelog, which announces it
	releases []string
	programs string       // regular expressions, separated by spaces; each must match a whole trait of the program
	largest  measurements // by how much each measure may grow, in its own unit
}

// allowance returns by how much a program's measure may exceed that of a release.
func (d difference) allowance(release string, name measureName, traits []string) int {
	if !slices.Contains(d.releases, release) {
		return 0
	}
	for pattern := range strings.FieldsSeq(d.programs) {
		if !slices.ContainsFunc(traits, regexp.MustCompile("^(?:"+pattern+")$").MatchString) {
			return 0
		}
	}
	return d.largest[name]
}
