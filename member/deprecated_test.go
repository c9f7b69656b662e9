package member

import (
	"context"
	"errors"
	"testing"
)

// integration/released checks that the deprecated names exist. They must also mean the same as the new ones.
func TestDeprecatedNamesMeanTheSame(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	term := Term{Group: "g", Member: "m", Generation: 3}
	for name, same := range map[string]bool{
		"ErrSucceeded": errors.Is(ErrSuperseded, ErrSucceeded),
		"ErrHalted":    errors.Is(ErrHalted, ErrInterrupted),
		"Halting":      Halting(canceled) && !Halting(t.Context()),
		"Term.Fence":   term.Fence() == term.FencingToken(),
	} {
		if !same {
			t.Errorf("%s differs from its replacement, want the same result", name)
		}
	}
}
