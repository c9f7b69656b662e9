package main

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// scripted returns a version whose runs have the given results in turn. A nil result fails.
func scripted(name string, runs ...measurements) version {
	return version{name: name, run: func(_, repeat int, _ ...string) (result, error) {
		run := runs[repeat%len(runs)]
		if run == nil {
			return result{}, errors.New("a row was lost")
		}
		return result{Traits: []string{"style=sink", "fault=flaky", "fault=quota"}, Measures: run}, nil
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
		compared := compare(1, scripted(checkout, c.runs...), scripted("old", usual))
		if got := compared.verdict(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		wantsError := c.want == worse || c.want == failed
		if err := summarize([]comparison{compared}); (err != nil) != wantsError {
			t.Errorf("%s: got %v, want an error: %t", name, err, wantsError)
		}
	}
}

func TestComparisonPrintsCPUTimeThatHasGrown(t *testing.T) {
	taking := func(name string, seconds ...time.Duration) version {
		return version{name: name, run: func(_, repeat int, _ ...string) (result, error) {
			return result{cpu: seconds[repeat] * time.Second}, nil
		}}
	}
	for _, c := range []struct {
		seconds []time.Duration
		want    string
	}{
		{[]time.Duration{5}, ""},
		{[]time.Duration{9, 1}, ""},
		{[]time.Duration{9, 6}, "seed 1: \n    CPU time: 6.00 s, was 1.00 s\n"},
	} {
		compared := compare(1, taking(checkout, c.seconds...), taking("old", 1, 1))
		if got := compared.String(); got != c.want {
			t.Errorf("%d s: got %q, want %q", c.seconds, got, c.want)
		}
		if err := summarize([]comparison{compared}); err != nil {
			t.Errorf("%d s: got %v, want nil", c.seconds, err)
		}
	}
}

func TestKnownDifferenceCoversOnlyWhatItNames(t *testing.T) {
	listed := known
	t.Cleanup(func() { known = listed })
	const sinks = "style=sink fault=(outage|quota)"
	usual, limit := measurements{skipped: 5}, measurements{skipped: 10}
	for name, c := range map[string]struct {
		difference        difference
		checkout, release measurements
		want              verdict
	}{
		"its largest size":    {difference{programs: sinks, largest: limit}, measurements{skipped: 15}, usual, knownWorse},
		"above that size":     {difference{programs: sinks, largest: limit}, measurements{skipped: 16}, usual, worse},
		"another measure":     {difference{programs: sinks, largest: limit}, measurements{ended: 1}, usual, worse},
		"another program":     {difference{programs: "style=sink fault=outage", largest: limit}, limit, usual, worse},
		"a part of a trait":   {difference{programs: "style=sin", largest: limit}, limit, usual, worse},
		"a fix":               {difference{programs: sinks, releaseFails: true}, usual, nil, better},
		"an unlisted fix":     {difference{programs: sinks, largest: limit}, usual, nil, failed},
		"another fix":         {difference{programs: "style=each", releaseFails: true}, usual, nil, failed},
		"a fix that fails":    {difference{programs: sinks, releaseFails: true}, nil, nil, failed},
		"a fix that is worse": {difference{programs: sinks, releaseFails: true}, limit, usual, worse},
	} {
		known = []difference{c.difference}
		compared := compare(1, scripted(checkout, c.checkout), scripted("old", c.release))
		if got := compared.verdict(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestKnownDifferenceIsBoundedByAPlainEach(t *testing.T) {
	listed := known
	t.Cleanup(func() { known = listed })
	known = []difference{{programs: "style=sink", likePlainEach: []measureName{skipped}}}
	release := version{name: "old", run: func(_, _ int, flags ...string) (result, error) {
		if slices.Contains(flags, "-plain") {
			return result{Measures: measurements{skipped: 100}}, nil
		}
		return result{Measures: measurements{skipped: 5}}, nil
	}}
	for records, want := range map[int]verdict{5: same, 100: knownWorse, 101: worse} {
		compared := compare(1, scripted(checkout, measurements{skipped: records}), release)
		if got := compared.verdict(); got != want {
			t.Errorf("%d skipped records: got %q, want %q", records, got, want)
		}
	}
}
