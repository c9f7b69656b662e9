package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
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

func TestHeartbeatsOfALeaderAreAtMostFourPerSecond(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		cfg := member.Config{Group: "g", Topics: []string{"t"}}
		cfg.Lead = leadUntilCanceled
		kafka.Start(cfg, ignore)
		time.Sleep(20*time.Second + time.Millisecond)
		var counter heartbeatCounter
		counter.watch(kafka)
		time.Sleep(30 * time.Second)
		if got := counter.sent.Load(); got < 3*30 || got > 4*30 {
			t.Errorf("got %d heartbeats in 30 s, want 3 to 4 per second", got)
		}
	})
}

func TestHeartbeatsAreFastOnlyByDefault(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		protocol       member.GroupProtocol
		opts           []kgo.Opt
		interval, pace time.Duration
	}{
		"default":       {member.ClassicProtocol, nil, 500 * ms, 3000 * ms},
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
