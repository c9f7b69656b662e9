package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

// The committed pictures equal the generated ones, and the page shows each of them.
func TestAssignorPicturesAreCurrent(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "library", "assignors.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range scenes() {
		want, err := s.svg()
		if err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		got, err := os.ReadFile(filepath.Join("..", s.file()))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs from the generated picture (%v); run go generate ./docs/pictures", s.file(), err)
		}
		if !strings.Contains(string(page), "](../"+s.file()+")") {
			t.Errorf("assignors.md does not show %s", s.file())
		}
	}
}

func TestScenesAreValidPlans(t *testing.T) {
	for _, s := range scenes() {
		groups, plans, err := s.plans()
		if err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		if len(s.captions) != len(plans) {
			t.Errorf("%s: got %d captions, want one for each of %d plans", s.name, len(s.captions), len(plans))
		}
		for i := range plans {
			if err := assign.Validate(groups[i], plans[i]); err != nil {
				t.Errorf("%s: %v", s.name, err)
			}
		}
	}
}
