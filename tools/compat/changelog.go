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

// changes holds the paragraphs and list items that the changelog has gained since a release, as plain text.
type changes []string

// readChanges ignores the sections of the release and its predecessors, which cannot announce a later change.
func readChanges(root, revision string) (changes, error) {
	text, err := os.ReadFile(filepath.Join(root, changelogFile))
	if err != nil {
		return nil, err
	}
	heading := regexp.MustCompile(`(?m)^## ` + regexp.QuoteMeta(revision) + `(\s|$)`).FindIndex(text)
	if heading == nil {
		return nil, fmt.Errorf("%s has no heading \"## %s\": add the section of that release", changelogFile, revision)
	}
	var blocks changes
	for _, block := range blockBreak.Split(string(text[:heading[0]]), -1) {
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
