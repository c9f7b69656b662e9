package scenarios

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// The follower has its topic's metadata before the denials begin, so it can subscribe.
func TestDeniedTopicOfAFollowerIsReportedByTheLeader(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, ending := range []string{"granted", "unsubscribed"} {
		t.Run(ending, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("orders", 1)
				kafka.CreateTopic("refunds", 1)
				kafka.Produce("refunds", "a")
				var log capture.Log
				cfg := member.Config{Group: "g", Topics: []string{"orders"}}
				cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
				leader := kafka.Start(cfg, rejectX)
				time.Sleep(10 * time.Second)
				follower := kafka.Start(member.Config{Group: "g", Topics: []string{"refunds"}}, rejectX)
				time.Sleep(time.Millisecond) // the leader rejoins at its next heartbeat
				denied := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "refunds", Err: kerr.TopicAuthorizationFailed, Count: -1})

				time.Sleep(5 * time.Minute)
				err := leader.Health().Err
				if !errors.Is(err, kerr.TopicAuthorizationFailed) || !strings.Contains(err.Error(), `"refunds"`) || !strings.Contains(err.Error(), "DESCRIBE") {
					t.Errorf("got the leader's Health.Err %v, want the topic and the ACL", err)
				}
				if got := strings.Count(log.String(), "DESCRIBE"); got != 1 {
					t.Errorf("got %d warnings, want 1", got)
				}

				if ending == "granted" {
					denied.Remove()
					time.Sleep(5 * time.Minute)
					if got := values(follower.Handled()); len(got) != 1 {
						t.Errorf("the follower handled %q, want its record", got)
					}
				} else if err := follower.Stop(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if err := leader.Health().Err; err != nil {
					t.Errorf("got the leader's Health.Err %v afterward, want nil", err)
				}
			})
		})
	}
}
