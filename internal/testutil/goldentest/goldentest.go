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

var update = flag.Bool("update", false, "rewrite the golden files")

// Check fails the test unless the file contains got, and prints the differing lines and the command that
// updates the file.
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

	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Error(err)
		}
		return
	}
	test, _, _ := strings.Cut(t.Name(), "/")
	t.Errorf("%s\nIf that is intended, run:\n\tmake quick PKG=./%s RUN='^%s$' ARGS=-update", problem, packagePath(t), test)
}

// packagePath returns the test's directory, relative to the root of its module.
func packagePath(t testing.TB) string {
	t.Helper()
	path := strings.TrimPrefix(workingDirectory(t), moduleRoot(t)+string(filepath.Separator))
	return filepath.ToSlash(path)
}

func moduleRoot(t testing.TB) string {
	t.Helper()
	for root := workingDirectory(t); root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return root
		}
	}
	t.Fatal("the test runs outside a module")
	return ""
}

func workingDirectory(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
