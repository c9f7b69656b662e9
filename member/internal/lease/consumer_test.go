package lease

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
)

func TestAHeartbeatIsStableOnlyIfNoRevocationCanBeOutstanding(t *testing.T) {
	for name, c := range map[string]struct {
		inFlight func(*Consumer) // between the request and its response
		want     [2]error        // for that heartbeat and the next
	}{
		"stable":                {func(*Consumer) {}, [2]error{nil, nil}},
		"the previous one lost": {(*Consumer).Failed, [2]error{ErrRebalancing, nil}},
		"revoking":              {func(c *Consumer) { c.SetRevoking(true) }, [2]error{ErrRebalancing, ErrRebalancing}},
		"just revoked":          {func(c *Consumer) { c.SetRevoking(true); c.SetRevoking(false) }, [2]error{ErrRebalancing, nil}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				consumer, sent := new(Consumer), time.Now()
				time.Sleep(time.Second)
				c.inFlight(consumer)
				if got := [2]error{consumer.Succeeded(sent), consumer.Succeeded(time.Now())}; got != c.want || consumer.Failing() {
					t.Errorf("got %v and failing %t, want %v and false", got, consumer.Failing(), c.want)
				}
			})
		})
	}
}

// The probe does not renew the session, so its result counts from kgo's last heartbeat.
func TestAProbeDetectsARemovalButExtendsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		response *kerr.Error // hangUp never arrives
		revoking bool
		want     error
	}{
		"member":            {kerr.StaleMemberEpoch, false, nil},
		"revoking":          {kerr.StaleMemberEpoch, true, ErrRebalancing},
		"evicted":           {kerr.UnknownMemberID, false, ErrLost},
		"group deleted":     {kerr.GroupIDNotFound, false, ErrLost},
		"now classic":       {&kerr.Error{}, false, ErrLost},
		"coordinator moved": {kerr.NotCoordinator, false, kerr.NotCoordinator},
		"silent":            {hangUp, false, os.ErrDeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
				cluster.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
					cluster.KeepControl()
					if c.response == hangUp {
						return nil, nil, true
					}
					resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
					resp.Groups = []kmsg.OffsetFetchResponseGroup{{ErrorCode: c.response.Code}}
					return resp, nil, true
				})
				ch := channel.For(cluster.NewClient(t, kgo.RequestRetries(0)), kgox.Settings{Group: "g", Session: tenSeconds.Session})
				consumer, heartbeat := new(Consumer), time.Now()
				if _, err := consumer.Confirm(t.Context(), ch); Accepted(err) || errors.Is(err, ErrLost) {
					t.Errorf("got %v before the first heartbeat, want an error that proves nothing", err)
				}
				consumer.SetRevoking(c.revoking)
				_ = consumer.Succeeded(heartbeat)
				time.Sleep(time.Second)
				sent, err := consumer.Confirm(t.Context(), ch)
				if !errors.Is(err, c.want) || errors.Is(err, ErrLost) != (c.want == ErrLost) || !sent.Equal(heartbeat) {
					t.Errorf("got %v as of %s, want %v as of %s", err, sent, c.want, heartbeat)
				}
				if took := time.Since(heartbeat) - time.Second; took > tenSeconds.Session/2 {
					t.Errorf("the probe returned after %s, want time for another within the lease", took)
				}
			})
		})
	}
}
