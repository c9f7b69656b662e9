package scenarios

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func isOfController(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "controller" }

// At this rate, DescribeQuorum waits five seconds behind Metadata in the rate limiter. That must
// not be reported as a blocked request.
func TestWatchDoesNotReportRateLimitingAsABlockedQuorum(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
		var requested atomic.Pointer[time.Time] // time of the first request
		fake.ControlKey(int16(kmsg.DescribeQuorum), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			now := time.Now()
			requested.CompareAndSwap(nil, &now)
			return nil, nil, false
		})
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Elections: true, Rate: 0.2})
		for deadline := time.Now().Add(waitTimeout); requested.Load() == nil; time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("timed out waiting for a DescribeQuorum request")
			}
		}
		// Ignore later events: on a busy machine the response itself may be slow.
		if before := func(e watch.Event) bool { return isOfController(e) && e.At.Before(*requested.Load()) }; w.count(before) > 0 {
			t.Error("got a Sight event for the controller before DescribeQuorum was sent, want none")
		}
	})
}

// The ApiVersions check for DescribeQuorum also waits in the rate limiter, and must not be reported
// as a blocked request.
func TestWatchReportsUnsupportedDescribeQuorum(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders")) // kfake has no DescribeQuorum
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Elections: true, Rate: 0.2})
		reported := w.await(t, "the controller is unavailable", isOfController)
		if !strings.Contains(reported.Sight.Message, "do not support DescribeQuorum") {
			t.Errorf("got message %q, want it to say that DescribeQuorum is unsupported", reported.Sight.Message)
		}
	})
}

// One broker blocks DescribeQuorum until the others have responded, and then fails it, like a
// broker that has lost its connection to the controller.
func TestWatchToleratesABrokerThatBlocksDescribeQuorum(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const holds, held = 1, 3 * time.Second
		fake := newFake(t, kfake.SeedTopics(1, "orders"))
		var byOthers, byHolder atomic.Int32
		fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if fake.CurrentNode() != holds {
				byOthers.Add(1)
				return nil, nil, false
			}
			byHolder.Add(1)
			before := byOthers.Load()
			fake.SleepControl(func() {
				for began := time.Now(); t.Context().Err() == nil && (time.Since(began) < held || byOthers.Load() < before+2); {
					time.Sleep(20 * time.Millisecond)
				}
			})
			resp := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
			resp.ErrorCode = kerr.RequestTimedOut.Code
			return resp, nil, true
		})
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Elections: true})
		// A second request means that the first response was processed.
		for deadline := time.Now().Add(time.Minute); byHolder.Load() < 2; time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("timed out waiting for a second request to the blocking broker")
			}
		}
		if n := w.count(isOfController); n > 0 {
			t.Errorf("got %d Sight events for the controller, want 0 because other brokers reported it", n)
		}
	})
}
