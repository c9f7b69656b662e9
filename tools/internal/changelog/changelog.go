// Package changelog checks that the changelog announces a change.
package changelog

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// File is the changelog's name in the checkout.
const File = "CHANGELOG.md"

var (
	versionHeading = regexp.MustCompile(`(?m)^## .*`)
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

// Since reads the changes that were made after the release whose source tree is in the directory release.
// The sections that the release already had cannot announce such a change. They are counted instead of
// matched by name, because an untagged release still calls its own section Unreleased.
func Since(root, release string) (Changes, error) {
	current, err := sections(root)
	if err != nil {
		return nil, err
	}
	released, err := sections(release)
	if err != nil {
		return nil, err
	}
	added := max(len(current)-len(released), 0)
	return parse(strings.Join(current[:added], "\n\n")), nil
}

// sections returns the text of each version that has changes, newest first.
func sections(root string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(root, File))
	if err != nil {
		return nil, err
	}
	versions := versionHeading.Split(string(text), -1)[1:]
	isEmpty := func(section string) bool { return strings.Join(parse(section), "") == "" }
	return slices.DeleteFunc(versions, isEmpty), nil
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
