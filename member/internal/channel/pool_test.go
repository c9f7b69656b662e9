package channel

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

func (r *rig) coordinatorPool() *pool {
	return r.pool(Broker{r.coordinatorID(), r.address(r.coordinatorID())})
}

// slowDescribes makes each DescribeGroups request take the given time, and passes other requests to other.
func (r *rig) slowDescribes(took time.Duration, other func(*greynet.Conn, kmsg.Key)) {
	r.link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
		if key == kmsg.DescribeGroups {
			time.Sleep(took)
		} else if other != nil {
			other(c, key)
		}
	})
}

// heartbeatBehindDescribes returns how long a heartbeat takes after three DescribeGroups requests, and how long
// those take.
func (r *rig) heartbeatBehindDescribes() (heartbeat, describes time.Duration) {
	var all sync.WaitGroup
	began := time.Now()
	for range 3 {
		all.Go(func() {
			if err := r.describe(time.Minute); err != nil {
				r.t.Error(err)
			}
		})
	}
	time.Sleep(time.Microsecond)
	if _, err := r.heartbeat(r.t.Context()); err != nil {
		r.t.Error(err)
	}
	heartbeat = time.Since(began).Round(time.Millisecond)
	all.Wait()
	return heartbeat, time.Since(began)
}

func TestPoolSendsHeartbeatsFirstOnOneConnection(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		const took = session / 20
		r.slowDescribes(took, nil)
		before := r.link.Counts().Dials
		heartbeat, _ := r.heartbeatBehindDescribes()
		if dials := r.link.Counts().Dials - before; heartbeat != took || dials != 1 {
			t.Errorf("got a heartbeat after %s and %d dials, want %s and 1", heartbeat, dials, took)
		}
	})
}

func TestPoolAddsUpTheWaitsOfOneSession(t *testing.T) {
	for pause, want := range map[time.Duration]time.Duration{0: session/10 - session/15, session: session / 15} {
		withRig(t, func(t *testing.T, r *rig) {
			r.slowDescribes(session/15, nil)
			r.heartbeatBehindDescribes()
			time.Sleep(pause)
			if heartbeat, _ := r.heartbeatBehindDescribes(); heartbeat != want {
				t.Errorf("after a pause of %s, the second heartbeat took %s, want %s", pause, heartbeat, want)
			}
		})
	}
}

func TestPoolHasASecondConnectionOnlyWhileRequestsAreSlow(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		const took = session * 2 / 3
		r.slowDescribes(took, nil)
		old := r.link.Conns()
		opened := func() (n int) {
			for _, c := range r.link.Conns() {
				if c.Open() && c.Address == r.address(r.coordinatorID()) && !slices.Contains(old, c) {
					n++
				}
			}
			return n
		}
		for _, want := range []time.Duration{session / 10, 0} {
			heartbeat, describes := r.heartbeatBehindDescribes()
			if heartbeat != want || describes != 3*took || opened() != 2 {
				t.Errorf("got a heartbeat after %s, the other requests after %s, and %d connections; want %s, %s and 2", heartbeat, describes, opened(), want, 3*took)
			}
		}
		r.keepLease()
		time.Sleep(session + 2*time.Second)
		if opened() != 1 {
			t.Errorf("got %d connections a session after the last slow request, want 1", opened())
		}
	})
}

func TestPoolUsesItsOpenConnectionIfASecondIsRefused(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		const took = session / 3
		_, _ = r.heartbeat(t.Context())
		r.slowDescribes(took, func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.ApiVersions {
				c.Break()
			}
		})
		if heartbeat, _ := r.heartbeatBehindDescribes(); heartbeat != took {
			t.Errorf("got a heartbeat after %s, want %s", heartbeat, took)
		}
	})
}

func TestRenewSharesOnlyAnEqualHeartbeat(t *testing.T) {
	for generation, want := range map[int32]bool{1: true, 2: false} {
		withRig(t, func(t *testing.T, r *rig) {
			_, _ = r.heartbeat(t.Context())
			r.link.SetLatency(200*time.Millisecond, 0)
			defer r.link.SetLatency(0, 0)
			var first atomic.Pointer[time.Time]
			renew := func(generation int32) time.Time {
				resp, err := r.Coordinator(Urgent).Renew(t.Context(), &kmsg.HeartbeatRequest{Group: "g", MemberID: "m", Generation: generation})
				if err != nil {
					t.Error(err)
				}
				return resp.Sent
			}
			go func() { first.Store(new(renew(1))) }()
			time.Sleep(100 * time.Millisecond)
			second := renew(generation)
			time.Sleep(time.Second)
			if shared := second.Equal(*first.Load()); shared != want {
				t.Errorf("generation %d: got a shared heartbeat: %t, want %t", generation, shared, want)
			}
		})
	}
}

func TestRenewDoesNotReuseAResponse(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		route := r.Coordinator(Urgent)
		renew := func() time.Time {
			resp, err := route.Renew(t.Context(), &kmsg.HeartbeatRequest{Group: "g", MemberID: "unknown", Generation: 1})
			if err != nil {
				t.Fatal(err)
			}
			return resp.Sent
		}
		first := renew()
		time.Sleep(100 * time.Millisecond)
		if second := renew(); second.Equal(first) {
			t.Error("got the previous response, want a new heartbeat")
		}
	})
}

func TestPoolRetriesASecondConnectionWhileAHeartbeatWaits(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		_, _ = r.heartbeat(t.Context())
		refuseUntil := time.Now().Add(session / 8)
		r.slowDescribes(session*9/10, func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.ApiVersions && time.Now().Before(refuseUntil) {
				c.Break()
			}
		})
		if heartbeat, _ := r.heartbeatBehindDescribes(); heartbeat != session/5 {
			t.Errorf("got a heartbeat after %s, want %s", heartbeat, session/5)
		}
	})
}

// The coordinator becomes so slow that a lease has no time for another request between two heartbeats.
func TestPoolKeepsAConnectionForSlowHeartbeats(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		const took = session * 2 / 5
		_, _ = r.heartbeat(t.Context())
		coordinator := r.address(r.coordinatorID())
		r.link.Slow(coordinator, took)
		defer r.link.Slow(coordinator, 0)
		described := make(chan error)
		time.AfterFunc(took/2, func() { described <- r.describe(2 * session) })
		for range 2 {
			began := time.Now()
			if _, err := r.heartbeat(t.Context()); err != nil || time.Since(began) != took {
				t.Errorf("got %v after %s, want a heartbeat response after %s", err, time.Since(began), took)
			}
		}
		if err := <-described; err != nil {
			t.Error(err)
		}
	})
}

func TestPoolUsesAFastConnectionWhileTheSecondHangs(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		_, _ = r.heartbeat(t.Context())
		const took = session / 8
		r.slowDescribes(took, func(_ *greynet.Conn, key kmsg.Key) {
			if key == kmsg.ApiVersions {
				time.Sleep(session)
			}
		})
		defer time.Sleep(2 * session)
		time.AfterFunc(time.Millisecond, func() { _, _ = r.heartbeat(t.Context()) })
		for range 2 {
			began := time.Now()
			if err := r.describe(session); err != nil || time.Since(began) != took {
				t.Errorf("got %v after %s, want a response after %s", err, time.Since(began), took)
			}
		}
	})
}
