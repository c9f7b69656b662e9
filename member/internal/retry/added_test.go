package retry

import (
	"errors"
	"testing"
	"time"
)

func TestUncoveredTopicsAreOnlyThoseAddedAtRunTime(t *testing.T) {
	cause := errors.New("failed")
	cfg := Config{Group: "g", Topics: []string{"t"}, Delays: []time.Duration{time.Second}, ReplayTopic: "replay"}
	for topic, want := range map[string]bool{"added": true, "t": false, "t-g-retry-1000": false, "t-g-retry-5": false, "replay": false} {
		err := cfg.ExplainUncovered(topic, cause)
		if explained := err != cause; explained != want || !errors.Is(err, cause) {
			t.Errorf("got %q for topic %q, want the cause, with an explanation: %t", err, topic, want)
		}
	}
	cfg.Delays = nil
	if err := cfg.ExplainUncovered("added", cause); err != cause {
		t.Errorf("got %q without delays, want %q", err, cause)
	}
}
