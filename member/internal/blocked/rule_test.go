package blocked

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/events"
)

// second returns a time in a test of the progress rule.
func second(n int) time.Time { return time.Unix(1_000_000+int64(n), 0) }

// Each case samples a partition every 5 s for a minute, and answers each request for its end offset.
func TestProgressRule(t *testing.T) {
	errDown := errors.New("down")
	tooLarge := &kgo.ErrDecompressTooLarge{Offset: 10, NextOffset: 11}
	errUnacknowledged, errStalled := errors.New("not acknowledged"), errors.New("no progress")
	for _, test := range []struct {
		name       string
		change     func(f *Facts, s int) // of a caught-up partition, at second s
		openAt     int64                 // 0 for no open transaction
		leaderDown bool

		want                    Blocker
		says                    string
		known, unready, queries int // in which second, with a StallTimeout of 30 s; how many requests
	}{
		{name: "idle", queries: 6},
		{name: "busy", change: func(f *Facts, s int) { f.Next, f.End = int64(s), 1000 }},
		{name: "waiting for a retry delay or BatchWait", change: func(f *Facts, _ int) { f.End, f.Queued = 20, true }, queries: 6},
		{name: "paused", change: func(f *Facts, _ int) {
			f.End = 20
			f.Paused = true
			f.Handler = TimedError{errDown, second(0)}
		}, queries: 6},
		{name: "not running", change: func(f *Facts, _ int) {
			f.End = 20
			f.Active = false
			f.Commit = TimedError{errDown, second(0)}
		}, queries: 6},
		{name: "waiting for its turn in full responses", change: func(f *Facts, s int) { f.End, f.Turns = 20, []Turns{{Saturated: second(s)}} }, queries: 6},
		{name: "skipping aborted records", change: func(f *Facts, s int) { f.End, f.LastBatch = 20, second(s) }, queries: 6},
		{name: "one write after the other", change: func(f *Facts, s int) { f.Write = TimedError{errUnacknowledged, second(s)} }, queries: 6},
		{name: "moved past an oversized batch", change: func(f *Facts, _ int) {
			f.Next = 11
			f.End = 11
			f.LastFetch = TimedError{tooLarge, second(0)}
		}, queries: 6},
		{name: "leader down while records are queued", change: func(f *Facts, _ int) { f.Queued = true }, leaderDown: true, queries: 11},

		{name: "handler fails", change: func(f *Facts, _ int) { f.Queued, f.Handler = true, TimedError{errDown, second(0)} },
			want: ByFailure, says: "down", unready: 30, queries: 6},
		{name: "commits fail while records flow", change: func(f *Facts, s int) { f.Next, f.Commit = int64(s), TimedError{errDown, second(0)} },
			want: ByCommit, says: "down", unready: 30},
		{name: "write hangs", change: func(f *Facts, _ int) { f.Write = TimedError{errUnacknowledged, second(-600)} },
			want: ByWrite, says: "not acknowledged", known: 10, unready: 30, queries: 6},
		{name: "committed offset withheld", change: func(f *Facts, _ int) { f.Stage, f.Next = AwaitingOffset, -1 },
			want: ByStart, says: "coordinator", known: 10, unready: 30, queries: 6},
		{name: "AdjustFetchOffsetsFn hangs", change: func(f *Facts, _ int) { f.Stage, f.Next = AdjustingOffset, -1 },
			want: ByStart, says: "AdjustFetchOffsetsFn", known: 10, unready: 30, queries: 6},
		{name: "oversized batch", change: func(f *Facts, _ int) { f.LastFetch = TimedError{tooLarge, second(0)} },
			want: ByFetch, says: "Seek to offset 11", unready: 30, queries: 6},
		{name: "fetches fail before the position is known", change: func(f *Facts, s int) {
			f.Next = -1
			f.LastFetch = TimedError{errDown, second(s)}
		},
			want: ByFetch, says: "but fetches fail", known: 15, unready: 30, queries: 6},
		{name: "fetches time out", change: func(f *Facts, s int) {
			f.End = 20
			f.LastWire = TimedError{errDown, second(s)}
			f.Turns = []Turns{{Saturated: second(s)}}
		},
			want: ByFetch, says: "FetchMaxBytes", known: 15, unready: 30, queries: 6},
		{name: "fetches return nothing, long after an error", change: func(f *Facts, _ int) { f.End, f.LastFetch = 20, TimedError{errDown, second(-3600)} },
			want: ByFetch, says: "return no records", known: 15, unready: 30, queries: 6},
		{name: "left out although it had its turn", change: func(f *Facts, s int) {
			f.End = 20
			f.Turns = []Turns{{Saturated: second(s), Served: second(s - 20)}}
		},
			want: ByFetch, says: "return no records", known: 21, unready: 30, queries: 6},
		{name: "fetches return nothing after aborted records", change: func(f *Facts, s int) { f.End, f.LastBatch = 20, second(min(s, 10)) },
			want: ByFetch, says: "return no records", known: 25, unready: 40, queries: 6},
		{name: "leader down", leaderDown: true,
			want: ByFetch, says: "lag is unknown", known: 30, unready: 45, queries: 11},
		{name: "open transaction", change: func(f *Facts, s int) { f.End, f.LastWire = 20, TimedError{errDown, second(s)} }, openAt: 10,
			want: ByTransaction, says: "since offset 10", known: 15, unready: math.MaxInt, queries: 6},
		{name: "open transaction after aborted records", change: func(f *Facts, _ int) { f.End = 20 }, openAt: 15,
			want: ByTransaction, says: "since offset 15", known: 15, unready: math.MaxInt, queries: 6},

		{name: "stopped", change: func(f *Facts, _ int) { f.Stopped = errDown }, want: ByStop, says: "down", queries: 6},
		{name: "write rejected", change: func(f *Facts, _ int) { f.Refused = errDown }, want: ByWrite, says: "down", queries: 6},
		{name: "recurring fetch error", change: func(f *Facts, _ int) { f.FetchErr = errDown }, want: ByFetch, says: "down", queries: 6},
		{name: "handler stalled", change: func(f *Facts, _ int) { f.Stalled = TimedError{errStalled, second(-30)} }, want: ByStall, says: "no progress", queries: 6},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, timeout := range []time.Duration{30 * time.Second, 0} {
				var rule Tracker
				queries := 0
				for s := 0; s <= 60; s += 5 {
					f := Facts{Active: true, Stage: Started, Next: 10, End: 10}
					if test.change != nil {
						test.change(&f, s)
					}
					v := rule.Judge(second(s), f, Limits{StallTimeout: timeout, FetchWait: 500 * time.Millisecond})
					want := test.want
					if s < test.known {
						want = ""
					}
					unready := want != "" && s >= test.unready && (timeout > 0 || test.unready == 0)
					wrongText := v.Err != nil && !strings.Contains(v.Err.Error(), test.says)
					if v.Blocker != want || v.Unready != unready || (v.Err != nil) != (want != "") || wrongText {
						t.Fatalf("StallTimeout %s, second %d: got %q, unready %t, error %v; want %q, unready %t, error with %q", timeout, s, v.Blocker, v.Unready, v.Err, want, unready, test.says)
					}
					if rule.NeedsEnd(second(s)) {
						queries++
						rule.listed = Listing{At: second(s), Answered: !test.leaderDown, OpenAt: -1}
						if test.openAt > 0 {
							rule.listed.OpenAt = test.openAt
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
	var rule Tracker
	f, limits := Facts{Active: true, Stage: Started, Next: 10, End: 20}, Limits{FetchWait: 30 * time.Second}
	rule.Judge(second(0), f, limits)
	rule.listed = Listing{At: second(10), Answered: true, OpenAt: -1}
	if v := rule.Judge(second(60), f, limits); v.Blocker != "" {
		t.Errorf("after two waits: got %q, want no blocker", v.Blocker)
	}
	if v := rule.Judge(second(70), f, limits); v.Blocker != ByFetch {
		t.Errorf("10 s later: got %q, want %q", v.Blocker, ByFetch)
	}
}

func TestBlockersAreAnnouncedOnce(t *testing.T) {
	var rule Tracker
	for _, step := range []struct {
		at   int
		v    Diagnosis
		want events.Kind
	}{
		{5, Diagnosis{Blocker: ByFailure, Since: second(0)}, ""},
		{10, Diagnosis{}, ""},
		{80, Diagnosis{Blocker: ByFailure, Since: second(20)}, events.Blocked},
		{85, Diagnosis{Blocker: ByFailure, Since: second(20)}, ""},
		{90, Diagnosis{Blocker: ByCommit, Since: second(85), Unready: true}, events.Blocked},
		{95, Diagnosis{}, events.Recovered},
		{100, Diagnosis{}, ""},
		{105, Diagnosis{Blocker: ByStall, Since: second(0), Unready: true, Reported: true}, ""},
		{110, Diagnosis{}, ""},
	} {
		if got := rule.Announce(second(step.at), step.v); got != step.want {
			t.Errorf("second %d: got event %q, want %q", step.at, got, step.want)
		}
	}
}

func TestASilentHandlerIsReportedWithoutStallTimeout(t *testing.T) {
	for name, test := range map[string]struct {
		later   Call
		timeout time.Duration
		want    Blocker
	}{
		"silent":              {Call{second(0), 0}, 0, ByStall},
		"reported progress":   {Call{second(0), 1}, 0, ""},
		"another call":        {Call{second(30), 0}, 0, ""},
		"within StallTimeout": {Call{second(0), 0}, time.Hour, ""},
	} {
		var rule Tracker
		f, limits := Facts{Active: true, Stage: Started, Queued: true, Call: Call{second(0), 0}}, Limits{StallTimeout: test.timeout}
		rule.Judge(second(0), f, limits)
		f.Call = test.later
		if v := rule.Judge(second(60), f, limits); v.Blocker != test.want || v.Unready {
			t.Errorf("%s: got %q, unready %t; want %q and ready", name, v.Blocker, v.Unready, test.want)
		}
	}
}
