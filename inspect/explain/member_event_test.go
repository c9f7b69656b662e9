package explain

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

func TestReadMemberEvents(t *testing.T) {
	lines := `{"time":"2026-01-02T03:04:05Z","member":"m-1","kind":"lost","error":"UNKNOWN_MEMBER_ID"}
{"time":"2026-01-02T03:04:06Z","level":"INFO","msg":"group member joining","group":"g","member":"m-2"}
{"time":"2026-01-02T03:04:06Z","level":"INFO","msg":"an order was handled"}
{"time":"2026-01-02T03:04:06Z","msg":"joining","group":"another"}
not JSON
{"msg":"no time"}
{"time":"2026-01-02T03:04:07Z","member":"m-3","event":"left","err":"closed"}
{"time":"2026-01-02T03:04:07Z","event":"http_request"}
{"time":"2026-01-02T03:04:04Z","member":"m-3","kind":"joining"}
{"time":"2026-01-02T03:04:07Z","msg":"of another service","error":{"code":5},"topics":"all"}
{"time":"2026-01-02T03:04:07Z","msg":"group member isolated","kafka":{"group":"other"}}
`
	parsed, err := ReadMemberEvents(strings.NewReader(lines), "g", start)
	all := parsed.Said
	if err != nil || parsed.Lines != 11 || parsed.Skipped != 2 || parsed.Early != 1 || len(all) != 3 {
		t.Fatalf("got %v, %+v, want 11 lines: 2 skipped, 1 early and 3 events", err, parsed)
	}
	if !reflect.DeepEqual(*all[0].Said, MemberEvent{Member: "m-1", Kind: "lost", Error: "UNKNOWN_MEMBER_ID"}) || all[1].Said.Kind != "joining" || all[2].Said.Kind != "left" || all[2].Said.Error != "closed" {
		t.Errorf("got events %+v, %+v, %+v, want lost, joining, and left with an error", all[0].Said, all[1].Said, all[2].Said)
	}
	long := strings.Repeat("x", 2<<20) + "\n" + lines
	if parsed, err := ReadMemberEvents(strings.NewReader(long), "g", start); err != nil || parsed.Skipped != 3 || len(parsed.Said) != 3 {
		t.Errorf("after a 2 MiB line: got %v, %+v, want 3 skipped lines and 3 events", err, parsed)
	}
}

func TestReadMemberEventsKeepsWhatItReadBeforeAnError(t *testing.T) {
	failed := errors.New("the disk is gone")
	lines := io.MultiReader(strings.NewReader(line(1, `"kind":"lost","member":"a-1"`)+line(2, `"kind":"left","member":"a-1"`)), iotest.ErrReader(failed))
	if parsed, err := ReadMemberEvents(lines, "g", start); !errors.Is(err, failed) || parsed.Skipped != 0 || len(parsed.Said) != 2 {
		t.Errorf("got %v, %+v, want the read error and 2 events", err, parsed)
	}
}

// line returns a JSON log line with a time and the given fields.
func line(seconds float64, fields string) string {
	return fmt.Sprintf(`{"time":%q,`, at(seconds).Format(time.RFC3339Nano)) + fields + "}\n"
}

// A service's log has unrelated fields, and may nest member fields in a slog
// group, where they are ignored.
func TestLinesWithoutAMemberAreIgnored(t *testing.T) {
	grouped := func(kind, fields string) string {
		return fmt.Sprintf(`"msg":"group member %s","kafka":{"group":"g",%s}`, kind, fields)
	}
	for _, lines := range []string{
		line(1, grouped("elected", `"member":"a-1","generation":3`)) + line(6, grouped("planned", `"member":"a-1","generation":3`)),
		line(1, grouped("isolated", `"member":"a-1","subject":"b-1"`)),
		line(1, `"event":"http_request"`) + line(2, `"msg":"closed"`) + line(3, `"event":"left","generation":3000000000`),
		line(1, `"msg":"x","error":{"code":1}`) + line(2, `"msg":"x","group":7`) + line(3, `"msg":"x","member":7`),
	} {
		parsed, err := ReadMemberEvents(strings.NewReader(lines), "g", start)
		if err != nil || parsed.Skipped != 0 || len(parsed.Said) != 0 {
			t.Errorf("got %v, %+v, want no events and no skipped lines for %s", err, parsed, lines)
		}
	}
	// A caller may also pass events without a member directly.
	nameless := []Observation{
		polled(0, "Stable", member("a-1", 0)), loggedEvent(1, MemberEvent{Kind: "elected", Generation: 3}), loggedEvent(6, MemberEvent{Kind: "planned", Generation: 3}),
		loggedEvent(7, MemberEvent{Member: "a-1", Kind: "isolated"}), polled(9, "Stable", member("a-1", 0)),
	}
	if d := Diagnose("g", nameless, Limits{}); d.Verdicts[0].Cause != Fine || len(d.Verdicts) != 1 {
		t.Errorf("got verdicts %+v, want only Fine", d.Verdicts)
	}
}

func TestHeardWithout(t *testing.T) {
	of := func(group string) string {
		return line(1, fmt.Sprintf(`"msg":"group member joining","member":"a-1","group":%q`, group))
	}
	var hundreds strings.Builder
	for i := range 205 {
		hundreds.WriteString(of(fmt.Sprintf("g-%03d", i%201)))
	}
	for _, test := range []struct{ lines, want string }{
		{of("g"), ""},
		{of("g") + of("billing"), ""},
		{"", "it is empty"},
		{of("billing") + of("mailer") + of("billing") + line(2, `"msg":"an order was handled"`), `none of its 4 lines is about group "g"; 3 are about "billing" and "mailer"`},
		{line(-5, `"kind":"left","member":"a-1"`) + line(1, `"msg":"x"`), `1 of its 2 lines is about group "g", and none is recent enough; read further back (--since)`},
		{line(1, `"msg":"an order was handled"`), `none of its 1 line is about membership of group "g"; pass its members' logs, as written by slog's JSON handler`},
		{hundreds.String(), `none of its 205 lines is about group "g"; 205 are about "g-000", "g-001", "g-002", "g-003", "g-004" and 96 or more other groups`},
	} {
		parsed, err := ReadMemberEvents(strings.NewReader(test.lines), "g", start)
		if got := parsed.Without("g"); err != nil || got != test.want {
			t.Errorf("got error %v and %q, want %q", err, got, test.want)
		}
	}
}

// Elections get their own advice. A rejected candidate may not have an ID yet.
func TestElectionVerdicts(t *testing.T) {
	const rejected = `"protocol":"groupkit-election-v1","err":"group \"g\" is no election: INCONSISTENT_GROUP_PROTOCOL"`
	parsed, err := ReadMemberEvents(strings.NewReader(line(1, `"msg":"election lost","group":"g","member":"",`+rejected)), "g", start)
	if err != nil || len(parsed.Said) != 1 || parsed.Said[0].Said.Kind != "lost" {
		t.Fatalf("got %v, %+v, want one lost event", err, parsed)
	}
	v := Diagnose("g", append(parsed.Said, polled(2, "Stable", member("a-1", 0))), Limits{}).Verdicts[0]
	if v.Cause != ProtocolMismatch || v.Says != "An unidentified client is rejected: the group with this name is not an election." || !strings.Contains(v.Do, "the first argument of member.Elect") || strings.Contains(v.Do, "assignor") {
		t.Errorf("got verdict %+v, want ProtocolMismatch advising to rename the election", v)
	}

	election := polled(2, "Stable", member("a-1"))
	assignor := "groupkit-election-v1"
	election.Look.Assignor = &assignor
	v = Diagnose("g", []Observation{election, loggedEvent(1, MemberEvent{ClientID: "app", Kind: "lost", Error: "INCONSISTENT_GROUP_PROTOCOL"})}, Limits{}).Verdicts[0]
	if v.Cause != ProtocolMismatch || !strings.Contains(v.Do, "Consumers cannot join an election") {
		t.Errorf("got verdict %+v, want ProtocolMismatch saying that consumers cannot join an election", v)
	}

	// A takeover needs two rebalances with the same candidates.
	again := []Observation{with(assignor, logged(0, 1, member("a-1"), member("b-1"))), with(assignor, logged(20, 2, member("a-1"), member("b-1"))), with(assignor, logged(21, 3, member("a-1"), member("b-1")))}
	if v := Diagnose("g", again, Limits{}).Verdicts[0]; v.Cause != Fine || !strings.Contains(v.Says, "requested by a member") {
		t.Errorf("got verdict %+v, want Fine with requested rebalances", v)
	}
}

// The next generation started before the member received its assignment.
func TestMissingAShortGenerationIsNoDeparture(t *testing.T) {
	d := Diagnose("g", slices.Concat(loggedRebalances(0, 1, 1, 1, "a-1", "b-1"), []Observation{assigned(1, "a-1", 2)}, loggedRebalances(1.2, 3, 1, 1, "a-1", "b-1"), []Observation{polled(60, "Stable", member("a-1"), member("b-1"))}), Limits{})
	if v := d.Verdicts[0]; v.Cause == SessionExpired || v.Cause == LeavesRepeatedly || strings.Contains(v.Says, "went") {
		t.Errorf("got verdicts %+v, want no departure", d.Verdicts)
	}
}

func TestWarningsAreQuotedAsWritten(t *testing.T) {
	const lead = "Lead may be running nowhere, because the group's leader is another client or lacks Lead; use Elect while the group has such members"
	a := member("a-1", 0)
	for message, want := range map[string]struct{ says, evidence string }{
		lead:                        {strings.TrimSuffix(lead, " while the group has such members") + " …", lead},
		"Election of A failed":      {"Election of A failed", "Election of A failed"},
		"Timeout":                   {"Timeout", "Timeout"},
		"group member skipped":      {"skipped", "skipped"},
		strings.Repeat("Käse ", 70): {strings.Repeat("Käse ", 20) + "…", strings.Repeat("Käse ", 60) + "…"},
		strings.Repeat("ä", 400):    {strings.Repeat("ä", 100) + " …", strings.Repeat("ä", 300) + " …"},
	} {
		events, err := ReadMemberEvents(strings.NewReader(line(590, fmt.Sprintf(`"level":"WARN","group":"g","msg":%q`, message))), "g", start)
		if err != nil {
			t.Fatal(err)
		}
		got := Diagnose("g", append(events.Said, logged(-900, 1, a), polled(600, "Stable", a)), Limits{}).Verdicts[0]
		if !strings.Contains(got.Says, `"`+want.says+`"`) || !strings.HasSuffix(got.Evidence[0].Text, `"`+want.evidence+`"`) {
			t.Errorf("got %+v, want the quotations %q", got, want)
		}
	}
}
