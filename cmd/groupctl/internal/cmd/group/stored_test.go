package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"
)

const storedFiles = "../../../testdata/stored/"

// A release wrote the file with group reset --save-plan.
func TestStoredResetPlanIsReadWhole(t *testing.T) {
	const path = storedFiles + "reset-plan.json"
	plan, err := readPlan(t.Context(), input{flag: "plan", path: path}, "old")
	if err != nil {
		t.Fatal(err)
	}
	wantWhole(t, path, plan)
}

// Releases wrote the files with group reset --execute --save.
func TestStoredUndoFilesAreReadWhole(t *testing.T) {
	for _, path := range []string{storedFiles + "reset-undo.json", storedFiles + "reset-undo-with-topic-ids.json"} {
		undo, err := readOffsets(t.Context(), input{flag: "undo", path: path}, "old")
		if err != nil {
			t.Fatal(err)
		}
		wantWhole(t, path, undo)
	}
}

// wantWhole checks that the JSON encoding of read has every field of the file.
func wantWhole(t *testing.T, path string, read any) {
	t.Helper()
	var got, want map[string]any
	encoded, encodeErr := json.Marshal(read)
	stored, readErr := os.ReadFile(path)
	if err := errors.Join(encodeErr, readErr, json.Unmarshal(encoded, &got), json.Unmarshal(stored, &want)); err != nil {
		t.Fatal(err)
	}
	delete(want, "schema") // it names the format, and is not part of the plan
	wantFields(t, path+": ", got, want)
}

// wantFields compares decoded JSON, and allows additional fields in got.
func wantFields(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for name, value := range want {
			wantFields(t, path+"."+name, object[name], value)
		}
	case []any:
		list, _ := got.([]any)
		if len(list) != len(want) {
			t.Fatalf("%s: got %v, want %v", path, got, want)
		}
		for i, value := range want {
			wantFields(t, fmt.Sprintf("%s[%d]", path, i), list[i], value)
		}
	default:
		if got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}
