package classic

import (
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestTooManyUnstartedPartitionsDoNotDisplaceDataOrWarmUps(t *testing.T) {
	g := &Group{note: memberbytes.JoinNote{Data: []byte("hi"), Warms: true, Unstarted: memberbytes.Partitions{"t": make([]int32, memberbytes.MaxTraits)}}}
	if got := memberbytes.ParseJoinNote(g.addNote(nil, -1, false)); string(got.Data) != "hi" || !got.Warms || got.Unstarted != nil {
		t.Errorf("got the note %+v, want the data and the warm-ups only", got)
	}
}
