package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

const skipFile = "tools/compat/skips.txt"

var skipEntry = regexp.MustCompile(`^(\S+)\s+(\S+)\s+(sometimes\s+)?(internals|wording|wrong-result|corrected-rule):\s+\S`)

// A skip is a released test that is expected to fail.
type skip struct {
	name      string // of a test or subtest
	sometimes bool   // it may also pass
	internals bool   // it may also fail to compile
}

// test returns the name of the top-level test.
func (s skip) test() string {
	test, _, _ := strings.Cut(s.name, "/")
	return test
}

// readSkips returns the entries of the skip list by package.
func readSkips(file string, old *release) (map[string][]skip, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	skips := map[string][]skip{}
	var errs []error
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		match := skipEntry.FindStringSubmatch(line)
		if match == nil {
			errs = append(errs, fmt.Errorf("%s:%d: invalid entry: use the format at the top of the file", skipFile, i+1))
			continue
		}
		pkg := match[1]
		s := skip{name: match[2], sometimes: match[3] != "", internals: match[4] == "internals"}
		if !slices.Contains(old.packages(), pkg) || !slices.Contains(old.tests(pkg), s.test()) {
			errs = append(errs, fmt.Errorf("%s:%d: the release has no public test %s in %s: remove the entry", skipFile, i+1, s.test(), pkg))
		}
		skips[pkg] = append(skips[pkg], s)
	}
	return skips, errors.Join(errs...)
}
