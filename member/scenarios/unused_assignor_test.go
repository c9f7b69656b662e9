package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestUnusedAssignorIsReportedAfterTenMinutes(t *testing.T) {
	slowtest.SkipIfShort(t)
	custom, standard := assign.Balanced{}, assign.CooperativeSticky()
	for name, c := range map[string]struct {
		protocols []member.Protocol
		stray     bool // a consumer that offers only the standard assignor is in the group
		reported  bool
	}{
		"used":                 {offering(custom, standard), false, false},
		"replaced by another":  {offering(custom, assign.Rendezvous{}), false, false},
		"stray consumer":       {offering(custom, standard), true, true},
		"listed second":        {offering(standard, custom), false, true},
		"added by RetryDelays": {nil, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.AllowFallback() // the test counts these events
				kafka.CreateTopic("t", 2)
				quiet := []kgo.Opt{kgo.HeartbeatInterval(10 * time.Second), kgo.FetchMaxWait(time.Minute)}
				cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: quiet, RetryDelays: []time.Duration{time.Second}}
				cfg.Protocols = c.protocols
				m := kafka.Start(cfg, ignore)
				closeStray := func() {}
				if c.stray {
					closeStray = clientWith(t, consuming(kafka, quiet...)...).Close
				}
				want := func(reported bool, events int) {
					t.Helper()
					err := m.Health().Err
					if reported != (err != nil) || reported && !strings.Contains(err.Error(), `instead of "balanced"`) {
						t.Errorf("got the Health.Err %v, want one about the assignor: %t", err, reported)
					}
					isOther := func(e member.Event) bool { return e.Kind != member.EventFallback }
					if got := len(slices.DeleteFunc(m.Events(), isOther)); got != events {
						t.Errorf("got %d fallback events, want %d", got, events)
					}
				}
				time.Sleep(9 * time.Minute)
				want(false, 0)
				time.Sleep(7 * time.Minute)
				if !c.reported {
					want(false, 0)
					return
				}
				want(true, 2)
				closeStray()
				time.Sleep(time.Minute)
				want(!c.stray, 2)
			})
		})
	}
}
