package goldentest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckReleaseAllowsAdditionsAndListedBreaks(t *testing.T) {
	for name, c := range map[string]struct{ current, intended, failure string }{
		"an addition":       {"a b c", "", ""},
		"a listed break":    {"a", "# why\nb\nof another snapshot\n", ""},
		"an unlisted break": {"a bb", "", "to the changelog:\nb"},
		"an outdated entry": {"a b", "b\n", "remove it:\nb"},
	} {
		t.Run(name, func(t *testing.T) {
			module := t.TempDir()
			for file, text := range map[string]string{"go.mod": "", breaksFile: c.intended, "pkg/" + ReleaseFile: "a\nb\n"} {
				path := filepath.Join(module, file)
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			t.Chdir(filepath.Join(module, "pkg"))

			r := &recorder{TB: t}
			CheckRelease(r, strings.Fields(c.current))
			if !strings.HasSuffix(r.failure, c.failure) || (r.failure == "") != (c.failure == "") {
				t.Errorf("got the failure %q, want %q at its end", r.failure, c.failure)
			}
		})
	}
}
