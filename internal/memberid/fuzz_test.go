package memberid

import (
	"strings"
	"testing"
)

// A short ID finds the member in a log, and keeps the client ID that precedes a coordinator's UUID.
func FuzzShort(f *testing.F) {
	f.Add("billing-01234567-89ab-cdef-0123-456789abcdef")
	f.Add("4L6g3nShT-eMCtK--X86sw")
	f.Add("billing")
	f.Fuzz(func(t *testing.T, id string) {
		if got := Short(id); !strings.HasPrefix(id, got) || len(got) < min(len(id), 8) {
			t.Errorf("got %q, want a prefix of %q with at least 8 bytes", got, id)
		}
		if got := Short(id + "-01234567-89ab-cdef-0123-456789abcdef"); !strings.HasPrefix(got, id+"-01234567") {
			t.Errorf("got %q, want it to start with %q", got, id+"-01234567")
		}
	})
}
