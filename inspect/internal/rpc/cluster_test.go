package rpc

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

func TestReassignmentsReachTheControllerUnderARateLimit(t *testing.T) {
	const first, second, none = 0, 1, -1
	for name, test := range map[string]struct {
		controller int32
		fails      *kmsg.Key // closes the connection
		wantErr    error
		requests   int32 // that get a response
	}{
		"at the controller":  {controller: first, requests: 1},
		"at another broker":  {controller: second, requests: 2},
		"no controller":      {controller: none, wantErr: kerr.NotController, requests: 1},
		"the request fails":  {controller: second, fails: new(kmsg.ListPartitionReassignments), wantErr: io.EOF},
		"the metadata fails": {controller: second, fails: new(kmsg.Metadata), wantErr: io.EOF, requests: 1},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var isConnected atomic.Bool
			var requests atomic.Int32
			respond := func(node int32, req kmsg.Request) kmsg.Response {
				isFailing := isConnected.Load() && test.fails != nil
				if isFailing && req.Key() == test.fails.Int16() {
					return nil
				}
				resp := req.ResponseKind()
				switch resp := resp.(type) {
				case *kmsg.ApiVersionsResponse:
					resp.ApiKeys = scripted.APIKeys()
				case *kmsg.MetadataResponse:
					resp.Brokers = append(resp.Brokers, scripted.Broker(first), scripted.Broker(second))
					resp.ControllerID = test.controller
				case *kmsg.ListPartitionReassignmentsResponse:
					requests.Add(1)
					if node != test.controller {
						resp.ErrorCode = kerr.NotController.Code
					}
				}
				return resp
			}
			cluster := New(scripted.NewClient(t, scripted.Brokers{Count: 2, Respond: respond}.Options(t)...))
			cluster.Limiter = NewLimiter(10)
			if _, err := cluster.versionsOf(t.Context(), first); err != nil { // the limiter then prefers this broker
				t.Fatal(err)
			}
			isConnected.Store(true)

			_, err := cluster.Reassignments(t.Context())
			if got := requests.Load(); got != test.requests {
				t.Errorf("%s: got %d requests, want %d", name, got, test.requests)
			}
			if !errors.Is(err, test.wantErr) {
				t.Errorf("%s: got %v, want %v", name, err, test.wantErr)
			}
		})
	}
}
