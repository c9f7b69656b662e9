package commit

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// appending returns a Config.WithLoad that appends text.
func appending(text memberbytes.OffsetMetadata) func(Partition, memberbytes.OffsetMetadata) memberbytes.OffsetMetadata {
	return func(_ Partition, metadata memberbytes.OffsetMetadata) memberbytes.OffsetMetadata {
		return metadata + text
	}
}

func TestLoadIsUpdatedWithoutProgress(t *testing.T) {
	for name, recreated := range map[string]bool{"same topic": false, "recreated topic": true} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.other.moveTo(3)
			r.commitAt(7)
			if recreated {
				r.recreate()
			}
			r.cfg.WithLoad = appending(" news")
			r.part.update(func(o *Offsets) { o.LoadOutdated = true })
			r.start()
			time.Sleep(2 * loadInterval)
			for p, want := range map[*fakePartition]bool{r.part: !recreated, r.other: false} {
				if got := strings.HasSuffix(r.stored(p).Metadata, " news"); got != want {
					t.Errorf("%v has the new load: got %t, want %t", p.ID(), got, want)
				}
			}
		})
	}
}
