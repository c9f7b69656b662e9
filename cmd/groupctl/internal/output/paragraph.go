package output

import "strings"

// textWidth is the column at which paragraphs wrap, unless the terminal is narrower.
const textWidth = 88

// Paragraph adds text as wrapped rows, and escapes its control characters. first and other indent the
// first and the remaining rows.
func (t *Table) Paragraph(first, other, text string) {
	width := textWidth
	if t.columns > 0 {
		width = min(width, t.columns)
	}
	t.wrap(first, other, Printable(text), width)
}

// Line adds escaped text as one row, which wraps only if the terminal is too narrow for it.
func (t *Table) Line(prefix, text string) {
	if t.columns == 0 || displayWidth(prefix+text) <= t.columns {
		t.Row(prefix + text)
		return
	}
	t.wrap(prefix, strings.Repeat(" ", len(prefix)), text, t.columns)
}

func (t *Table) wrap(first, other, text string, width int) {
	for _, line := range Wrap(first, other, text, width) {
		t.Row(line)
	}
}

// Wrap breaks text into lines that start with first and then with other. It never splits a word, so that
// names can be copied. It counts bytes, which are never fewer than the columns that they fill.
func Wrap(first, other, text string, width int) []string {
	var lines []string
	line, separator := first, ""
	for word := range strings.FieldsSeq(text) {
		if separator != "" && len(line+separator+word) > width {
			lines = append(lines, line)
			line, separator = other, ""
		}
		line += separator + word
		separator = " "
	}
	return append(lines, line)
}
