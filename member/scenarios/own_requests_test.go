package scenarios

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// defaultTimeouts restores kgo's defaults in a member of startRun.
var defaultTimeouts = []kgo.Opt{kgo.SessionTimeout(45 * time.Second), kgo.RebalanceTimeout(time.Minute), kgo.HeartbeatInterval(3 * time.Second), kgo.FetchMaxWait(5 * time.Second)}

func defaultCluster(t *testing.T) *kafkatest.Cluster {
	return kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
}

// wantUndisturbed fails if the member was lost or fenced, or is not working.
func (r *running) wantUndisturbed(t *testing.T) {
	t.Helper()
	for _, kind := range []member.EventKind{member.EventLost, member.EventFenced} {
		if events := r.all(kind); len(events) > 0 {
			t.Errorf("got event %s (%v), want none", kind, events[0].Err)
		}
	}
	if h := r.Health(); !h.Ready() || h.Owned != 1 {
		t.Errorf("the member is %v, want it ready with one partition", h)
	}
}

// refuseHeartbeats responds to KIP-848 heartbeats with the error that refusal returns, and a message.
func refuseHeartbeats(cluster *kafkatest.Cluster, refusal func() *kerr.Error) {
	cluster.ControlKey(int16(kmsg.ConsumerGroupHeartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
		resp.ErrorCode, resp.ErrorMessage = refusal().Code, new("try again")
		return resp, nil, true
	})
}

// The coordinator still knows the member, but no heartbeat succeeds.
func TestOnKIP848ARejectionWithAMessageRenewsNoLease(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := defaultCluster(t)
		r := startRun(t, cluster, onKIP848, ignore, defaultTimeouts...)
		time.Sleep(time.Minute)
		r.wantUndisturbed(t)
		refuseHeartbeats(cluster, func() *kerr.Error { return kerr.CoordinatorNotAvailable })
		before := r.Health().Lease
		time.Sleep(30 * time.Second)
		if got, want := r.Health().Lease, before-30*time.Second; got > want+5*time.Second {
			t.Errorf("the lease has %s left, want about %s", got, want)
		}
	})
}

// namelessOpt hides the name of an option, as a library that wraps kgo's options does.
type namelessOpt struct{ kgo.Opt }

func TestOnKIP848ADialerOptionWithoutANameIsWrapped(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := defaultCluster(t)
		r := startRun(t, cluster, onKIP848, ignore, append([]kgo.Opt{kgo.Dialer(refuse), namelessOpt{kgo.Dialer(cluster.Dial)}}, defaultTimeouts...)...)
		time.Sleep(2 * time.Minute)
		r.wantUndisturbed(t)
	})
}

func TestOnKIP848AnInstanceIDThatStaysInUseFencesTheMember(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := defaultCluster(t)
		refuseHeartbeats(cluster, func() *kerr.Error { return kerr.UnreleasedInstanceID })
		r := startRun(t, cluster, onKIP848, ignore, append([]kgo.Opt{kgo.InstanceID("i")}, defaultTimeouts...)...)
		time.Sleep(3 * time.Minute)
		if err := r.wait(t); !errors.Is(err, member.ErrFenced) {
			t.Errorf("Run returned %v, want ErrFenced", err)
		}
	})
}

func TestGroupRequestsOfTheUserDoNotDisturbTheMember(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, req := range map[string]kmsg.Request{
		"KIP-848 heartbeat of another group": &kmsg.ConsumerGroupHeartbeatRequest{Group: "other", MemberID: "x", MemberEpoch: -1},
		"SyncGroup of another group":         &kmsg.SyncGroupRequest{Group: "other", MemberID: "x"},
		"LeaveGroup of another group":        &kmsg.LeaveGroupRequest{Group: "other", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "x"}}},
		"LeaveGroup of another member":       &kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "x"}}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				var terms atomic.Int32
				r := startRun(t, defaultCluster(t), func(cfg *member.Config) {
					cfg.Lead = func(ctx context.Context, _ member.Term) error { terms.Add(1); <-ctx.Done(); return nil }
				}, ignore, defaultTimeouts...)
				time.Sleep(10 * time.Second)
				if _, err := r.Client().Request(t.Context(), req); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				r.wantUndisturbed(t)
				if n := terms.Load(); n != 1 || !r.Leading() {
					t.Errorf("got %d terms and leading %t, want one that continues", n, r.Leading())
				}
			})
		})
	}
}

// Requests to the coordinator of another group are not a coordinator move, which would postpone ErrFenced.
func TestGroupRequestsOfTheUserDoNotHideADuplicate(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster848(t, 1)
		refuseHeartbeats(cluster, func() *kerr.Error { return kerr.UnreleasedInstanceID })
		other := "other"
		for cluster.CoordinatorFor(other) == cluster.CoordinatorFor("g") {
			other += "x"
		}
		r := startRun(t, cluster, onKIP848, ignore, append([]kgo.Opt{kgo.InstanceID("i")}, defaultTimeouts...)...)
		for range 18 {
			time.Sleep(10 * time.Second)
			_, _ = r.Client().Request(t.Context(), &kmsg.HeartbeatRequest{Group: other, MemberID: "x"})
		}
		if h := r.Health(); !errors.Is(h.Err, member.ErrFenced) {
			t.Errorf("the member is %v, want ErrFenced", h)
		}
	})
}

func TestAMemberResetsItsOwnGroupThroughItsClient(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := defaultCluster(t)
		produce(t, cluster, 1, 3)
		var handled atomic.Int32
		r := startRun(t, cluster, nil, member.Each(func(context.Context, *kgo.Record) error { handled.Add(1); return nil }), defaultTimeouts...)
		committedAt(t, r, 3)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		actor := act.New(r.Client())
		plan, err := actor.PlanReset(ctx, "g", act.ToStart())
		if err == nil {
			plan, err = actor.PlanLive(ctx, plan)
		}
		if err == nil {
			_, err = actor.ResetLive(ctx, plan, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "the records are handled again", func() bool { return handled.Load() == 6 })
		r.wantUndisturbed(t)
	})
}

// closingConn is a connection that a proxy without a backend has accepted and closed.
type closingConn struct{ net.Conn }

func (closingConn) Write(p []byte) (int, error) { return len(p), nil }
func (closingConn) Read([]byte) (int, error)    { return 0, io.EOF }

func acceptAndClose() (net.Conn, error) {
	conn, _ := net.Pipe()
	return closingConn{conn}, nil
}

func TestACoordinatorRestartBehindAProxyCostsNoMembership(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, down := range map[string]func() (net.Conn, error){
		"accepts and closes":          acceptAndClose,
		"closes in the TLS handshake": func() (net.Conn, error) { return nil, io.EOF },
		"the dialer wraps the error": func() (net.Conn, error) {
			return nil, fmt.Errorf("proxy: %w", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
		},
	} {
		for protocol, configure := range map[string]func(*member.Config){"classic": nil, "KIP-848": onKIP848} {
			t.Run(name+", "+protocol, func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					cluster := defaultCluster(t)
					dial := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
						conn, err := cluster.Dial(ctx, network, address)
						if err != nil {
							return down()
						}
						return conn, nil
					})
					r := startRun(t, cluster, configure, ignore, append([]kgo.Opt{dial}, defaultTimeouts...)...)
					time.Sleep(10 * time.Second)
					cluster.Refuse()
					time.Sleep(15 * time.Second)
					cluster.Recover()
					time.Sleep(45 * time.Second)
					r.wantUndisturbed(t)
				})
			})
		}
	}
}

// Before the member has joined, a closed connection more likely means wrong TLS or SASL settings.
func TestAClosedConnectionAtStartupIsReportedWithAdvice(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		r := startRun(t, defaultCluster(t), nil, ignore, kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return acceptAndClose() }))
		if err := r.await(t, member.EventWaiting).Err; !errors.As(err, new(*kgo.ErrFirstReadEOF)) {
			t.Errorf("got %v, want kgo.ErrFirstReadEOF", err)
		}
	})
}
