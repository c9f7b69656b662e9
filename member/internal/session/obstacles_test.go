package session

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member/internal/events"
)

func TestAnObstacleToTheFirstJoinIsReportedOnceUntilItIsRemoved(t *testing.T) {
	failing := func(err *kerr.Error, key kmsg.Key) func(*group) func() {
		return func(g *group) func() { return g.fail(err, -1, key).Remove }
	}
	missing := func(g *group) func() {
		admin := kadm.NewClient(g.NewClient(g.t))
		if _, err := admin.DeleteTopic(g.t.Context(), "t"); err != nil {
			g.t.Fatal(err)
		}
		return func() {
			if _, err := admin.CreateTopic(g.t.Context(), 2, 1, nil, "t"); err != nil {
				g.t.Fatal(err)
			}
		}
	}
	for want, c := range map[string]struct {
		obstruct func(*group) (remove func())
		cause    error
		pattern  bool
	}{
		"no broker responds; check the seed brokers": {obstruct: func(g *group) func() { g.Refuse(); return g.Recover }, cause: syscall.ECONNREFUSED},
		`topic "t" does not exist`:                   {obstruct: missing, cause: kerr.UnknownTopicOrPartition},
		`topic "t" cannot be consumed`:               {obstruct: failing(kerr.TopicAuthorizationFailed, kmsg.Metadata), cause: kerr.TopicAuthorizationFailed},
		`may describe matches ["^t$"]`:               {obstruct: missing, pattern: true},
		"__consumer_offsets is being created":        {obstruct: failing(kerr.CoordinatorNotAvailable, kmsg.FindCoordinator), cause: kerr.CoordinatorNotAvailable},
		`not authorized to join group "g"`:           {obstruct: failing(kerr.GroupAuthorizationFailed, kmsg.FindCoordinator), cause: kerr.GroupAuthorizationFailed},
	} {
		for _, p := range []protocol{classic, kip848} {
			inGroup(t, want, p, func(t *testing.T, g *group) {
				remove, cfg, options := c.obstruct(g), Config{}, []kgo.Opt{kgo.MetadataMaxAge(timeout)}
				if c.pattern {
					cfg.Topics, options = []string{"^t$"}, append(options, kgo.ConsumeRegex())
				}
				m := g.start(cfg, options...)
				pass(2*timeout + 3*interval)
				waiting, s := m.all(events.Waiting), m.Status()
				if len(waiting) != 1 || !strings.Contains(waiting[0].Err.Error(), want) || c.cause != nil && !errors.Is(waiting[0].Err, c.cause) {
					t.Fatalf("got %+v, want one Waiting event with %q and %v", waiting, want, c.cause)
				}
				if s.Joined || s.Err == nil || s.Err.Error() != waiting[0].Err.Error() && !errors.Is(s.Err, c.cause) {
					t.Errorf("got %+v, want no membership because of %v", s, waiting[0].Err)
				}
				remove()
				pass(timeout + 2*interval)
				m.wantWorking(t, 2)
			})
		}
	}
}

// A topic that has no leader yet, for example, becomes available without the user's help.
func TestARetriableTopicErrorIsNoObstacle(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		g.fail(kerr.LeaderNotAvailable, -1, kmsg.Metadata)
		m := g.join()
		if waiting, s := m.all(events.Waiting), m.Status(); len(waiting) > 0 || s != (Status{}) {
			t.Errorf("got %+v and %+v, want no Waiting event and an empty status", waiting, s)
		}
	})
}

func TestObstacleNamesAnUnreachableCoordinator(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		coordinator := g.ListenAddrs()[g.CoordinatorFor("g")]
		m := g.start(Config{}, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == coordinator {
				return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
			}
			return g.Dial(ctx, network, address)
		}))
		pass(2 * timeout)
		const want = "cannot connect to the group's coordinator"
		waiting := m.all(events.Waiting)
		if !slices.ContainsFunc(waiting, func(e events.Event) bool { return strings.Contains(e.Err.Error(), want) }) {
			t.Errorf("got %+v, want a Waiting event with %q", waiting, want)
		}
	}, kfake.NumBrokers(3))
}

func TestStatusNamesAConnectionLimitWhileAJoinIsRetried(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		m := g.join(kgo.Dialer(link.Dial))
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.JoinGroup || key == kmsg.ApiVersions {
				c.Break()
			}
		})
		eviction := g.fail(kerr.UnknownMemberID, -1, kmsg.Heartbeat)
		pass(3 * interval)
		if err := m.Status().Err; !errors.Is(err, kerr.UnknownMemberID) || !kgox.IsConnectionLimit(err) {
			t.Errorf("got %v, want the eviction and the connection limit", err)
		}

		eviction.Remove()
		link.OnRequest(nil)
		pass(timeout)
		m.wantWorking(t, 2)
	})
}
