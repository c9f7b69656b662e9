package goldentest

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ReleaseFile holds a package's snapshot of the latest release.
const ReleaseFile = "testdata/latest-release.txt"

// breaksFile lists the lines of snapshots that no longer hold on purpose. Its path is relative to the module.
const breaksFile = "scripts/intended-breaks.txt"

var recordRelease = flag.Bool("record-release", false, "rewrite the snapshots of the latest release; see RELEASING.md")

// CheckRelease fails the test if current lacks a line of [ReleaseFile] that is not listed as an intended break.
// Additional lines pass.
func CheckRelease(t testing.TB, current []string) {
	t.Helper()
	if *recordRelease {
		sorted := slices.Compact(slices.Sorted(slices.Values(current)))
		if err := os.WriteFile(ReleaseFile, []byte(strings.Join(sorted, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	intended := readLines(t, filepath.Join(moduleRoot(t), breaksFile))
	var unlisted []string
	for _, line := range readLines(t, ReleaseFile) {
		holds, isListed := slices.Contains(current, line), slices.Contains(intended, line)
		switch {
		case holds && isListed:
			t.Errorf("%s lists a line that still holds; remove it:\n%s", breaksFile, line)
		case !holds && !isListed:
			unlisted = append(unlisted, line)
		}
	}
	if len(unlisted) > 0 {
		t.Errorf("These lines of the latest release no longer hold. Restore them, or copy them to %s and add the upgrade step to the changelog:\n%s",
			breaksFile, strings.Join(unlisted, "\n"))
	}
}

func readLines(t testing.TB, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}
