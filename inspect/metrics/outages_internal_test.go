package metrics

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

func TestZooKeeperOutageIsNoCurrentPollFailure(t *testing.T) {
	for part, want := range map[string]bool{"configs": false, "offsets": true} {
		e := New(nil, Options{})
		e.applyEvent(watch.Event{}) // of a kind without metrics
		e.applyEvent(watch.Event{Sight: &watch.SightChange{Part: part, Lost: true, Code: "TIMEOUT"}})
		if got := strings.Contains(string(e.Text()), "groupkit_look_problems{"); got != want {
			t.Errorf("%s: got a series: %t, want %t", part, got, want)
		}
	}
}
