package random

import (
	"bytes"
	"testing"
)

const interruptionWarning = "return ErrInterrupted"

// mistakeWarnings identifies the warnings about handlers that may lose records.
var mistakeWarnings = []string{interruptionWarning, "after it was canceled", "lease expired during"}

// A logCheck receives the members' log, and fails the run if a correct handler is accused of a mistake.
type logCheck struct {
	program
	t *testing.T
}

func (c logCheck) Write(line []byte) (int, error) {
	for _, warning := range mistakeWarnings {
		isDeserved := warning == interruptionWarning && c.hidesInterruption()
		if !isDeserved && bytes.Contains(line, []byte(warning)) {
			c.t.Errorf("got the warning %s, want none for this handler", line)
		}
	}
	if *logFlag {
		return c.t.Output().Write(line)
	}
	return len(line), nil
}
