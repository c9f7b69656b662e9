package goldentest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDiffShowsOnlyTheDifferingLines(t *testing.T) {
	long, shown := strings.Repeat("é", 1000), strings.Repeat("é", 60)
	for name, c := range map[string]struct{ file, output, want string }{
		"changed":          {"a\nb\nc\n", "a\nx\nc\n", "-2: b\n+2: x"},
		"added twice":      {"a\nb\nc\n", "x\na\nb\ny\nc\n", "+1: x\n+4: y"},
		"removed":          {"a\nb\nc\n", "a\nc\n", "-2: b"},
		"no final newline": {"a\n", "a", "-2: "},
		"a long line":      {long + "a", long + "b" + long, "-1: …" + shown + "a\n+1: …" + shown + "b" + shown[len("é"):] + "…"},
	} {
		if got := diff(c.file, c.output); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := diff("", strings.Repeat("x\n", 25)); !strings.HasSuffix(got, "+20: x\nand 5 more lines") {
		t.Errorf("got %q, want 20 lines and the number of the others", got)
	}
}

// A recorder keeps the last failure of a test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Errorf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestCheckRewritesOnlyOnRequest(t *testing.T) {
	const file = "testdata/a.txt"
	const command = "\tmake quick PKG=./pkg RUN='^TestCheckRewritesOnlyOnRequest$' ARGS=-update"
	for name, c := range map[string]struct {
		update          bool
		failure, stored string
	}{
		"no update": {false, "-1: old\n+1: new\nIf that is intended, run:\n" + command, "old"},
		"update":    {true, "", "new"},
	} {
		t.Run(name, func(t *testing.T) {
			module := t.TempDir()
			for _, path := range []string{filepath.Join(module, "go.mod"), filepath.Join(module, "pkg", file)} {
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte("old"), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			t.Chdir(filepath.Join(module, "pkg"))
			defer func(was bool) { *update = was }(*update)
			*update = c.update

			r := &recorder{TB: t}
			Check(r, file, "new")
			if !strings.HasSuffix(r.failure, c.failure) || (r.failure == "") != (c.failure == "") {
				t.Errorf("got the failure %q, want %q at its end", r.failure, c.failure)
			}
			if stored, err := os.ReadFile(file); string(stored) != c.stored {
				t.Errorf("got %q and the error %v from the file, want %q", stored, err, c.stored)
			}
		})
	}
}
