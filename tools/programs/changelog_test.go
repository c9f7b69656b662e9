package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// blockBreak matches a heading, a blank line, the marker of a list item, or the border of a table cell.
	blockBreak = regexp.MustCompile(`(?m)^(#+ .*|[ \t\r]*$|[ \t]*[-*] )|\|`)
	link       = regexp.MustCompile(`\[([^\[\]]*)\]\([^)]*\)`)
)

func TestKnownDifferencesAreAnnounced(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range known {
		if !announces(string(changelog), d.sentence) {
			t.Errorf("CHANGELOG.md lacks the sentence %q: announce the change, and quote the whole sentence", d.sentence)
		}
	}
}

func TestAnnouncementIsAWholeSentenceOrCell(t *testing.T) {
	const changelog = "| Wraps `Each` | Records are redelivered | Use `Progress`. Or do not. |\n\n- A [link](a.md) is\n  **bold**.\n"
	for quote, want := range map[string]bool{
		"Records are redelivered": true,
		"Use `Progress`.":         true,
		"Or do not.":              true,
		"A link is bold.":         true,
		"Records are":             false,
		"do not.":                 false,
		"":                        false,
	} {
		if got := announces(changelog, quote); got != want {
			t.Errorf("%q: got %t, want %t", quote, got, want)
		}
	}
}

// announces reports whether quote is one or more whole sentences of the changelog. A fragment could match by chance.
func announces(changelog, quote string) bool {
	quote = plain(quote)
	if quote == "" {
		return false
	}
	return slices.ContainsFunc(blockBreak.Split(changelog, -1), func(block string) bool {
		return strings.Contains(". "+plain(block)+". ", ". "+quote+". ")
	})
}

// plain removes line wrapping, link targets, bold markers and the final period.
func plain(markdown string) string {
	text := link.ReplaceAllString(markdown, "$1")
	text = strings.ReplaceAll(text, "**", "")
	text = strings.Join(strings.Fields(text), " ")
	return strings.TrimSuffix(text, ".")
}
