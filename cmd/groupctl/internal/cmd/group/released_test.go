package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Each release wrote its files with group reset --save-plan, and then --plan --execute --save.
func TestResetFilesOfReleasesAreReadWhole(t *testing.T) {
	for _, release := range []string{"59eaf87", "b3276e33", "55ba338f", "be254bb6", "aacd1e87", "fc8c733c", "64e7f8d4", "26b1b8a6", "fa8742f0", "eab34122", "21e6554d"} {
		folder := filepath.Join("../../../testdata/released", release)
		planPath, undoPath := filepath.Join(folder, "reset-plan.json"), filepath.Join(folder, "reset-undo.json")
		plan, planErr := readPlan(t.Context(), input{flag: "plan", path: planPath}, "old")
		undo, undoErr := readOffsets(t.Context(), input{flag: "undo", path: undoPath}, "old")
		for path, read := range map[string]any{planPath: plan, undoPath: undo} {
			var got, want map[string]any
			encoded, encodeErr := json.Marshal(read)
			stored, readErr := os.ReadFile(path)
			if err := errors.Join(planErr, undoErr, encodeErr, readErr, json.Unmarshal(encoded, &got), json.Unmarshal(stored, &want)); err != nil {
				t.Fatal(err)
			}
			delete(want, "schema") // it names the format, and is not part of the plan
			wantFields(t, path+": ", got, want)
		}
	}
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
