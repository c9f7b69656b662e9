package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/pace"
)

// consumption returns the offsets of orders-0, which receives 10 records per second until 600s. The
// group commits position(second) at the given interval, up to the second until.
func consumption(every, until int64, position func(second int64) int64) (*OffsetHistory, *Backlog) {
	history := &OffsetHistory{Topic: "orders", Ends: []TimedOffset{{at(595), 5950}, {at(600), 6000}}}
	backlog := &Backlog{Topic: "orders", Owner: new(member("a-1").MemberRef), Committed: &history.Committed}
	for s := int64(0); s <= until; s += every {
		history.Committed = position(s)
		history.Commits = append(history.Commits, TimedOffset{at(float64(s)), position(s)})
		if s < 595 {
			history.EarlierEnds = append(history.EarlierEnds, TimedOffset{at(float64(s)), 10 * s})
		}
		backlog.Waited = time.Duration(600-s) * time.Second
	}
	backlog.Lag = 6000 - history.Committed
	backlog.Age = new(time.Duration(backlog.Lag) * time.Second / 10)
	backlog.Stalled = backlog.Waited >= time.Minute
	return history, backlog
}

func groupWith(history *OffsetHistory, backlog *Backlog) []Observation {
	a := member("a-1", 0)
	return []Observation{
		polled(595, "Stable", a), polled(600, "Stable", a),
		{At: at(600), Source: SourcePoll, Offsets: history}, {At: at(600), Source: SourcePoll, Backlog: backlog},
	}
}

func fullSpeed(second int64) int64 { return 10 * second }

// takingTurns has a member that began with orders-0 two minutes ago, and has not reached orders-1.
func takingTurns() []Observation {
	history, backlog := consumption(5, 599, func(int64) int64 { return 0 })
	history.Partition, backlog.Partition = 1, 1
	backlog.Waited, backlog.Stalled = 10*time.Minute, true
	return append(groupWith(consumption(5, 599, func(s int64) int64 { return 30 * max(s-480, 0) })), groupWith(history, backlog)...)
}

func stateCases() []progressCase {
	half := groupWith(consumption(5, 599, func(s int64) int64 { return 5 * s }))
	rewound := func(s int64) int64 {
		if s < 500 {
			return 10 * s
		}
		return 20 * (s - 500)
	}
	history, backlog := consumption(5, 400, fullSpeed)
	backlog.Unsubscribed, backlog.Owner = true, nil
	abandoned := groupWith(history, backlog)

	history, backlog = consumption(5, 480, fullSpeed)
	history.Commits, history.EarlierEnds = nil, nil
	backlog.Unconfirmed = true
	hidden := groupWith(history, backlog)
	otherCommit := Observation{At: at(598), Source: SourcePoll, Commit: &Commit{"orders", 1, 7}}

	history, backlog = consumption(5, 0, fullSpeed)
	backlog.Stalled = false
	started := append(groupWith(history, backlog), logged(590, 1, member("a-1", 0)))

	history, backlog = consumption(5, 0, fullSpeed)
	backlog.Unsubscribed, backlog.Owner = true, nil
	leftover := groupWith(history, backlog)
	cutShort := Observation{At: at(600), Source: SourcePoll, Check: &Check{Kind: CheckHistory, Result: CheckInconclusive, Text: "part of the history"}}
	unread := Observation{At: at(600), Source: SourcePoll, Offsets: &OffsetHistory{Topic: "orders", Partition: 1, LagUnknown: true}}
	quiet := Observation{At: at(600), Source: SourcePoll, Offsets: &OffsetHistory{Topic: "orders", Partition: 1, LagUnknown: true, Quiet: true}}
	emptied := []Observation{logged(0, 1, member("a-1", 0)), logged(10, 2), polled(600, "Empty"), unread}

	lastRecords := append(commits(0, 60, 5, 0, 1), waiting(func(b *Backlog) { b.Lag = 1 }), waiting(func(b *Backlog) { b.Partition, b.Lag = 1, 1 }))
	healthy, unseen, stalled := []Cause{Fine}, []Cause{Unexplained}, []Cause{Stalled}
	return []progressCase{
		{"current", groupWith(consumption(5, 599, fullSpeed)), healthy, Certain, "keeps up"},
		{"rare commits", groupWith(consumption(160, 599, fullSpeed)), healthy, Likely, "keeps up"},
		{"a commit is late", groupWith(consumption(5, 560, fullSpeed)), unseen, Possible, "no recent commit was seen (--for 1m)"},
		{"half speed", half, []Cause{FallingBehind}, Likely, "arriving 10/s, handled 5/s, lag 3025, age 5m3s"},
		{"a steady delay", groupWith(consumption(5, 599, func(s int64) int64 { return 10 * max(s-90, 0) })), healthy, Possible, "steadily delayed"},
		{"a rewind", groupWith(consumption(5, 599, rewound)), healthy, Likely, "moved back from offset 4950 to 0"},
		{"stopped", groupWith(consumption(5, 500, fullSpeed)), stalled, Likely, "waited for 1m40s"},
		{"abandoned", abandoned, []Cause{AbandonedTopic}, Likely, `No member subscribes to "orders"`},
		{"no commit is visible", hidden, unseen, Possible, "--for 6m"},
		{"only other commits are visible", append(slices.Clone(hidden), otherCommit), stalled, Possible, "up to 2m"},
		{"turns", takingTurns(), healthy, Possible, "catching up: orders-1 waits"},
		{"the first owner has just started", started, unseen, Possible, "has just started"},
		{"one lag is unknown", append(groupWith(consumption(5, 599, fullSpeed)), unread), unseen, Possible, "the lag of orders-1 is unknown; from the other partitions: arriving 10/s"},
		{"one lag is unknown, but its commits advance", slices.Concat(groupWith(consumption(5, 599, fullSpeed)), commits(580, 595, 5, 1), []Observation{unread}), healthy, Possible, "could not be fully checked"},
		{"one lag is unknown, and another stands", append(groupWith(consumption(5, 560, fullSpeed)), unread), unseen, Possible, "a backlog of at least"},
		{"one lag is unknown in a stalled group", append(groupWith(consumption(5, 500, fullSpeed)), unread), stalled, Likely, "lag at least"},
		{"one partition is quiet", append(groupWith(consumption(5, 599, fullSpeed)), quiet), unseen, Possible, "the partitions with a committed offset keep up"},
		{"all partitions are quiet", []Observation{polled(0, "Stable", member("a-1", 1)), polled(600, "Stable", member("a-1", 1)), quiet}, unseen, Possible, adviceCheckStartOffset},
		{"turns can be limited", takingTurns(), healthy, Possible, "--stall-after"},
		{"a topic was dropped long ago", leftover, healthy, Certain, doNothing},
		{"a short history hides when", append(slices.Clone(leftover), cutShort), healthy, Possible, "stopped consuming orders-0"},
		{"no members in a short history", []Observation{polled(600, "Empty"), cutShort}, []Cause{Empty}, Possible, "assign partitions themselves"},
		{"the members left, and the lag is unknown", emptied, []Cause{Empty}, Certain, "Check whether its members were stopped on purpose"},
		{"a lag of 1", lastRecords, stalled, Possible, adviceCheckLastOffset},
	}
}

func TestStatesDecideTheVerdicts(t *testing.T) {
	for _, test := range stateCases() {
		d := Diagnose("g", test.seen, Limits{})
		text := fmt.Sprint(d.Verdicts[0], d.Unknown)
		if !slices.Equal(causesOf(d), test.causes) || d.Verdicts[0].Sure != test.confidence || !strings.Contains(text, test.text) {
			t.Errorf("%s: got %v and %s, want %v, the first %s and with %q", test.name, causesOf(d), text, test.causes, test.confidence, test.text)
		}
		if strings.Contains(text, "keeps up") && test.text != "keeps up" {
			t.Errorf("%s: got %s, want no claim that the group keeps up", test.name, text)
		}
	}
}

// The members of a crash loop are usually absent, and then no verdict reports the growing lag.
func TestStatesDoNotTakeAGrowingLagForCurrent(t *testing.T) {
	behind := &partitionState{seen: Observation{Backlog: &Backlog{Lag: 1000}}, Result: pace.Result{State: pace.Behind}}
	group := groupPace{partitions: []*partitionState{behind}, isSampled: true}
	if got, _ := group.overallState(); got != pace.Unknown {
		t.Errorf("got %s, want %s", got, pace.Unknown)
	}
}

func TestStatesKeepAnExplicitStallLimit(t *testing.T) {
	rare := groupWith(consumption(160, 599, fullSpeed))
	if got := Diagnose("g", rare, Limits{StallAfter: time.Minute}).Verdicts[0]; got.Cause != Stalled {
		t.Errorf("after 2m with a limit of 1m: got %+v, want %s", got, Stalled)
	}
	if got := Diagnose("g", takingTurns(), Limits{StallAfter: time.Minute}).Verdicts[0]; got.Cause != Stalled {
		t.Errorf("during another partition's turn, with a limit of 1m: got %+v, want %s", got, Stalled)
	}
	stopped := groupWith(consumption(5, 300, fullSpeed))
	if got := Diagnose("g", stopped, Limits{StallAfter: time.Hour}).Verdicts[0]; got.Cause != Unexplained {
		t.Errorf("after 5m with a limit of 1h: got %+v, want %s", got, Unexplained)
	}
}

func TestStatesQualifyAHarmlessVerdict(t *testing.T) {
	a, tool := member("a-1", 0), member("groupctl-1")
	tool.Resetting = true
	got := Diagnose("g", []Observation{
		logged(0, 1, a), logged(10, 2, member("a-1"), tool), logged(12, 3, a), polled(600, "Stable", a),
		{At: at(600), Source: SourcePoll, Offsets: &OffsetHistory{Topic: "orders", LagUnknown: true}},
	}, Limits{}).Verdicts[0]
	if got.Cause != LiveReset || got.Sure != Certain || !strings.HasPrefix(got.Do, "Observe the group for longer (--for ") {
		t.Errorf("got %+v, want a certain %s, and first the advice to check again", got, LiveReset)
	}
}

func TestEmptyStaysFirstIfConsumersMayAssignThemselves(t *testing.T) {
	history, _ := consumption(5, 0, fullSpeed)
	got := Diagnose("g", []Observation{
		{At: at(0), Source: SourceLog, Commit: &Commit{"orders", 0, 0}},
		polled(600, "Empty"),
		{At: at(600), Source: SourcePoll, Offsets: history},
		{At: at(600), Source: SourcePoll, Check: &Check{Kind: CheckOffsets, Result: CheckFailed, Text: "records were deleted"}},
	}, Limits{}).Verdicts[0]
	if got.Cause != Empty || got.Sure != Possible {
		t.Errorf("got %s (%s), want %s (%s)", got.Cause, got.Sure, Empty, Possible)
	}
}

// A quiet topic has too few commits to show that it was consumed.
func TestStatesDoubtATopicThatLostItsSubscriber(t *testing.T) {
	gone, other := member("a-1", 0), member("b-1")
	other.Topics = []string{"payments"}
	history, backlog := consumption(5, 0, fullSpeed)
	backlog.Unsubscribed, backlog.Owner = true, nil
	got := Diagnose("g", []Observation{
		logged(0, 1, gone, other), logged(400, 2, other), polled(600, "Stable", other),
		{At: at(600), Source: SourcePoll, Offsets: history}, {At: at(600), Source: SourcePoll, Backlog: backlog},
	}, Limits{})
	if want := "stopped consuming orders"; !strings.Contains(fmt.Sprint(got.Unknown), want) {
		t.Errorf("got the doubts %q, want one with %q", got.Unknown, want)
	}
}
