package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/bench/oracle"
)

func TestKafkaVersionMatchesPOM(t *testing.T) {
	pom, err := os.ReadFile(filepath.Join(oracle.Root(), "bench", "java", "pom.xml"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(pom), "<artifactId>kafka-clients</artifactId>\n      <version>"+kafkaVersion+"</version>") {
		t.Errorf("want kafka-clients %s in pom.xml, got no match", kafkaVersion)
	}
}

func TestReportExplainsMissingResults(t *testing.T) {
	seen := results{CutOff: 2 * time.Minute, Measured: []measurement{
		{Scenario: "large", Peer: "groupkit balanced, totals only", Step: fromScratch, Median: 40 * time.Millisecond, Runs: 7, Min: time.Millisecond, Max: 2 * time.Millisecond,
			Stats: assign.Stats{MaxLoad: 1, LowerBound: 1}},
		{Scenario: "large", Peer: "kgo sticky", Step: fromScratch, Median: 10 * time.Millisecond, Stats: assign.Stats{MaxLoad: 1, LowerBound: 1}},
		{Scenario: "large", Peer: "Java sticky", Step: fromScratch, NotMeasured: "cut off after 120 s"},
	}}
	var report bytes.Buffer
	writeReport(&report, seen)
	for _, want := range []string{
		"| groupkit balanced | not run |",
		"| Java sticky | cut off after 120 s |",
	} {
		if !strings.Contains(report.String(), want) {
			t.Errorf("want %q in the report, got:\n%s", want, report.String())
		}
	}
}

func TestReportStatesCommitAndHardwareOnce(t *testing.T) {
	var report bytes.Buffer
	writeReport(&report, results{Commits: []string{"0123abcd"}, Machine: machine{CPU: "Test CPU"}})
	for _, fact := range []string{"0123abcd", "Test CPU"} {
		if got := strings.Count(report.String(), fact); got != 1 {
			t.Errorf("got %q %d times in the report, want once", fact, got)
		}
	}
}

func TestSummaryHasTheTablesAndRowsOfResults(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(oracle.Root(), "bench", "RESULTS.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, published, _ := strings.Cut(string(page), beginMark)
	var summary strings.Builder
	writeSummary(&summary, results{})

	label := regexp.MustCompile(`(?m)^(### .*|\| [^|]+)`)
	got := label.FindAllString(published, -1)
	want := label.FindAllString(summary.String(), -1)
	if !slices.Equal(got, want) {
		t.Errorf("RESULTS.md has the tables and rows %q, want %q", got, want)
	}
}

func TestScenariosAreDeterministic(t *testing.T) {
	for _, s := range scenarios(true) {
		one, other := s.group(), s.group()
		a, err := assign.Balanced{}.Assign(one)
		if err != nil {
			t.Fatalf("%s: %v", s, err)
		}
		b, err := assign.Balanced{}.Assign(other)
		if err != nil || !a.Assignment.Equal(b.Assignment) {
			t.Errorf("%s: got different assignments (error %v), want identical groups", s, err)
		}
		if err := assign.Validate(one, a); err != nil {
			t.Errorf("%s: %v", s, err)
		}
	}
}
