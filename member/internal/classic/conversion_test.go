package classic

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestAConversionDuringARevocationCancelsTheDrains(t *testing.T) {
	serverSide := kerr.UnknownMemberID // the response to a probe
	for name, c := range map[string]struct {
		foreign, sameGeneration, wasServerSide bool // of the assignment
		keepsAll, rejoined                     bool
		probe                                  *kerr.Error
		want                                   bool
	}{
		"stays classic":                   {},
		"converted":                       {probe: serverSide, want: true},
		"converted, led by Java":          {foreign: true, probe: serverSide, want: true},
		"converted, nothing revoked":      {keepsAll: true, probe: serverSide},
		"converted after the revocation":  {rejoined: true, probe: serverSide},
		"converted before the revocation": {foreign: true, sameGeneration: true, probe: serverSide},
		"stays server-side":               {foreign: true, wasServerSide: true, probe: serverSide},
		"converted back":                  {foreign: true, wasServerSide: true, want: true},
		"the probe fails":                 {foreign: true, wasServerSide: true, probe: kerr.GroupAuthorizationFailed},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster, ready := kafkatest.NewCluster(t, kfake.NumBrokers(1)), make(chan struct{})
				close(ready)
				client, settings := cluster.NewClient(t), kgox.Settings{Group: "g", Session: 10 * time.Second, Heartbeat: time.Second}
				var got error
				g := New(Config{Events: events.New(events.Config{Logger: slog.New(slog.DiscardHandler)}), Owner: &Owner{
					Channel: channel.For(client, settings), Ready: ready,
					CancelDrains: func(_ []assign.TopicPartitions, cause error) { got = cause },
				}})
				g.client, g.settings, g.conversion.joinedWith = client, settings, inT(0, 1)
				if c.sameGeneration {
					_, g.conversion.joinedIn = client.GroupMetadata()
				}
				g.events.SetServerSide(c.wasServerSide)
				owned := inT(0)
				if c.keepsAll {
					owned = inT(0, 1)
				}
				if c.probe == nil {
					cluster.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
						cluster.KeepControl()
						resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
						resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g"}}
						return resp, nil, true
					})
				} else {
					cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: c.probe, Count: -1})
				}

				g.mu.Lock()
				g.watchRevocationLocked(syncResult{Assignment: groupmeta.Assignment{Foreign: c.foreign}, protocol: cooperative}, owned)
				g.mu.Unlock()
				if c.rejoined {
					g.joining(nil)
				}
				time.Sleep(settings.Heartbeat + time.Millisecond)
				g.Stop()
				if errors.Is(got, lease.ErrLost) != c.want {
					t.Errorf("got the cause %v after a heartbeat interval, want ErrLost: %t", got, c.want)
				}
			})
		})
	}
}
