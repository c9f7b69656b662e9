package start

import (
	"errors"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/kgox"
)

func TestAGapDescribesTheMissingOffsets(t *testing.T) {
	for offset, want := range map[int64]struct {
		from    int64
		records int
		text    string
	}{
		4:  {4, 6, "6 records starting at offset 4 were deleted"},
		35: {30, 5, "the log ends at offset 30, 5 before the group's offset"},
	} {
		e := GapTo(kgox.Log{Start: 10, End: 30}, offset).Event(kgox.TP("t", 0), false)
		if e.Offset != want.from || e.Records != want.records || !errors.Is(e.Err, ErrOutOfRange) || !strings.Contains(e.Err.Error(), want.text) {
			t.Errorf("offset %d: got %d records from %d, %v; want ErrOutOfRange and %+v", offset, e.Records, e.Offset, e.Err, want)
		}
	}
}
