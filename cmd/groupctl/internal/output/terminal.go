package output

import (
	"cmp"
	"io"
	"os"
)

// defaultColumns is the width assumed for a terminal that reports none.
const defaultColumns = 80

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// terminalColumns returns the width of w, or 0 if it is not a terminal.
func terminalColumns(w io.Writer) int {
	if !IsTerminal(w) {
		return 0
	}
	return cmp.Or(reportedColumns(w.(*os.File)), defaultColumns)
}
