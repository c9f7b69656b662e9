package output

import (
	"fmt"
	"io"
	"os"
	"time"
)

// statusInterval is the time before a status line appears, and between its updates.
const statusInterval = 500 * time.Millisecond

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Status is a line on a terminal that shows the progress of a long operation. It is not safe for
// concurrent use.
type Status struct {
	w       io.Writer
	updated time.Time
	width   int
}

// NewStatus returns a status line that prints nothing unless w is a terminal.
func NewStatus(w io.Writer) *Status {
	if !IsTerminal(w) {
		w = io.Discard
	}
	return &Status{w: w, updated: time.Now()}
}

// Show replaces the line with ASCII text, at most twice a second.
func (s *Status) Show(text string) {
	if time.Since(s.updated) < statusInterval {
		return
	}
	s.updated = time.Now()
	s.width = max(s.width, len(text))
	fmt.Fprintf(s.w, "\r%-*s", s.width, text)
}

// Clear erases the line.
func (s *Status) Clear() {
	if s.width > 0 {
		fmt.Fprintf(s.w, "\r%*s\r", s.width, "")
	}
	s.width = 0
}
