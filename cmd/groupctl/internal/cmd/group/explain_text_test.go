package group

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

// The golden file covers every part of a diagnosis.
func TestDiagnosisText(t *testing.T) {
	begin := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	var seen []explain.Observation
	record := func(after time.Duration, generation int32, ids ...string) {
		g := &watch.GroupRecord{Group: "orders", Written: begin.Add(after), Generation: generation}
		for _, id := range ids {
			client, _, _ := strings.Cut(id, "-")
			g.Members = append(g.Members, watch.Member{MemberRef: watch.MemberRef{ID: id, ClientID: client, Host: "/10.0.0.1"}, Topics: []string{"orders"}, RebalanceTimeout: watch.Millis(time.Minute)})
		}
		seen = append(seen, explain.Observation{At: g.Written, Source: explain.SourceLog, Record: g})
	}
	record(0, 1, "a-1", "b-1")
	for i := range int32(3) {
		after := time.Duration(i) * time.Minute
		record(after+10*time.Second, 2+2*i, "a-1", "b-1", "x-"+string('1'+i))
		record(after+40*time.Second, 3+2*i, "a-1", "b-1")
	}
	record(4*time.Minute, 8, "a-1", "b-1", "c-1")
	for i := range int32(8) {
		record(5*time.Minute+time.Duration(i)*time.Minute, 10+i, "a-1", "b-1", "c-1")
	}
	for _, o := range seen[1:] {
		o.Record.Reason = "unknown"
	}
	seen[7].Record.Reason = "joined c-1\x1b[2J"
	look := &watch.Group{Group: "orders", Type: "classic", State: "Stable"}
	seen = append(seen, explain.Observation{At: begin.Add(14 * time.Minute), Source: explain.SourcePoll, Look: look})
	var out bytes.Buffer
	if err := output.WriteTable(&out, false, func(t *output.Table) { diagnosisText(t, explain.Diagnose("orders", seen, explain.Limits{})) }); err != nil {
		t.Fatal(err)
	}
	goldentest.Check(t, "testdata/group-explain.txt", out.String())
}

// Member IDs are shortened as in tables. Other names are not, even if they resemble a member ID.
func TestDiagnosisShortensMemberIDs(t *testing.T) {
	const classic, modern, topic = "x-310c3349-77fe-4156-9d32-602b2dead304", "cHds_vRHSoKdAQU_D3mJaQ", "OrdersOfCustomers-2026"
	diagnosis := explain.Diagnosis{Group: "orders", Unknown: []string{`whether "` + classic + `" left`}, Verdicts: []explain.Verdict{{
		Cause: explain.LeavesRepeatedly, Members: []watch.MemberRef{{ID: modern}}, Says: `"` + modern + `" goes away`, Do: `ask "` + classic + `"`,
		Evidence: []explain.Evidence{{Text: `"` + classic + `" reads "` + topic + `"`}},
	}}}
	for _, wide := range []bool{false, true} {
		var out bytes.Buffer
		if err := output.WriteTable(&out, wide, func(t *output.Table) { diagnosisText(t, diagnosis) }); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{classic, modern} {
			if complete := strings.Contains(out.String(), id); complete != wide {
				t.Errorf("%s: got full ID = %v, want %v", id, complete, wide)
			}
			if !strings.Contains(out.String(), output.ShortID(id)) {
				t.Errorf("want %s, got:\n%s", output.ShortID(id), &out)
			}
		}
		if !strings.Contains(out.String(), topic) {
			t.Errorf("want the full topic name, got:\n%s", out.String())
		}
	}
}

func TestDiagnosisShortensStreamsClientIDs(t *testing.T) {
	const client = "app-7285a6c3-b5c0-4f28-b590-f2588575f5f6-StreamThread-1-consumer"
	short := shortNames(explain.Diagnosis{Verdicts: []explain.Verdict{{Members: []watch.MemberRef{{ClientID: client}}}}})
	if got, want := short(`"`+client+`" left`), `"app-7285a6c3...StreamThread-1-consumer" left`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDiagnosisTextPrintsSharedAdviceOnce(t *testing.T) {
	d := explain.Diagnosis{Verdicts: []explain.Verdict{{Do: "Fix it."}, {Do: "Read the logs."}, {Do: "Read the logs."}, {Do: "Read the logs."}}}
	var out bytes.Buffer
	if err := output.WriteTable(&out, false, func(t *output.Table) { diagnosisText(t, d) }); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"Fix it.": 1, "Read the logs.": 1, "See the advice of verdict 2.": 2} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("got %q %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}

func TestAdviceOnceKeepsWhatDiffers(t *testing.T) {
	const shared = "Check that member's logs from just before it leaves. It may exceed max.poll.interval.ms."
	earlier := []explain.Verdict{{Do: "Roll it back."}, {Do: shared + " Use static membership."}}
	for advice, want := range map[string]string{
		shared + " Observe it.":     "See also the advice of verdict 2. Observe it.",
		"Observe it. " + shared:     "Observe it. See also the advice of verdict 2.",
		"Observe it. Roll it back.": "Observe it. Roll it back.",
	} {
		if got := adviceOnce(advice, earlier); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
