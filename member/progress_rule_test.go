package member

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// second returns a time in a test of the progress rule.
func second(n int) time.Time { return time.Unix(1_000_000+int64(n), 0) }

// Each case samples a partition every 5 s for a minute, and answers each request for its end offset.
func TestProgressRule(t *testing.T) {
	errDown := errors.New("down")
	tooLarge := &kgo.ErrDecompressTooLarge{Offset: 10, NextOffset: 11}
	type facts = progressFacts
	for _, test := range []struct {
		name       string
		change     func(f *facts, s int) // of a caught-up partition, at second s
		openAt     int64                 // 0 for no open transaction
		leaderDown bool

		want                    Blocker
		says                    string
		known, unready, queries int // in which second, with a StallTimeout of 30 s; how many requests
	}{
		{name: "idle", queries: 6},
		{name: "busy", change: func(f *facts, s int) { f.next, f.end = int64(s), 1000 }},
		{name: "waiting for a retry delay or BatchWait", change: func(f *facts, _ int) { f.end, f.queued = 20, true }, queries: 6},
		{name: "paused", change: func(f *facts, _ int) { f.end, f.paused, f.handler = 20, true, setback{errDown, second(0)} }, queries: 6},
		{name: "not running", change: func(f *facts, _ int) { f.end, f.active, f.commit = 20, false, setback{errDown, second(0)} }, queries: 6},
		{name: "waiting for its turn in full responses", change: func(f *facts, s int) { f.end, f.saturated = 20, second(s) }, queries: 6},
		{name: "one write after the other", change: func(f *facts, s int) { f.write = setback{errNotPostponed, second(s)} }, queries: 6},
		{name: "moved past an oversized batch", change: func(f *facts, _ int) { f.next, f.end, f.lastFetch = 11, 11, setback{tooLarge, second(0)} }, queries: 6},
		{name: "leader down while records are queued", change: func(f *facts, _ int) { f.queued = true }, leaderDown: true, queries: 11},

		{name: "handler fails", change: func(f *facts, _ int) { f.queued, f.handler = true, setback{errDown, second(0)} },
			want: BlockedByFailure, says: "down", unready: 30, queries: 6},
		{name: "commits fail while records flow", change: func(f *facts, s int) { f.next, f.commit = int64(s), setback{errDown, second(0)} },
			want: BlockedByCommit, says: "down", unready: 30},
		{name: "write hangs", change: func(f *facts, _ int) { f.write = setback{errUnacknowledged, second(-600)} },
			want: BlockedByWrite, says: "not acknowledged", known: 10, unready: 30, queries: 6},
		{name: "committed offset withheld", change: func(f *facts, _ int) { f.stage, f.next = awaitingOffset, -1 },
			want: BlockedByStart, says: "coordinator", known: 10, unready: 30, queries: 6},
		{name: "AdjustFetchOffsetsFn hangs", change: func(f *facts, _ int) { f.stage, f.next = adjustingOffset, -1 },
			want: BlockedByStart, says: "AdjustFetchOffsetsFn", known: 10, unready: 30, queries: 6},
		{name: "oversized batch", change: func(f *facts, _ int) { f.lastFetch = setback{tooLarge, second(0)} },
			want: BlockedByFetch, says: "Seek to offset 11", unready: 30, queries: 6},
		{name: "fetches time out", change: func(f *facts, s int) { f.end, f.lastWire, f.saturated = 20, setback{errDown, second(s)}, second(s) },
			want: BlockedByFetch, says: "FetchMaxBytes", known: 15, unready: 30, queries: 6},
		{name: "fetches return nothing, long after an error", change: func(f *facts, _ int) { f.end, f.lastFetch = 20, setback{errDown, second(-3600)} },
			want: BlockedByFetch, says: "return no records", known: 15, unready: 30, queries: 6},
		{name: "leader down", leaderDown: true,
			want: BlockedByFetch, says: "lag is unknown", known: 30, unready: 45, queries: 11},
		{name: "open transaction", change: func(f *facts, s int) { f.end, f.lastWire = 20, setback{errDown, second(s)} }, openAt: 10,
			want: BlockedByTransaction, says: "since offset 10", known: 15, unready: 30, queries: 6},
		{name: "open transaction after aborted records", change: func(f *facts, _ int) { f.end = 20 }, openAt: 15,
			want: BlockedByTransaction, says: "since offset 15", known: 15, unready: 30, queries: 6},

		{name: "stopped", change: func(f *facts, _ int) { f.stopped = errDown }, want: BlockedByStop, says: "down", queries: 6},
		{name: "write rejected", change: func(f *facts, _ int) { f.refused = errDown }, want: BlockedByWrite, says: "down", queries: 6},
		{name: "recurring fetch error", change: func(f *facts, _ int) { f.fetchErr = errDown }, want: BlockedByFetch, says: "down", queries: 6},
		{name: "handler stalled", change: func(f *facts, _ int) { f.stalled = setback{ErrStalled, second(-30)} }, want: BlockedByStall, says: "no progress", queries: 6},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, timeout := range []time.Duration{30 * time.Second, 0} {
				var rule tracker
				queries := 0
				for s := 0; s <= 60; s += 5 {
					f := facts{active: true, stage: started, next: 10, end: 10}
					if test.change != nil {
						test.change(&f, s)
					}
					v := rule.judge(second(s), f, progressLimits{stallTimeout: timeout, fetchWait: fetchMaxWait})
					want := test.want
					if s < test.known {
						want = ""
					}
					unready := want != "" && s >= test.unready && (timeout > 0 || test.unready == 0)
					if v.blocker != want || v.unready != unready || (v.err != nil) != (want != "") || want != "" && !strings.Contains(v.err.Error(), test.says) {
						t.Fatalf("StallTimeout %s, second %d: got %q, unready %t, error %v; want %q, unready %t, error with %q", timeout, s, v.blocker, v.unready, v.err, want, unready, test.says)
					}
					if rule.needsEnd(second(s)) {
						queries++
						rule.listed = listing{at: second(s), answered: !test.leaderDown, openAt: -1}
						if test.openAt > 0 {
							rule.listed.openAt = test.openAt
						}
					}
				}
				if queries != test.queries {
					t.Errorf("the end offset was requested %d times, want %d", queries, test.queries)
				}
			}
		})
	}
}

func TestALongFetchMaxWaitDoesNotBlock(t *testing.T) {
	var rule tracker
	f, limits := progressFacts{active: true, stage: started, next: 10, end: 20}, progressLimits{fetchWait: 30 * time.Second}
	rule.judge(second(0), f, limits)
	rule.listed = listing{at: second(10), answered: true, openAt: -1}
	if v := rule.judge(second(60), f, limits); v.blocker != "" {
		t.Errorf("after two waits: got %q, want no blocker", v.blocker)
	}
	if v := rule.judge(second(70), f, limits); v.blocker != BlockedByFetch {
		t.Errorf("10 s later: got %q, want %q", v.blocker, BlockedByFetch)
	}
}

func TestBlockersAreAnnouncedOnce(t *testing.T) {
	var rule tracker
	for _, step := range []struct {
		at   int
		v    diagnosis
		want EventKind
	}{
		{5, diagnosis{blocker: BlockedByFailure, since: second(0)}, ""},
		{10, diagnosis{}, ""},
		{80, diagnosis{blocker: BlockedByFailure, since: second(20)}, EventBlocked},
		{85, diagnosis{blocker: BlockedByFailure, since: second(20)}, ""},
		{90, diagnosis{blocker: BlockedByCommit, since: second(85), unready: true}, EventBlocked},
		{95, diagnosis{}, EventRecovered},
		{100, diagnosis{}, ""},
		{105, diagnosis{blocker: BlockedByStall, since: second(0), unready: true, reported: true}, ""},
		{110, diagnosis{}, ""},
	} {
		if got := rule.announce(second(step.at), step.v); got != step.want {
			t.Errorf("second %d: got event %q, want %q", step.at, got, step.want)
		}
	}
}

func TestASilentHandlerIsReportedWithoutStallTimeout(t *testing.T) {
	for name, test := range map[string]struct {
		later   callState
		timeout time.Duration
		want    Blocker
	}{
		"silent":              {callState{second(0), 0}, 0, BlockedByStall},
		"reported progress":   {callState{second(0), 1}, 0, ""},
		"another call":        {callState{second(30), 0}, 0, ""},
		"within StallTimeout": {callState{second(0), 0}, time.Hour, ""},
	} {
		var rule tracker
		f, limits := progressFacts{active: true, stage: started, queued: true, call: callState{second(0), 0}}, progressLimits{stallTimeout: test.timeout}
		rule.judge(second(0), f, limits)
		f.call = test.later
		if v := rule.judge(second(60), f, limits); v.blocker != test.want || v.unready {
			t.Errorf("%s: got %q, unready %t; want %q and ready", name, v.blocker, v.unready, test.want)
		}
	}
}
