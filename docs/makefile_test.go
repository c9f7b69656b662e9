package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

var documentedTarget = regexp.MustCompile(`(?m)^([a-z-]+):.*## `)

// TestMakefilesQuoteTheCheckout checks the syntax of each target's commands, without running them.
// If a command leaves the checkout's path unquoted, the parentheses are a syntax error.
func TestMakefilesQuoteTheCheckout(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil || runtime.GOOS == "windows" {
		t.Skip("needs make and a POSIX shell")
	}
	checkout := filepath.Join(t.TempDir(), "Jo's groupkit (1)")
	targets := map[string][][]string{} // by folder
	for _, name := range []string{"Makefile", "bench/Makefile", "tools/go.mod", "tools/go.sum"} {
		content, err := os.ReadFile("../" + name)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(checkout, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		targets[filepath.Dir(path)] = documentedTarget.FindAllStringSubmatch(string(content), -1)
	}
	if len(targets[checkout]) == 0 {
		t.Fatal("found no target in the Makefile")
	}

	for folder, matches := range targets {
		for _, match := range matches {
			target := match[1]
			dryRun := exec.CommandContext(t.Context(), "make", "--dry-run", "--no-print-directory", target,
				"PLAYGROUND="+checkout+"/site", "RESULTS="+checkout+"/runs.txt")
			dryRun.Dir = folder
			dryRun.Env = append(os.Environ(), "MAKEFLAGS=") // those of the make that runs this test
			var warnings strings.Builder
			dryRun.Stderr = &warnings
			commands, err := dryRun.Output()
			if err != nil || strings.Contains(warnings.String(), "Makefile:") {
				t.Fatalf("make %s: got error %v and the warnings %q, want neither", target, err, &warnings)
			}
			if out, err := exec.CommandContext(t.Context(), "bash", "-n", "-c", string(commands)).CombinedOutput(); err != nil {
				t.Errorf("make %s: got %s, want valid commands", target, out)
			}
		}
	}
}
