package capture

import "strings"

// A Log is the output of a logger. Use it instead of a bytes.Buffer: timers and other background goroutines log too,
// and sleeping in virtual time does not synchronize with them.
type Log struct {
	writes Events[string]
}

// Write implements [io.Writer].
func (l *Log) Write(p []byte) (int, error) {
	l.writes.Add(string(p))
	return len(p), nil
}

// String returns the text written so far.
func (l *Log) String() string { return strings.Join(l.Lines(), "") }

// Lines returns the lines written so far, each with its newline. A slog handler writes one line per call.
func (l *Log) Lines() []string { return l.writes.All() }

// LinesWith returns the lines that contain text, or nil.
func (l *Log) LinesWith(text string) []string {
	return l.writes.Where(func(line string) bool { return strings.Contains(line, text) })
}
