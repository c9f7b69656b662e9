package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/tools/internal/changelog"
)

const skipFile = "tools/compat/skips.txt"

var (
	skipEntry = regexp.MustCompile(`^(\S+)\s+(\S+)\s+(sometimes\s+)?(internals|wording|wrong-result|announced):\s+(.+)`)
	quoted    = regexp.MustCompile(`^"(.*)"$`)
)

// A skipKind classifies the reason for a skip; see skips.txt.
type skipKind string

// All other kinds concern behavior.
const (
	internals skipKind = "internals" // the test may also fail to compile
	wording   skipKind = "wording"
)

// A skip is a released test that is expected to fail.
type skip struct {
	pkg       string
	name      string // of a test or subtest
	sometimes bool   // it may also pass
	kind      skipKind
	reason    string
}

// test returns the name of the top-level test.
func (s skip) test() string {
	test, _, _ := strings.Cut(s.name, "/")
	return test
}

// readSkips returns the entries of the skip list by package.
func readSkips(root string, old *release) (map[string][]skip, error) {
	text, err := os.ReadFile(filepath.Join(root, skipFile))
	if err != nil {
		return nil, err
	}
	skips := map[string][]skip{}
	var errs []error
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		s, err := parseSkip(line)
		if err == nil {
			err = s.validate(root, old)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s:%d: %w", skipFile, i+1, err))
			continue
		}
		skips[s.pkg] = append(skips[s.pkg], s)
	}
	return skips, errors.Join(errs...)
}

func parseSkip(line string) (skip, error) {
	match := skipEntry.FindStringSubmatch(strings.TrimSpace(line))
	if match == nil {
		return skip{}, errors.New("invalid entry: use the format at the top of the file")
	}
	return skip{pkg: match[1], name: match[2], sometimes: match[3] != "", kind: skipKind(match[4]), reason: match[5]}, nil
}

// validate checks that the test exists, and that the changelog announces a change in behavior.
func (s skip) validate(root string, old *release) error {
	if !slices.Contains(old.packages(), s.pkg) || !slices.Contains(old.tests(s.pkg), s.test()) {
		return fmt.Errorf("the release has no public test %s in %s: remove the entry", s.test(), s.pkg)
	}
	if s.kind == internals || s.kind == wording {
		return nil
	}
	quote := quoted.FindStringSubmatch(s.reason)
	if quote == nil {
		return fmt.Errorf("invalid reason for the kind %s: give the sentence of %s that announces the change, in double quotes", s.kind, changelog.File)
	}
	changes, err := changelog.Since(root, old.dir)
	if err != nil {
		return err
	}
	if !changes.Contain(quote[1]) {
		return fmt.Errorf("%s has no sentence %s since the release: announce the change under Unreleased, and quote the whole sentence", changelog.File, s.reason)
	}
	return nil
}
