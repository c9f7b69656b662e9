package rpc

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

func TestReassignmentsReachTheControllerUnderARateLimit(t *testing.T) {
	const other, controller = 0, 1
	respond := func(node int32, req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			resp.ApiKeys = scripted.APIKeys()
		case *kmsg.MetadataResponse:
			resp.Brokers = append(resp.Brokers, scripted.Broker(other), scripted.Broker(controller))
			resp.ControllerID = controller
		case *kmsg.ListPartitionReassignmentsResponse:
			if node != controller {
				resp.ErrorCode = kerr.NotController.Code
			}
		}
		return resp
	}
	virtualtime.Test(t, func(t *testing.T) {
		cluster := New(scripted.NewClient(t, scripted.Brokers{Count: 2, Respond: respond}.Options(t)...))
		cluster.Limiter = NewLimiter(10)
		cluster.Limiter.Wait(t.Context(), other, false) // as a request for topic configs does
		if _, err := cluster.Reassignments(t.Context()); err != nil {
			t.Errorf("got %v, want the controller's response", err)
		}
	})
}
