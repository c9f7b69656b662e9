package replan

import (
	"testing"
	"time"
)

// A partition receives one record per second, so an offset is also the time of its record.
func TestAHistoryNeverOverestimatesAge(t *testing.T) {
	began := time.Now()
	for _, delay := range []time.Duration{0, time.Minute, time.Hour} {
		var h history
		precision := delay/samplesPerDelay + SampleInterval
		for passed := time.Duration(0); passed < 3*time.Hour; passed += SampleInterval {
			now := began.Add(passed)
			h = h.add(sample{now, int64(passed.Seconds())}, delay)
			start, records := h.window(now.Add(-delay))
			most := max(passed-delay-lagWindow, 0)
			if got := time.Duration(start) * time.Second; got > most || got < most-precision {
				t.Fatalf("delay %s, after %s: got the start %s, want up to %s before %s", delay, passed, got, precision, most)
			}
			if most > 0 && precision < lagWindow && records != 30 || len(h) > 2*samplesPerDelay {
				t.Fatalf("delay %s, after %s: got %d records from %d samples, want 30 from at most %d", delay, passed, records, len(h), 2*samplesPerDelay)
			}
		}
		now := began.Add(3 * time.Hour)
		if start, records := h.add(sample{now, 5}, delay).window(now.Add(-delay)); start != 0 || records != 0 {
			t.Errorf("delay %s: got the start %d and %d records in a recreated topic, want 0 and 0", delay, start, records)
		}
	}
}
