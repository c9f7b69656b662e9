package group

import (
	"io"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func TestPriorityAfterSteppingDown(t *testing.T) {
	for _, test := range []struct {
		priority int32
		wide     bool
		want     string
	}{
		{-2147483647, false, "stepped down"},
		{-2147000001, false, "stepped down"},
		{-2147000000, false, "-2147000000"},
		{-2147483647, true, "-2147483647"},
	} {
		var got string
		err := output.WriteTable(io.Discard, test.wide, func(table *output.Table) {
			_, got, _ = candidacyCells(table, &inspect.Candidacy{Priority: test.priority})
		})
		if err != nil || got != test.want {
			t.Errorf("%+v: got %q and %v", test, got, err)
		}
	}
}
