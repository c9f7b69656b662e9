package commit

import (
	"strings"
	"testing"
	"time"
)

func TestNoteIsUpdatedWithoutProgress(t *testing.T) {
	for name, recreated := range map[string]bool{"same topic": false, "recreated topic": true} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.other.moveTo(3)
			r.commitAt(7)
			if recreated {
				r.recreate()
			}
			r.cfg.Note = func(Partition) string { return " news" }
			r.part.update(func(o *Offsets) { o.NoteOutdated = true })
			r.start()
			time.Sleep(2 * noteInterval)
			for p, want := range map[*fakePartition]bool{r.part: !recreated, r.other: false} {
				if got := strings.HasSuffix(r.stored(p).Metadata, " news"); got != want {
					t.Errorf("%v has the new note: got %t, want %t", p.ID(), got, want)
				}
			}
		})
	}
}
