package poll

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/oldest"
)

func TestARetryIsDueAtTheLatestAfterItsDelay(t *testing.T) {
	since := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for written, want := range map[time.Duration]time.Duration{10 * time.Second: 10 * time.Second, time.Hour: time.Minute} {
		s := stuck{since: since, oldest: &oldest.Record{Due: since.Add(written)}}
		if got := s.due("orders-billing-retry-60000").Sub(since); got != want {
			t.Errorf("a due time after %s: got %s, want %s", written, got, want)
		}
	}
}

func TestConfigsRecoverOnlyOnceSomeAreRead(t *testing.T) {
	for want, retention := range []oldest.Retention{{}, {Cacheable: true}} {
		w := watcher{updates: make(chan update, 1)}
		w.reportConfigs(t.Context(), time.Now(), map[string]oldest.Retention{"orders": retention}, nil)
		if got := len(w.updates); got != want {
			t.Errorf("%+v: got %d reports, want %d", retention, got, want)
		}
	}
}
