package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

const sampleChangelog = `# Changelog

## Unreleased

### Changed
- Limit returns 2. A failed batch is
  split in halves.
- **Sinks back off.** The [default
  wait](docs/sinks.md) is "1.5 s".

## 0.1.0 - 2026-01-01

- Limit returns 1.
`

const releasedChangelog = "# Changelog\n\n## Unreleased\n\n## 0.1.0 - 2026-01-01\n\n- Limit returns 1.\n"

func TestSkipsOfBehaviorQuoteTheChangelog(t *testing.T) {
	const notFound = "skips.txt:1: CHANGELOG.md has no sentence"
	for _, c := range []struct{ name, entry, wantErr string }{
		{"first sentence", `announced: "Limit returns 2."`, ""},
		{"wrapped sentence", `wrong-result: "A failed batch is split in halves."`, ""},
		{"two sentences", `announced: "Limit returns 2. A failed batch is split in halves."`, ""},
		{"link text", `announced: "The default wait is "1.5 s"."`, ""},
		{"whole link", `announced: "The [default wait](docs/sinks.md) is "1.5 s"."`, ""},
		{"internals", `internals: a helper was renamed`, ""},
		{"wording", `wording: a column was renamed`, ""},

		{"invented", `announced: "Limit returns 3."`, notFound},
		{"invented for a wrong result", `wrong-result: "Limit returns 3."`, notFound},
		{"invented for a test that is not run", `sometimes announced: "Limit returns 3."`, notFound},
		{"already released", `announced: "Limit returns 1."`, notFound},
		{"start of a sentence", `announced: "A failed batch"`, notFound},
		{"end of a sentence", `announced: "split in halves."`, notFound},
		{"empty", `announced: ""`, notFound},
		{"no quote", `wrong-result: it was wrong`, "in double quotes"},
		{"unknown kind", `corrected-rule: "Limit returns 2."`, "invalid entry"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := readEntry(t, releasedChangelog, sampleChangelog, c.entry)
			if err == nil && c.wantErr == "" {
				return
			}
			if err == nil || c.wantErr == "" || !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("got error %v, want %q", err, c.wantErr)
			}
		})
	}
}

func TestSkipsHoldUntilTheirReleaseIsTheBaseline(t *testing.T) {
	const entry = `announced: "Limit returns 2."`
	atTag := strings.Replace(sampleChangelog, "## Unreleased", "## Unreleased\n\n## 0.2.0 - 2026-02-01", 1)
	if err := readEntry(t, releasedChangelog, atTag, entry); err != nil {
		t.Errorf("at the next release's tag: got error %v, want nil", err)
	}
	for name, baseline := range map[string]string{"tagged": atTag, "untagged": sampleChangelog} {
		err := readEntry(t, baseline, atTag, entry)
		if want := "has no sentence"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s baseline with the change: got error %v, want %q", name, err, want)
		}
	}
}

// readEntry reads a skip list with one entry, which is given from its kind on.
func readEntry(t *testing.T, oldChangelog, changelog, entry string) error {
	root := t.TempDir()
	oldRoot := t.TempDir()
	err := errors.Join(
		writeFile(filepath.Join(oldRoot, "CHANGELOG.md"), []byte(oldChangelog), 0o644),
		writeFile(filepath.Join(root, "CHANGELOG.md"), []byte(changelog), 0o644),
		writeFile(filepath.Join(root, skipFile), []byte("assign TestChanged "+entry), 0o644),
	)
	if err != nil {
		t.Fatal(err)
	}
	old := &release{dir: oldRoot, sources: map[string]string{"assign/limit_test.go": releasedTests}}
	_, err = readSkips(root, old)
	return err
}
