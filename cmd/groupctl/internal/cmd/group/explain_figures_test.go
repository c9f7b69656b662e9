package group

import (
	"bytes"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect/explain"
)

func TestDiagnosisTextLeadsWithTheFigures(t *testing.T) {
	d := explain.Diagnosis{
		Group: "orders", Progress: &explain.Progress{Arriving: new(200.4), Lag: 900},
		Verdicts: []explain.Verdict{{Cause: explain.Fine}},
	}
	var out bytes.Buffer
	if err := output.WriteTable(&out, false, func(t *output.Table) { diagnosisText(t, d) }); err != nil {
		t.Fatal(err)
	}
	const want = "arriving 200/s, handled unknown, lag 900, age unknown"
	if got := strings.Split(out.String(), "\n")[1]; got != want {
		t.Errorf("got the second line %q, want %q", got, want)
	}
}
