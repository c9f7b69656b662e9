package zk

import (
	"testing"
	"testing/synctest"
	"time"
)

// The virtual clock is 25 years behind the znodes' timestamps.
func TestFirstReadWaitsForAWrite(t *testing.T) {
	for name, test := range map[string]struct {
		migration    string
		writes, took time.Duration
		silent       bool
	}{
		"writing": {copied, time.Second, time.Second, false},
		"stopped": {copied, time.Hour, firstWriteWait, true},
		"copying": {copying, time.Hour, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, found := time.Now(), recorded(heldByKRaft, "6", test.migration)
			silent, err := isSilent(t.Context(), found, firstWriteWait, func() (node, error) {
				return node{written: made.Add(time.Since(start).Truncate(test.writes))}, nil
			})
			if took := time.Since(start); err != nil || silent != test.silent || took != test.took {
				t.Errorf("%s: got silent %t and error %v after %v, want %t after %v", name, silent, err, took, test.silent, test.took)
			}
		})
	}
}

func TestWatchMeasuresSilenceFromTheLastObservedWrite(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		var last lastWrite
		now, found := made.Add(skew), recorded(heldByKRaft, "6", copied)
		found.silent = true
		for _, step := range []struct {
			name    string
			passes  time.Duration
			written *node
			silent  bool
		}{
			{"silent at the first read", 0, nil, true},
			{"still no write", time.Second, nil, true},
			{"a write", time.Minute, &found.migration, false},
			{"a pause", migrationSilence - time.Second, nil, false},
			{"a long pause", time.Second, nil, true},
			{"a new controller", time.Minute, &found.controller, false},
		} {
			now = now.Add(step.passes)
			if step.written != nil {
				step.written.written = now.Add(-skew)
			}
			if last.observe(&found, now); found.silent != step.silent {
				t.Errorf("skew %v, %s: got silent %t, want %t", skew, step.name, found.silent, step.silent)
			}
		}
	}
}
