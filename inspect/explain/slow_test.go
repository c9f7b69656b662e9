package explain

import (
	"strings"
	"testing"
)

// The members' session timeout is ten seconds.
func TestSlowRejoinNamesACrashWhileASessionCanStillExpire(t *testing.T) {
	a, b := member("a-1", 0), member("b-1", 1)
	for waited, want := range map[float64]bool{8: true, 20: false} {
		seen := []Observation{polled(0, "Stable", a, b), polled(1, "PreparingRebalance", a, b), polled(1+waited, "PreparingRebalance", a, b)}
		v := Diagnose("g", seen, Limits{}).Verdicts[0]
		if got := strings.HasPrefix(v.Do, adviceCheckCrash); v.Cause != SlowToRejoin || got != want {
			t.Errorf("after %v s: got %+v, want SlowToRejoin, with a crash named first: %t", waited, v, want)
		}
	}
}
