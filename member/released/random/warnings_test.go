package random

import (
	"bytes"
	"testing"
)

const ignoredNilWarning = "a handler returned nil after it was interrupted or canceled"

// A logCheck receives the members' log, and fails the run if a correct handler is accused of a mistake.
type logCheck struct {
	program
	t *testing.T
}

func (c logCheck) Write(line []byte) (int, error) {
	isDeserved := c.hidesInterruption() || c.hidesCancellation()
	if !isDeserved && bytes.Contains(line, []byte(ignoredNilWarning)) {
		c.t.Errorf("got the warning %s, want none for this handler", line)
	}
	if *logFlag {
		return c.t.Output().Write(line)
	}
	return len(line), nil
}
