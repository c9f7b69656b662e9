package rpc

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// Until they restart, brokers hash names with the partition count from before a resize.
func TestAwaitCoordinatorsKeepsTheInferredModulus(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const inferred int32 = scripted.Partitions - 1
		broker := scripted.NewCoordinator(t)
		scripted.Edit(broker, func(_ *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
			resp.Coordinators[0].ErrorCode = kerr.CoordinatorNotAvailable.Code
		})
		cluster := New(scripted.NewClient(t, broker.Options()...))
		before, _, err := cluster.OffsetsTopic(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		before.Modulus = new(inferred)

		after, _ := cluster.AwaitCoordinators(t.Context(), before, []string{"g"})
		if after == before {
			t.Fatal("got the same snapshot of the topic, want a newer one")
		}
		if got := *after.Modulus; got != inferred {
			t.Errorf("got the modulus %d, want %d", got, inferred)
		}
	})
}

func TestMetadataControllerIgnoresABrokerThatIsDown(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const controller, down = 1, 2
		listed := []kmsg.MetadataResponseBroker{scripted.Broker(0), scripted.Broker(controller), scripted.Broker(down)}
		withoutQuorum := slices.DeleteFunc(scripted.APIKeys(), func(key kmsg.ApiVersionsResponseApiKey) bool {
			return key.ApiKey == kmsg.DescribeQuorum.Int16()
		})
		brokers := scripted.Brokers{
			Count:  int32(len(listed)),
			IsDown: func(node int32) bool { return node == down },
			Respond: func(_ int32, req kmsg.Request) kmsg.Response {
				resp := req.ResponseKind()
				switch resp := resp.(type) {
				case *kmsg.ApiVersionsResponse:
					resp.ApiKeys = withoutQuorum
				case *kmsg.MetadataResponse:
					resp.Brokers = listed
					resp.ControllerID = controller
				}
				return resp
			},
		}
		cluster := New(scripted.NewClient(t, brokers.Options(t)...))
		metadata, err := cluster.Metadata(t.Context(), []string{})
		if err != nil {
			t.Fatal(err)
		}

		got, err := cluster.MetadataController(t.Context(), metadata)
		if got != controller || err != nil {
			t.Errorf("got broker %d and %v, want broker %d and no error", got, err, controller)
		}
	})
}
