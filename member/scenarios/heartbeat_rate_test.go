package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A heartbeatCounter counts the heartbeats of all connections of a member.
type heartbeatCounter struct{ sent atomic.Int32 }

func (c *heartbeatCounter) watch(kafka *membertest.Kafka) {
	kafka.Fake().ControlKey(kmsg.Heartbeat.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		kafka.Fake().KeepControl()
		c.sent.Add(1)
		return nil, nil, false
	})
}

func TestHeartbeatsPerMinute(t *testing.T) {
	slowtest.SkipIfShort(t)
	type between struct{ least, most int32 } // of two simultaneous heartbeats, one may replace the other
	chosen := []kgo.Opt{kgo.HeartbeatInterval(3 * time.Second)}
	for name, c := range map[string]struct {
		lead         bool
		opts         []kgo.Opt
		burst, quiet between
	}{
		"default":                 {false, nil, between{240, 260}, between{40, 40}},
		"with Lead":               {true, nil, between{240, 260}, between{120, 140}},
		"chosen interval":         {false, chosen, between{40, 60}, between{40, 60}}, // of kgo, the handlers' lease and the term
		"chosen interval, a term": {true, chosen, between{140, 160}, between{140, 160}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: c.opts}
				if c.lead {
					cfg.Lead = leadUntilCanceled
				}
				kafka.Start(cfg, ignore)
				var counter heartbeatCounter
				counter.watch(kafka)
				for _, want := range []between{c.burst, c.quiet} {
					time.Sleep(45*time.Second + time.Millisecond)
					counter.sent.Store(0)
					time.Sleep(time.Minute)
					if got := counter.sent.Load(); got < want.least || got > want.most {
						t.Errorf("got %d heartbeats in a minute, want %d to %d", got, want.least, want.most)
					}
				}
			})
		})
	}
}

func TestHeartbeatIntervalOfKgo(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		protocol       member.GroupProtocol
		opts           []kgo.Opt
		interval, pace time.Duration
	}{
		"default":       {member.ClassicProtocol, nil, 3000 * ms, 3000 * ms},
		"short session": {member.ClassicProtocol, []kgo.Opt{kgo.SessionTimeout(2 * time.Second)}, 200 * ms, 3000 * ms},
		"chosen":        {member.ClassicProtocol, []kgo.Opt{kgo.HeartbeatInterval(500 * ms)}, 500 * ms, 500 * ms},
		"KIP-848":       {member.ConsumerProtocol, nil, 3000 * ms, 3000 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, GroupProtocol: c.protocol, Client: c.opts}, ignore)
				if s := kgox.SettingsOf(m.Client()); s.Heartbeat != c.interval || s.Pace() != c.pace {
					t.Errorf("got the interval %s and the pace %s, want %s and %s", s.Heartbeat, s.Pace(), c.interval, c.pace)
				}
			})
		})
	}
}
