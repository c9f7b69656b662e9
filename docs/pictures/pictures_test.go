package main

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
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

// The committed picture shows the numbers in the page's table.
func TestTheDeployPictureIsCurrent(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", deploysPage))
	if err != nil {
		t.Fatal(err)
	}
	want, err := drawDeploys(string(page))
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join("..", deploysPicture))
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s differs from the generated picture (%v); run go generate ./docs/pictures", deploysPicture, err)
	}
	if !strings.Contains(string(page), "](../"+deploysPicture+")") {
		t.Errorf("%s does not show %s", deploysPage, deploysPicture)
	}
}

func TestAChartHasTheNumbersOfATable(t *testing.T) {
	c, err := readChart("text\n\n| setup | a deploy | Redelivered |\n|---|---|---|\n| **ours** | 12 | 0 |\n| theirs | 1,234.5 | 7 |\n\n| another | 1 |\n")
	if err != nil {
		t.Fatal(err)
	}
	want := chart{[]string{"a deploy"}, []chartRow{{"ours", []float64{12}}, {"theirs", []float64{1234.5}}}}
	if !reflect.DeepEqual(c, want) {
		t.Errorf("got %+v, want %+v", c, want)
	}
	for _, page := range []string{"no table", "| setup | a |\n|---|---|\n| x | fast |\n"} {
		if _, err := readChart(page); err == nil {
			t.Errorf("readChart(%q) returned nil, want an error", page)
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
