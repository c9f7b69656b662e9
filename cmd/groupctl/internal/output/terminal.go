package output

import (
	"io"
	"os"

	"golang.org/x/term"
)

// defaultColumns is the width assumed for a terminal that reports none.
const defaultColumns = 80

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// terminalColumns returns the width of w, or 0 if it is not a terminal.
func terminalColumns(w io.Writer) int {
	if !IsTerminal(w) {
		return 0
	}
	columns, _, err := term.GetSize(int(w.(*os.File).Fd()))
	if err != nil || columns == 0 {
		return defaultColumns
	}
	return columns
}
