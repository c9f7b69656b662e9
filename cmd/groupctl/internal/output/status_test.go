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

func TestStatusTicksWithinTheTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal strings.Builder
		status := &Status{w: &terminal, updated: time.Now(), columns: 5}
		stop := status.Tick(time.Duration.String)
		time.Sleep(1200 * time.Millisecond)
		stop()
		time.Sleep(time.Second)
		if want := "\r500m\r1s  \r    \r"; terminal.String() != want {
			t.Errorf("got %q, want %q", terminal.String(), want)
		}
	})
}
