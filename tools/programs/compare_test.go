package main

import (
	"errors"
	"testing"
	"time"

	"github.com/groupkit/groupkit/tools/internal/changelog"
)

// scripted returns a version whose runs have the given results in turn. A nil result fails.
func scripted(name string, runs ...measurements) version {
	return version{name: name, run: func(_, repeat int) (result, error) {
		run := runs[repeat%len(runs)]
		if run == nil {
			return result{}, errors.New("a row was lost")
		}
		return result{Measures: run}, nil
	}}
}

func TestComparisonCountsOnlyDifferencesThatRepeat(t *testing.T) {
	slow, usual := measurements{wait: 200}, measurements{wait: 50}
	for name, c := range map[string]struct {
		runs []measurements
		want verdict
	}{
		"always slow":            {[]measurements{slow}, worse},
		"slow by chance":         {[]measurements{slow, slow, slow, usual}, same},
		"faster":                 {[]measurements{{wait: 1}}, better},
		"one skipped record":     {[]measurements{{wait: 1, skipped: 1}}, worse},
		"half as slow again":     {[]measurements{{wait: 75}}, worse},
		"an error of Run":        {[]measurements{{wait: 50, runErrors: 1}}, worse},
		"moved records":          {[]measurements{{wait: 1, moved: 100}}, worse},
		"more writes":            {[]measurements{{wait: 45, writes: 1000}}, worse},
		"more writes, less wait": {[]measurements{{wait: 30, writes: 1000}}, better},
		"fails once":             {[]measurements{slow, nil, usual}, failed},
	} {
		o := compareAll(1, scripted(checkout, c.runs...), []version{scripted("old", usual)})
		if got := o.comparisons[0].verdict(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		wantsError := c.want == worse || c.want == failed
		if err := summarize([]outcome{o}, []string{"old"}); (err != nil) != wantsError {
			t.Errorf("%s: got %v, want an error: %t", name, err, wantsError)
		}
	}
}

func TestComparisonPrintsCPUTimeThatHasGrown(t *testing.T) {
	taking := func(name string, seconds ...time.Duration) version {
		return version{name: name, run: func(_, repeat int) (result, error) {
			return result{cpu: seconds[repeat] * time.Second}, nil
		}}
	}
	for _, c := range []struct {
		seconds []time.Duration
		want    string
	}{
		{[]time.Duration{5}, ""},
		{[]time.Duration{9, 1}, ""},
		{[]time.Duration{9, 6}, "seed 1: \n    CPU time against old: 6.00 s, was 1.00 s\n"},
	} {
		o := compareAll(1, taking(checkout, c.seconds...), []version{taking("old", 1, 1)})
		if got := o.String(); got != c.want {
			t.Errorf("%d s: got %q, want %q", c.seconds, got, c.want)
		}
		if err := summarize([]outcome{o}, []string{"old"}); err != nil {
			t.Errorf("%d s: got %v, want nil", c.seconds, err)
		}
	}
}

func TestKnownDifferenceCoversOnlyWhatItNames(t *testing.T) {
	d := difference{releases: []string{"old"}, largest: measurements{wait: 60}, programs: "style=sink fault=(outage|quota)"}
	for _, c := range []struct {
		release string
		measure measureName
		traits  []string
		want    int
	}{
		{"old", wait, []string{"style=sink", "fault=flaky", "fault=quota"}, 60},
		{"newer", wait, []string{"style=sink", "fault=quota"}, 0},
		{"old", skipped, []string{"style=sink", "fault=quota"}, 0},
		{"old", wait, []string{"style=sink", "fault=flaky"}, 0},
		{"old", wait, []string{"style=sinks", "fault=quota"}, 0},
	} {
		if got := d.allowance(c.release, c.measure, c.traits); got != c.want {
			t.Errorf("%s of %v against %s: got %d, want %d", c.measure, c.traits, c.release, got, c.want)
		}
	}
}

func TestKnownDifferenceEndsAtItsLargestSize(t *testing.T) {
	listed := known
	t.Cleanup(func() { known = listed })
	known = []difference{{releases: []string{"old"}, largest: measurements{skipped: 10}}}
	release := scripted("old", measurements{skipped: 5})
	for records, want := range map[int]verdict{15: knownWorse, 16: worse} {
		o := compareAll(1, scripted(checkout, measurements{skipped: records}), []version{release})
		if got := o.comparisons[0].verdict(); got != want {
			t.Errorf("%d skipped records: got %q, want %q", records, got, want)
		}
	}
}

func TestKnownDifferencesAreAnnounced(t *testing.T) {
	changes, err := changelog.All("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range known {
		if !changes.Contain(d.sentence) {
			t.Errorf("%s lacks the sentence %q: announce the change, and quote the whole sentence", changelog.File, d.sentence)
		}
	}
}
