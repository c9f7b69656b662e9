package classic

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/membership"
)

func TestAMissingAttachIsReportedOnce(t *testing.T) {
	synced := func(_ *testing.T, g *Group) { g.synced(syncResult{protocol: cooperative}) }
	for name, c := range map[string]struct {
		meanwhile func(*testing.T, *Group)
		want      int
	}{
		"nothing":           {func(*testing.T, *Group) {}, 1},
		"another rebalance": {synced, 1},
		"Attach": {func(t *testing.T, g *Group) {
			if err := g.Attach(kafkatest.NewCluster(t).NewClient(t, append(g.Opts(), kgo.ConsumerGroup("g"))...)); err != nil {
				t.Fatal(err)
			}
		}, 0},
		"Stop": {func(_ *testing.T, g *Group) { g.Stop() }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				var log capture.Log
				var got []error
				g := New(Config{Protocols: []groupmeta.Protocol{cooperative}, Membership: new(membership.Tracker), Events: events.New(events.Config{
					Name: "member", Logger: slog.New(slog.NewTextHandler(&log, nil)), ErrAttrs: func(error) []slog.Attr { return nil },
					OnEvent: func(e events.Event) {
						if e.Kind == events.Unattached {
							got = append(got, e.Err)
						}
					},
				})})
				time.Sleep(time.Hour) // outside any group
				synced(t, g)
				c.meanwhile(t, g)
				time.Sleep(attachGrace + time.Second)
				synced(t, g)
				time.Sleep(attachGrace + time.Second)
				g.Stop()
				g.events.Close(nil) // orders the reads below after the timer's event

				if logged := strings.Count(log.String(), `level=WARN msg="member unattached"`); len(got) != c.want || logged != c.want {
					t.Fatalf("got %d events and %d warnings, want %d of each", len(got), logged, c.want)
				}
				if want := "Hooks.Attach was not called, so Lead does not run"; c.want > 0 && !strings.Contains(got[0].Error(), want) {
					t.Errorf("got %q, want %q in it", got[0], want)
				}
			})
		})
	}
}
