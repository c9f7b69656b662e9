package metrics

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

func TestNewClusterEndsTheOldGroupsAndOutages(t *testing.T) {
	e := New(nil, Options{})
	e.applyEvent(watch.Event{Snapshot: &watch.Snapshot{Groups: []watch.Group{{Group: "billing"}}}})
	e.applyEvent(watch.Event{Sight: &watch.SightChange{Part: "partitions", Lost: true, Code: "TIMEOUT"}})
	for _, want := range []bool{true, false} {
		text := string(e.Text())
		if strings.Contains(text, "billing") != want || strings.Contains(text, "TIMEOUT") != want {
			t.Errorf("want the group and the outage: %t, got:\n%s", want, text)
		}
		e.applyEvent(watch.Event{Snapshot: &watch.Snapshot{NewClusterID: "new"}})
	}
}
