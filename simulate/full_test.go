package simulate

import (
	"os"
	"testing"
)

// sized returns full in `make full`, and otherwise quick.
func sized[V any](quick, full V) V {
	if os.Getenv("GROUPKIT_FULL") != "" {
		return full
	}
	return quick
}

// fullOnly skips a variation of a scenario, except in `make full`.
func fullOnly(t *testing.T) {
	t.Helper()
	if sized(true, false) {
		t.Skip("runs in `make full`")
	}
}
