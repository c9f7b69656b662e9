package classic

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/membership"
)

func TestConversionIsReportedEvenIfTheProbeFails(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
		wantTypeOfJoinResponse(t, cluster.NewClient(t))
	})
}

func TestConversionIsReportedWithOldRequestVersions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
		cluster.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			return req.ResponseKind(), nil, true
		})
		wantTypeOfJoinResponse(t, cluster.NewClient(t, kgo.MaxVersions(kversion.V2_8_0())))
	})
}

func wantTypeOfJoinResponse(t *testing.T, client *kgo.Client) {
	t.Helper()
	settings := kgox.Settings{Group: "g", Session: 10 * time.Second, Heartbeat: time.Second}
	g := New(Config{
		Membership: new(membership.Tracker),
		Events:     events.New(events.Config{Logger: slog.New(slog.DiscardHandler)}),
		Owner:      &Owner{Channel: channel.For(client, settings)},
	})
	defer g.Stop()
	for _, serverSide := range []bool{false, true, false} {
		g.cfg.Membership.EndJoin(serverSide)
		g.probeOnce(settings, 0)
		if got := g.events.ReportedLeaderless(); got != serverSide {
			t.Errorf("got leaderless %t, want %t as in the JoinGroup response", got, serverSide)
		}
	}
}
