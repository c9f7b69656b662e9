package lease

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
)

// The keeper's last heartbeat ended 100 ms ago, and kgo has just sent one.
func TestPace(t *testing.T) {
	const (
		s     = time.Second
		ms    = time.Millisecond
		quiet = burstLength
	)
	standard := kgox.Settings{Session: 45 * s, Rebalance: 90 * s, Heartbeat: 3 * s, MinPace: 3 * s}
	chosen := kgox.Settings{Session: 45 * s, Rebalance: 90 * s, Heartbeat: 2 * s}
	for name, c := range map[string]struct {
		settings                       kgox.Settings
		purpose                        Purpose
		sinceRebalance                 time.Duration
		followUp, throttled, suspended bool
		want                           time.Duration
	}{
		"quiet":                         {settings: standard, purpose: NoticeRebalances, sinceRebalance: quiet, want: 1600 * ms},
		"burst":                         {settings: standard, purpose: NoticeRebalances, sinceRebalance: quiet - ms, want: 250 * ms},
		"follow-up":                     {settings: standard, purpose: NoticeRebalances, followUp: true, want: firstPoll},
		"follow-up, doubled":            {settings: standard, purpose: NoticeRebalances, sinceRebalance: 300 * ms, followUp: true, want: 100 * ms},
		"throttled":                     {settings: standard, purpose: NoticeRebalances, followUp: true, throttled: true, want: 13500 * ms},
		"throttled, and handlers wait":  {settings: standard, purpose: NoticeRebalances, throttled: true, suspended: true, want: 250 * ms},
		"chosen interval":               {settings: chosen, purpose: NoticeRebalances, want: 1900 * ms},
		"chosen interval, throttled":    {settings: chosen, purpose: NoticeRebalances, throttled: true, want: 13500 * ms},
		"Lead":                          {settings: standard, purpose: NoticeRemoval, sinceRebalance: quiet, want: 500 * ms},
		"Lead, throttled":               {settings: standard, purpose: NoticeRemoval, throttled: true, want: 500 * ms},
		"Lead with a chosen interval":   {settings: chosen, purpose: NoticeRemoval, want: 400 * ms},
		"a term without Lead":           {settings: standard, purpose: RenewOnly, want: 3 * s},
		"a throttled term without Lead": {settings: standard, purpose: RenewOnly, throttled: true, want: 13500 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			now := time.Now()
			pace := Pace{Settings: c.settings, Purpose: c.purpose, Throttled: func() bool { return c.throttled }}
			h := history{idle: now.Add(-100 * ms), rebalanced: now.Add(-c.sinceRebalance), followUp: c.followUp, suspended: c.suspended}
			if got := pace.next(New(c.settings, now), h).Sub(now); got != c.want {
				t.Errorf("%s: got the next heartbeat after %s, want %s", name, got, c.want)
			}
		})
	}
}
