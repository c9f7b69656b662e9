package demo

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"unicode/utf8"
)

const (
	bold  = "1"
	dim   = "2"
	red   = "31"
	green = "32"

	width = 80
)

// text writes the output, and stops at the first write error.
type text struct {
	out    io.Writer
	colour bool
	err    error
}

func (t *text) line(colour, line string) {
	if t.err != nil {
		return
	}
	if t.colour && colour != "" {
		line = "\x1b[" + colour + "m" + line + "\x1b[0m"
	}
	_, t.err = fmt.Fprintln(t.out, line)
}

func (t *text) command(args []string) { t.line(bold, "  $ groupctl "+strings.Join(args, " ")) }

// verbatim indents a command's output.
func (t *text) verbatim(output string) {
	for line := range strings.Lines(output) {
		t.line("", strings.TrimRight("  "+line, " \n"))
	}
}

// diff writes changed rows under their header, marked as in a unified diff.
func (t *text) diff(columns []string, changes []change) {
	var aligned strings.Builder
	table := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(columns, "\t"))
	for _, c := range changes {
		fmt.Fprintln(table, strings.Join(c.cells, "\t"))
	}
	table.Flush()
	lines := strings.Split(aligned.String(), "\n")
	t.line(dim, "    "+lines[0])
	for i, c := range changes {
		if c.added {
			t.line(green, "  + "+lines[i+1])
		} else {
			t.line(red, "  - "+lines[i+1])
		}
	}
}

// wrap writes an indented paragraph that fits a terminal.
func (t *text) wrap(colour, indent, paragraph string) {
	line, empty := indent, true
	for word := range strings.FieldsSeq(paragraph) {
		if !empty && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			t.line(colour, line)
			line, empty = indent, true
		}
		if !empty {
			line += " "
		}
		line += word
		empty = false
	}
	t.line(colour, line)
}
