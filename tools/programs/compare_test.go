package main

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The scripted programs have the seeds from 0, and each style has ten of them.
const (
	scriptedSeeds = 100
	styleSeeds    = 10
)

var errLost = errors.New("a row was lost")

// A script returns the measurements of a run, or nil if it fails.
type script func(seed, repeat int) measurements

func (s script) version() version {
	return version{run: func(seed, repeat int) (result, error) {
		measured := s(seed, repeat)
		if measured == nil {
			return result{}, errLost
		}
		return result{Style: string(rune('a' + seed/styleSeeds)), Measures: measured}, nil
	}}
}

func usual(int, int) measurements { return measurements{wait: 100} }

// except returns a script that is usual unless differs returns true.
func except(measured measurements, differs func(seed, repeat int) bool) script {
	return func(seed, repeat int) measurements {
		if differs(seed, repeat) {
			return measured
		}
		return usual(seed, repeat)
	}
}

func always(int, int) bool { return true }

func seedsBelow(n int) func(int, int) bool { return func(seed, _ int) bool { return seed < n } }

func compareScripts(t *testing.T, subject, release script) (output string, err error) {
	var out strings.Builder
	c := comparison{subject: subject.version(), release: release.version(), workers: 2, out: &out}
	err = c.check(t.Context(), 0, scriptedSeeds)
	return out.String(), err
}

func TestComparisonJudgesTotals(t *testing.T) {
	stopped := measurements{wait: 100, ended: 1}
	for name, c := range map[string]struct {
		subject script
		want    error
	}{
		"the same":                    {usual, nil},
		"all are faster":              {except(measurements{wait: 1}, always), nil},
		"all are slightly slower":     {except(measurements{wait: 104}, always), nil},
		"all are slower":              {except(measurements{wait: 110}, always), errWorse},
		"one is far slower":           {except(measurements{wait: 300}, seedsBelow(1)), nil},
		"one style is slower":         {except(measurements{wait: 140}, seedsBelow(styleSeeds)), errWorse},
		"faster, but skips records":   {except(measurements{wait: 1, skipped: 1}, always), errWorse},
		"one stops":                   {except(stopped, seedsBelow(1)), errWorse},
		"one stops by chance":         {except(stopped, func(seed, repeat int) bool { return seed == 0 && repeat < 3 }), nil},
		"one stops in half of runs":   {except(stopped, func(seed, repeat int) bool { return seed == 0 && repeat%2 == 0 }), errWorse},
		"all stop in a fifth of runs": {except(stopped, func(seed, repeat int) bool { return (seed+repeat)%5 == 0 }), errWorse},
		"one loses a record":          {except(nil, seedsBelow(1)), errLost},
	} {
		if output, err := compareScripts(t, c.subject, usual); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v, after\n%s", name, err, c.want, output)
		}
	}
}

// The outcome is a toss-up with both versions, and the checkout is unlucky in most runs.
func TestComparisonExcusesWhatTheReleaseVariesBy(t *testing.T) {
	stopped := measurements{wait: 100, ended: 1}
	subject := except(stopped, func(seed, repeat int) bool { return seed == 0 && repeat%3 < 2 })
	release := except(stopped, func(seed, repeat int) bool { return seed == 0 && repeat%3 == 2 })
	if output, err := compareScripts(t, subject, release); err != nil {
		t.Errorf("got %v, want nil, after\n%s", err, output)
	}
}

func TestComparisonRepeatsOnlyProgramsThatDecideATotal(t *testing.T) {
	for slowWait, want := range map[int]int32{300: scriptedSeeds, 1000: scriptedSeeds + runsToFail - 1} {
		var runs atomic.Int32
		subject := except(measurements{wait: slowWait}, func(seed, _ int) bool {
			runs.Add(1)
			return seed == 0
		})
		_, _ = compareScripts(t, subject, usual)
		if got := runs.Load(); got != want {
			t.Errorf("a wait of %d: got %d runs, want %d", slowWait, got, want)
		}
	}
}

func TestComparisonLeavesOutWhatTheReleaseFails(t *testing.T) {
	output, err := compareScripts(t, usual, except(nil, seedsBelow(1)))
	if err != nil || !strings.Contains(output, "seed 0 is left out") {
		t.Errorf("got %v after\n%swant nil, and seed 0 to be left out", err, output)
	}
	if _, err := compareScripts(t, usual, except(nil, seedsBelow(51))); err == nil {
		t.Error("got nil although the release fails most programs, want an error")
	}
}

func TestComparisonPrintsTheWorstProgramsWithoutFailing(t *testing.T) {
	output, err := compareScripts(t, except(measurements{wait: 300}, seedsBelow(1)), usual)
	for _, want := range []string{"wait 300.0, was 100.0, in seed 0:", " 10000+200 ", " 1000+200 "} {
		if err != nil || !strings.Contains(output, want) {
			t.Errorf("got %v after\n%swant nil, and %q", err, output, want)
		}
	}
}

func TestComparisonPrintsCPUTimeThatHasGrown(t *testing.T) {
	taking := func(cpu time.Duration) version {
		return version{run: func(int, int) (result, error) { return result{cpu: cpu}, nil }}
	}
	for cpu, want := range map[time.Duration]bool{6 * time.Second: false, 7 * time.Second: true} {
		var out strings.Builder
		c := comparison{subject: taking(cpu), release: taking(time.Second), workers: 1, out: &out}
		err := c.check(t.Context(), 0, 1)
		if got := strings.Contains(out.String(), "CPU time"); got != want || err != nil {
			t.Errorf("%s: got %v after\n%swant nil, and the CPU time: %t", cpu, err, &out, want)
		}
	}
}
