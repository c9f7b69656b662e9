// Package changelog checks that the changelog announces a change.
package changelog

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// File is the changelog's name in the checkout.
const File = "CHANGELOG.md"

var (
	// blockBreak matches a heading, a blank line, or the marker of a list item.
	blockBreak = regexp.MustCompile(`(?m)^(#+ .*|[ \t\r]*$|[ \t]*[-*] )`)
	link       = regexp.MustCompile(`\[([^\[\]]*)\]\([^)]*\)`)
)

// Changes holds paragraphs and list items of the changelog, as plain text.
type Changes []string

// All reads the changes of all versions.
func All(root string) (Changes, error) {
	text, err := os.ReadFile(filepath.Join(root, File))
	return parse(string(text)), err
}

// Unreleased ignores the sections of releases, which cannot announce a later change.
func Unreleased(root string) (Changes, error) {
	text, err := os.ReadFile(filepath.Join(root, File))
	if err != nil {
		return nil, err
	}
	_, section, found := strings.Cut(string(text), "\n## Unreleased")
	if !found {
		return nil, fmt.Errorf("%s has no section Unreleased: add it, and announce the change there", File)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	return parse(section), nil
}

func parse(markdown string) Changes {
	var blocks Changes
	for _, block := range blockBreak.Split(markdown, -1) {
		blocks = append(blocks, plain(block))
	}
	return blocks
}

// Contain reports whether quote is one or more whole sentences of the changes. A fragment could match by chance.
func (c Changes) Contain(quote string) bool {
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
