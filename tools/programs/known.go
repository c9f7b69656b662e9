package main

import (
	"regexp"
	"slices"
	"strings"
)

// A difference is an intended change that makes some programs worse off.
type difference struct {
	sentence string // of the changelog, which announces it
	releases []string
	measures []measureName
	programs string // regular expressions, separated by spaces; each must match a whole trait of the program
}

func (d difference) covers(release string, name measureName, traits []string) bool {
	for pattern := range strings.FieldsSeq(d.programs) {
		if !slices.ContainsFunc(traits, regexp.MustCompile("^(?:"+pattern+")$").MatchString) {
			return false
		}
	}
	return slices.Contains(d.releases, release) && slices.Contains(d.measures, name)
}

var known = []difference{}
