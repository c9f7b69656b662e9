package output

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestStatusIsThrottledAndErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal, pipe strings.Builder
		for _, status := range []*Status{{w: &terminal, updated: time.Now()}, NewStatus(&pipe)} {
			status.Show("early")
			time.Sleep(statusInterval)
			status.Show("one")
			status.Show("two")
			status.Clear()
		}
		if want := "\rone\r   \r"; terminal.String() != want {
			t.Errorf("got %q on a terminal, want %q", terminal.String(), want)
		}
		if pipe.Len() > 0 {
			t.Errorf("got %q in a pipe, want nothing", pipe.String())
		}
	})
}
