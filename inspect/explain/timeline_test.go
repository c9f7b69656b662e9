package explain

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

// TestTimelines compares the timelines of the transcripts in
// testdata/timelines.txt with the output below each. See [TestDays] for the
// format.
func TestTimelines(t *testing.T) {
	const file = "testdata/timelines.txt"
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for day := range strings.SplitSeq(strings.TrimSpace(string(want)), "\n\n") {
		input, _, _ := strings.Cut(day, "----")
		group, seen := playDay(t, input)
		d := Replay(group, seen, Limits{}, Period{})
		got = append(got, input+"----\n"+formatTimeline(d.Timeline))
	}
	goldentest.Check(t, file, strings.Join(got, "\n"))
}

func playDay(t *testing.T, text string) (group string, seen []Observation) {
	var d *day
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || words[0] == "#":
		case words[0] == "group":
			d = newDay(t, words)
		default:
			d.perform(words)
		}
	}
	return d.group, d.seen
}

func formatTimeline(line *Timeline) string {
	var b strings.Builder
	span := func(s Span) string {
		text := s.From.Format(time.TimeOnly)
		if s.To.After(s.From) {
			text += "-" + s.To.Format(time.TimeOnly)
		}
		return text
	}
	for _, c := range line.Clients {
		fmt.Fprintf(&b, "%s, verdicts %v\n", c.ClientID, c.Verdicts)
		for _, e := range c.Events {
			fmt.Fprintln(&b, " ", span(e.Span), e.Kind, e.Error)
		}
		for _, had := range c.Had {
			has := "not known"
			if had.Partitions != nil {
				has = fmt.Sprint(countPartitions(had.Partitions))
			}
			fmt.Fprintln(&b, " ", span(had.Span), "partitions:", has)
		}
	}
	for _, u := range line.Unowned {
		fmt.Fprintf(&b, "no owner: %s %d of %d\n", span(u.Span), u.Partitions, u.Of)
	}
	for _, u := range line.Unseen {
		fmt.Fprintln(&b, "not seen:", span(u))
	}
	return strings.ReplaceAll(b.String(), " \n", "\n")
}

// TestTimelineOf covers the cases that transcripts cannot express.
func TestTimelineOf(t *testing.T) {
	a, b := member("a-1", 0, 1), member("b-1", 2, 3)
	back := static(member("a-2", 0, 1))
	hour := Period{Span: Span{at(-3600), at(60)}, Seen: []Span{{at(0), at(60)}}}
	for name, test := range map[string]struct {
		seen   []Observation
		period Period
		want   string
	}{
		"a static member restarts in place": {
			[]Observation{logged(0, 1, static(a), b), logged(20, 1, back, b), polled(60, "Stable", back, b)}, Period{},
			`a, verdicts []
  03:04:05 joined
  03:04:25 restarted
  03:04:05-03:04:25 partitions: 2
  03:04:25-03:05:05 partitions: 2
b, verdicts []
  03:04:05 joined
  03:04:05-03:05:05 partitions: 2
`,
		},
		"a client is rejected repeatedly": {
			[]Observation{
				polled(0, "Stable", a), polled(60, "Stable", a),
				loggedEvent(5, MemberEvent{ClientID: "new", Kind: "lost", Error: "INCONSISTENT_GROUP_PROTOCOL"}), loggedEvent(9, MemberEvent{ClientID: "new", Kind: "lost", Error: "INCONSISTENT_GROUP_PROTOCOL"}),
			}, Period{},
			`a, verdicts []
  03:04:05-03:05:05 partitions: 2
new, verdicts [0]
  03:04:10-03:04:14 refused INCONSISTENT_GROUP_PROTOCOL
`,
		},
		"generations were compacted away": {
			[]Observation{logged(0, 7, a, b), logged(20, 12, a, b), polled(60, "Stable", a, b)}, hour,
			`a, verdicts []
  03:04:05-03:05:05 partitions: 2
b, verdicts []
  03:04:05-03:05:05 partitions: 2
not seen: 02:04:05-03:04:25
`,
		},
		"a member that is never admitted": {
			[]Observation{polled(0, "Stable", a), polled(10, "PreparingRebalance", a, member("x-1")), polled(15, "PreparingRebalance", a, member("x-1")), polled(16, "Stable", a)}, Period{},
			`a, verdicts []
  03:04:05-03:04:21 partitions: 2
x, verdicts []
  03:04:15 joined
  03:04:21 went
  03:04:15-03:04:21 partitions: 0
`,
		},
		"no observations": {nil, Period{Span: hour.Span, Seen: []Span{}}, "not seen: 02:04:05-03:05:05\n"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := formatTimeline(Replay("g", test.seen, Limits{}, test.period).Timeline); got != test.want {
				t.Errorf("got\n%s\nwant\n%s", got, test.want)
			}
		})
	}
}
