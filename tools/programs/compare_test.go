package main

import (
	"errors"
	"testing"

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
		"more writes":            {[]measurements{{wait: 45, writes: 1000}}, worse},
		"more writes, less wait": {[]measurements{{wait: 30, writes: 1000}}, same},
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

func TestKnownDifferenceCoversOnlyWhatItNames(t *testing.T) {
	d := difference{releases: []string{"old"}, measures: []measureName{wait}, programs: "style=sink fault=(outage|quota)"}
	for _, c := range []struct {
		release string
		measure measureName
		traits  []string
		want    bool
	}{
		{"old", wait, []string{"style=sink", "fault=flaky", "fault=quota"}, true},
		{"newer", wait, []string{"style=sink", "fault=quota"}, false},
		{"old", skipped, []string{"style=sink", "fault=quota"}, false},
		{"old", wait, []string{"style=sink", "fault=flaky"}, false},
		{"old", wait, []string{"style=sinks", "fault=quota"}, false},
	} {
		if got := d.covers(c.release, c.measure, c.traits); got != c.want {
			t.Errorf("%s of %v against %s: got %t, want %t", c.measure, c.traits, c.release, got, c.want)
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
