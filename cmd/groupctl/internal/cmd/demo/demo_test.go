package demo

import (
	"strings"
	"testing"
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
