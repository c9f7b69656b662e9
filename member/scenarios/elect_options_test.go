package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestElectUsesKgoTimeoutsAsDefaults(t *testing.T) {
	opts := []kgo.Opt{kgo.SessionTimeout(30 * time.Second), kgo.RebalanceTimeout(40 * time.Second), kgo.HeartbeatInterval(5 * time.Second)}
	for name, c := range map[string]struct {
		session time.Duration
		want    int32
	}{"options": {0, 30_000}, "the field wins": {20 * time.Second, 20_000}} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.Fake().ControlKey(kmsg.JoinGroup.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
					if join := req.(*kmsg.JoinGroupRequest); join.SessionTimeoutMillis != c.want || join.RebalanceTimeoutMillis != 40_000 {
						t.Errorf("got the timeouts %d and %d ms, want %d and 40000", join.SessionTimeoutMillis, join.RebalanceTimeoutMillis, c.want)
					}
					return nil, nil, false
				})
				e, err := member.Elect("e", member.ElectionConfig{Client: append(kafka.Client(), opts...), SessionTimeout: c.session})
				if err != nil {
					t.Fatal(err)
				}
				defer e.Close(context.Background())
				eventually(t, "the process leads", e.Leading)
				var counter heartbeatCounter
				counter.watch(kafka)
				time.Sleep(22 * time.Second)
				if got := counter.sent.Load(); got != 4 {
					t.Errorf("got %d heartbeats in 22 s, want 4", got)
				}
			})
		})
	}
}
