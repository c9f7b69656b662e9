package request

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDenialsDoubleTheirDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Denials
		for i, want := range []time.Duration{1, 2, 4, 8, 16, 16} {
			if d.IsWaiting() || d.Count() != i {
				t.Fatalf("got %+v, want %d denials and no wait", d, i)
			}
			if got := d.Add(); got != want*time.Minute {
				t.Errorf("denial %d: got a delay of %s, want %s", i+1, got, want*time.Minute)
			}
			time.Sleep(want*time.Minute - time.Second)
			if !d.IsWaiting() {
				t.Errorf("denial %d: the wait has ended early", i+1)
			}
			time.Sleep(time.Second)
		}
	})
}
