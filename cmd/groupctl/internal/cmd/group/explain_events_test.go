package group

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestUnreadableEventFileDoesNotHideOthers(t *testing.T) {
	folder := t.TempDir()
	good := filepath.Join(folder, "good.jsonl")
	if err := os.WriteFile(good, []byte(`{"time":"2026-01-02T03:04:05Z","kind":"left","member":"a-1"}`), 0o644); err != nil {
		t.Fatal(err)
	}
	files := eventFiles{paths: []string{folder, good}}
	said, err := files.read(t.Context(), "g", time.Time{})
	if err == nil || len(said) != 1 {
		t.Errorf("got error %v and %d events, want an error and 1", err, len(said))
	}
}

// Warnings report skipped lines, and files that have no events of the group.
func TestEventFileWarnings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pod-1.jsonl")
	lines := `{"time":"2026-01-02T03:04:05Z","msg":"group member left","member":"a-1","group":"billing"}` + "\nno JSON\n"
	if err := os.WriteFile(path, []byte(lines), 0o644); err != nil {
		t.Fatal(err)
	}
	files := eventFiles{paths: []string{path}}
	said, err := files.read(t.Context(), "orders", time.Time{})
	if err != nil || len(said) != 0 || len(files.warnings) != 2 {
		t.Fatalf("got error %v, %d events and warnings %v, want only 2 warnings", err, len(said), files.warnings)
	}
	for i, want := range []string{"1 of its 2 lines were skipped: not a JSON object", `none of its 2 lines is about group "orders"; 1 is about "billing"`} {
		if !strings.Contains(files.warnings[i].Message, want) {
			t.Errorf("got %q, want %q", files.warnings[i].Message, want)
		}
	}
}

func TestEventsFromStandardInput(t *testing.T) {
	files := eventFiles{paths: []string{"-"}, stdin: strings.NewReader(`{"time":"2026-01-02T08:34:05.000+0530","kind":"left","member":"a-1"}
{"time":"2026-01-02T03:04:05","kind":"left","member":"no-zone"}`)}
	said, err := files.read(t.Context(), "g", time.Time{})
	if want := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC); err != nil || len(said) != 1 || !said[0].At.Equal(want) || len(files.warnings) != 1 {
		t.Errorf("got %+v, %v and the warnings %v, want one event at %v and one warning", said, err, files.warnings, want)
	}
}
