package output

import (
	"strings"
	"testing"
)

func TestTextFitsTheTerminal(t *testing.T) {
	const words = 60
	text := strings.TrimSpace(strings.Repeat("a ", words))
	widest := func(columns int, add func(*Table)) (width int) {
		var out strings.Builder
		table := &Table{w: &out, columns: columns}
		add(table)
		table.flush()
		if got := strings.Count(out.String(), "a"); got != words {
			t.Errorf("%d columns: got %d words, want %d", columns, got, words)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			width = max(width, len(line))
		}
		return width
	}
	for _, test := range []struct{ columns, paragraph, line int }{{0, 88, 122}, {40, 40, 40}, {80, 80, 80}, {200, 88, 122}} {
		if got := widest(test.columns, func(t *Table) { t.Paragraph("1. ", "   ", text) }); got != test.paragraph {
			t.Errorf("%d columns: got a paragraph of width %d, want %d", test.columns, got, test.paragraph)
		}
		if got := widest(test.columns, func(t *Table) { t.Line("1. ", text) }); got != test.line {
			t.Errorf("%d columns: got a line of width %d, want %d", test.columns, got, test.line)
		}
	}
}
