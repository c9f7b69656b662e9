package exporter

import "testing"

func TestExcludeMatchesWholeIDs(t *testing.T) {
	matches, err := matchAny([]string{"debug-.*", "test|testing"})
	if err != nil {
		t.Fatal(err)
	}
	for group, want := range map[string]bool{"debug-1": true, "test": true, "testing": true, "orders-debug-1": false, "latest": false, "tests": false} {
		if got := matches(group); got != want {
			t.Errorf("%s: got %t, want %t", group, got, want)
		}
	}
	for _, pattern := range []string{"", "*-debug", "a)(b"} {
		if _, err := matchAny([]string{pattern}); err == nil {
			t.Errorf("%q: got no error, want one", pattern)
		}
	}
}
