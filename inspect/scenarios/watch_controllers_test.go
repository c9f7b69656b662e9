package scenarios

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// The failure is reported even though the brokers keep responding.
func TestWatchReportsUnavailableControllerListeners(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, controllers := newFake(t), newFake(t)
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		var allowed atomic.Bool
		controllers.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
			controllers.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
			resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			return resp, nil, !allowed.Load()
		})
		kafkatest.ServeQuorum(t, controllers, quorumResponse(nil))
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Elections: true, Controllers: newClient(t, controllers)})
		e := w.await(t, "no controller responds", func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "controllers" })
		if !e.Sight.Lost || e.Sight.Code != string(inspect.CodeNotAuthorized) || !strings.Contains(e.Sight.Message, controllers.ListenAddrs()[0]) {
			t.Errorf("got sight %+v, want lost with NOT_AUTHORIZED and the controller's address", e.Sight)
		}
		allowed.Store(true)
		w.await(t, "a controller responds", func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "controllers" && !e.Sight.Lost })
	})
}
