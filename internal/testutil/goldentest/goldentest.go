// Package goldentest compares a test's output with a file, which the flag -update rewrites.
package goldentest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the golden files, except those of a release")

// Check fails the test unless the file contains got, and prints the differing lines and the command that
// updates the file. It never rewrites the file of a release, which has "released" in its path within the module.
func Check(t testing.TB, file, got string) {
	t.Helper()
	want, err := os.ReadFile(file)
	if err == nil && string(want) == got {
		return
	}
	problem := fmt.Sprint(err)
	if err == nil {
		problem = fmt.Sprintf("the output (+) differs from %s (-):\n%s", file, diff(string(want), got))
	}

	switch {
	case strings.Contains(inModule(t, file), "released"):
		t.Errorf("%s\nThe file records a release, and is never updated: restore the released behavior.", problem)
	case *update:
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Error(err)
		}
	default:
		test, _, _ := strings.Cut(t.Name(), "/")
		t.Errorf("%s\nIf that is intended, run:\n\tmake quick PKG=./%s RUN='^%s$' ARGS=-update", problem, inModule(t, "."), test)
	}
}

// inModule returns a path relative to the root of the test's module.
func inModule(t testing.TB, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	for root := path; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return filepath.ToSlash(strings.TrimPrefix(path, root+string(filepath.Separator)))
		}
	}
	return filepath.ToSlash(path)
}
