package demo

import (
	"context"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
)

func TestChangedRows(t *testing.T) {
	v := view{columns: []string{"MEMBER", "LEADS", "ASSIGNED"}}
	// The lag of bob is outside the view, and the second output omits the column LEADS.
	before := "GROUP    STATE\nbilling  Stable\n\nMEMBER  LEADS  LAG  ASSIGNED\nann     yes    0    orders[0]\nbob     -      0    orders[1]\n"
	after := "MEMBER  LAG  ASSIGNED\nbob     7    orders[1]\ncid     0    orders[0]\n\nTOPIC   LAG\norders  7\n"
	var out strings.Builder
	(&text{out: &out}).diff(v.columns, changes(v.rows(before), v.rows(after)))
	want := "" +
		"    MEMBER  LEADS  ASSIGNED\n" +
		"  - ann     yes    orders[0]\n" +
		"  + cid     -      orders[0]\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestColour(t *testing.T) {
	var out strings.Builder
	(&text{out: &out, colour: true}).wrap(bold, "  ", "one two")
	if want := "\x1b[1m  one two\x1b[0m\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestOverviewWaitsForAStableGroup(t *testing.T) {
	engine, err := playground.Start(5)
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	outputs := []struct{ stdout, stderr string }{
		{stdout: "PreparingRebalance\n"},
		{stdout: "CompletingRebalance\n"},
		{stdout: "Stable\n", stderr: "warning: the LAG omits 4 assigned partitions with records but no committed offset\n"},
		{stdout: "Stable\n"},
	}
	groupctl := func(_ context.Context, _ []string, _ playground.Dialer, args ...string) (stdout, stderr string) {
		if args[1] != "describe" {
			return "", "not authorized\n"
		}
		next := outputs[0]
		outputs = outputs[1:]
		return next.stdout, next.stderr
	}
	var out strings.Builder
	d := &demo{text{out: &out}, engine, groupctl}
	state := playground.State{Groups: []playground.Group{{Name: "billing"}}, Partitions: []playground.Partition{{Topic: "orders"}}}

	if err := d.overview(t.Context(), playground.Update{State: state}); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"Rebalance": 0, "warning": 0, "Stable": 1, "not authorized": 3} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("got %q %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}
