package explain

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// Every line is counted once, an event that is written again reads the same, and any events give a verdict.
func FuzzReadMemberEvents(f *testing.F) {
	f.Add(`{"time":"2026-01-02T03:04:05Z","msg":"group member joining","group":"g","clientId":"a","topics":["t"],"protocol":"range","sessionTimeoutMs":45000,"rebalanceTimeoutMs":60000}
{"time":"2026-01-02T03:04:06Z","msg":"group member planned","member":"a-01234567-89ab-cdef-0123-456789abcdef","generation":3,"causes":[{"kind":"joined","member":"b"}]}
{"time":"2026-01-02T03:04:07Z","kind":"assigned","member":"a-01234567-89ab-cdef-0123-456789abcdef","generation":3}
{"time":"2026-01-02 04:05:06.5+01:00","event":"lost","member":"b","instance":"b","err":"UNKNOWN_MEMBER_ID","generation":4}
{"time":"2026-01-02T03:06:00Z","kind":"left","member":"c","group":"other"}
{"time":"2001-01-02T03:06:00Z","kind":"left","member":"c"}
panic: not JSON`)
	since := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, log string) {
		var parsed Heard
		var err error
		fuzztest.Bounded(t, len(log), func() { parsed, err = ReadMemberEvents(strings.NewReader(log), "g", since) })
		lines, counted := 0, len(parsed.Said)+parsed.Skipped+parsed.Early+parsed.MoreOthers
		for range strings.Lines(log) {
			lines++
		}
		for _, n := range parsed.Others {
			counted += n
		}
		if err != nil || parsed.Lines != lines || counted > lines {
			t.Fatalf("got %+v, %v, want %d lines, each counted at most once", parsed, err, lines)
		}
		for _, o := range parsed.Said {
			want, _ := json.Marshal(o.Said)
			again, _ := ReadMemberEvents(strings.NewReader(`{"time":"2026-01-02T03:04:05Z",`+string(want[1:])), "g", since)
			if len(again.Said) != 1 {
				t.Fatalf("got %+v from %s, want one event", again, want)
			}
			if got, _ := json.Marshal(again.Said[0].Said); string(got) != string(want) {
				t.Errorf("got %s from reading again, want %s", got, want)
			}
		}
		fuzztest.Bounded(t, len(log), func() {
			d := Diagnose("g", parsed.Said, Limits{})
			if _, err := json.Marshal(d); err != nil || len(d.Verdicts) == 0 {
				t.Errorf("got %d verdicts and the encoding error %v, want a verdict and no error", len(d.Verdicts), err)
			}
		})
	})
}
