package classic

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func TestDowngradeDuringARebalanceIsReportedWhoeverLeads(t *testing.T) {
	serverSide := kerr.UnknownMemberID // the response to a probe
	for name, c := range map[string]struct {
		wasServerSide, foreign bool
		generations            int32 // since the last assignment
		probe                  *kerr.Error
		want, wantProbe        bool
	}{
		"led by kgo":                    {wasServerSide: true, generations: 2, want: true},
		"led by Java":                   {wasServerSide: true, foreign: true, generations: 2, want: true, wantProbe: true},
		"a stable group, led by kgo":    {wasServerSide: true, generations: 1},
		"a stable group, led by Java":   {wasServerSide: true, foreign: true, generations: 1},
		"stays server-side":             {wasServerSide: true, foreign: true, generations: 2, probe: serverSide, wantProbe: true},
		"the probe fails":               {wasServerSide: true, foreign: true, generations: 2, probe: kerr.GroupAuthorizationFailed, wantProbe: true},
		"never server-side, led by kgo": {generations: 2},
		"never server-side, with Java":  {foreign: true, generations: 2},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
				probed := false
				cluster.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
					probed = true
					group := kmsg.OffsetFetchResponseGroup{Group: "g"}
					if c.probe != nil {
						group.ErrorCode = c.probe.Code
					}
					resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
					resp.Groups = append(resp.Groups, group)
					return resp, nil, true
				})
				client := cluster.NewClient(t)
				settings := kgox.Settings{Group: "g", Session: 10 * time.Second, Heartbeat: time.Second}
				got := false
				g := New(Config{
					Events: events.New(events.Config{Logger: slog.New(slog.DiscardHandler)}),
					Owner:  &Owner{Channel: channel.For(client, settings), Downgraded: func() { got = true }},
				})
				defer g.Stop()
				g.client = client
				g.settings = settings
				_, generation := client.GroupMetadata()
				g.conversion.assignedIn = generation - c.generations
				g.conversion.serverSide = c.wasServerSide
				g.events.SetServerSide(c.wasServerSide)

				g.noteDowngrade(syncResult{Assignment: groupmeta.Assignment{Foreign: c.foreign}, protocol: cooperative})
				if got != c.want || probed != c.wantProbe {
					t.Errorf("got a downgrade: %t, and a probe: %t; want %t and %t", got, probed, c.want, c.wantProbe)
				}
			})
		})
	}
}

func TestDowngradeRulesOutAReadmissionOnlyBeforeTheMemberRejoins(t *testing.T) {
	for _, rejoining := range []bool{false, true} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
			for _, code := range []int16{kerr.UnknownMemberID.Code, 0} { // server-side, then classic
				cluster.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
					resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
					resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g", ErrorCode: code}}
					return resp, nil, true
				})
			}
			settings := kgox.Settings{Group: "g", Session: 10 * time.Second, Heartbeat: time.Second}
			g := New(Config{
				Events: events.New(events.Config{Logger: slog.New(slog.DiscardHandler)}),
				Owner:  &Owner{Channel: channel.For(cluster.NewClient(t), settings)},
			})
			defer g.Stop()

			g.probeOnce(settings, 0)
			g.membership.synced = !rejoining
			g.probeOnce(settings, 0)
			if got := g.wasServerSide(); got != rejoining {
				t.Errorf("rejoining %t: got wasServerSide %t, want %t", rejoining, got, rejoining)
			}
		})
	}
}
