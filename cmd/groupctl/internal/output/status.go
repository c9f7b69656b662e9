package output

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// statusInterval is the time before a status line appears, and between its updates.
const statusInterval = 500 * time.Millisecond

// Status is a line on a terminal that shows the progress of a long operation. It is not safe for
// concurrent use.
type Status struct {
	w       io.Writer
	updated time.Time
	width   int // of the longest text shown
	columns int // of the terminal, or 0 for no limit
}

// NewStatus returns a status line that prints nothing unless w is a terminal.
func NewStatus(w io.Writer) *Status {
	if !IsTerminal(w) {
		w = io.Discard
	}
	return &Status{w: w, updated: time.Now(), columns: terminalColumns(w)}
}

// Show replaces the line with ASCII text, at most twice a second.
func (s *Status) Show(text string) {
	if time.Since(s.updated) < statusInterval {
		return
	}
	s.updated = time.Now()
	if s.columns > 0 && len(text) >= s.columns {
		text = text[:s.columns-1] // a line that wraps cannot be erased
	}
	s.width = max(s.width, len(text))
	fmt.Fprintf(s.w, "\r%-*s", s.width, text)
}

// Tick keeps the line up to date with text, which runs on another goroutine. Do not use the Status
// until stop has returned, which also erases the line.
func (s *Status) Tick(text func(elapsed time.Duration) string) (stop func()) {
	began := time.Now()
	stopped := make(chan struct{})
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for {
			select {
			case <-time.After(statusInterval):
				s.Show(text(time.Since(began)))
			case <-stopped:
				return
			}
		}
	})
	return func() {
		close(stopped)
		ticking.Wait()
		s.Clear()
	}
}

// Clear erases the line.
func (s *Status) Clear() {
	if s.width > 0 {
		fmt.Fprintf(s.w, "\r%*s\r", s.width, "")
	}
	s.width = 0
}
