package root

import (
	"regexp"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
)

// helpWidth is the width of a default terminal.
const helpWidth = 80

// itemLabel matches the start of an indented item: a dash, or a term and the gap after it.
var itemLabel = regexp.MustCompile(`^ +(- |\S.*? {2,})`)

// flagNoise removes what pflag adds to each switch, and a zero default, which it omits only for its own duration type.
// The spaces keep the columns aligned.
var flagNoise = strings.NewReplacer("[=true|false]", "             ", " (default 0s)", "")

// wrapHelp refills the paragraphs and list items of a help page. Examples and other indented lines stay as they
// are, so that they can be copied.
func wrapHelp(page string) string {
	var wrapped []string
	inExamples := false
	lines := strings.Split(page, "\n")
	for len(lines) > 0 {
		line := lines[0]
		lines = lines[1:]
		isProse := startsAt(line, "")
		if isProse {
			inExamples = line == "Examples:"
		}
		label := itemLabel.FindString(line)
		isItem := label != "" && !inExamples
		if !isProse && !isItem {
			wrapped = append(wrapped, line)
			continue
		}
		text := line[len(label):]
		indent := strings.Repeat(" ", len(label))
		for len(lines) > 0 && startsAt(lines[0], indent) {
			text += " " + lines[0]
			lines = lines[1:]
		}
		wrapped = append(wrapped, output.Wrap(label, indent, text, helpWidth)...)
	}
	return strings.Join(wrapped, "\n")
}

// startsAt reports whether line has text after exactly this indentation.
func startsAt(line, indent string) bool {
	text := strings.TrimLeft(line, " \t")
	return text != "" && line == indent+text
}
