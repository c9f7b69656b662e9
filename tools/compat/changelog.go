package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const changelogFile = "CHANGELOG.md"

var (
	// blockBreak matches a heading, a blank line, or the marker of a list item.
	blockBreak = regexp.MustCompile(`(?m)^(#+ .*|[ \t\r]*$|[ \t]*[-*] )`)
	link       = regexp.MustCompile(`\[([^\[\]]*)\]\([^)]*\)`)
)

// changes holds the paragraphs and list items that the changelog has gained since the latest release, as plain text.
type changes []string

// readChanges ignores the sections of releases, which cannot announce a later change.
func readChanges(root string) (changes, error) {
	text, err := os.ReadFile(filepath.Join(root, changelogFile))
	if err != nil {
		return nil, err
	}
	_, section, found := strings.Cut(string(text), "\n## Unreleased")
	if !found {
		return nil, fmt.Errorf("%s has no section Unreleased: add it, and announce the change there", changelogFile)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var blocks changes
	for _, block := range blockBreak.Split(section, -1) {
		blocks = append(blocks, plain(block))
	}
	return blocks, nil
}

// contain reports whether quote is one or more whole sentences of the changes. A fragment could match by chance.
func (c changes) contain(quote string) bool {
	quote = plain(quote)
	if !strings.HasSuffix(quote, ".") {
		return false
	}
	return slices.ContainsFunc(c, func(block string) bool {
		return strings.Contains(". "+block+" ", ". "+quote+" ")
	})
}

// plain removes line wrapping, link targets and bold markers.
func plain(markdown string) string {
	text := link.ReplaceAllString(markdown, "$1")
	text = strings.ReplaceAll(text, "**", "")
	return strings.Join(strings.Fields(text), " ")
}
