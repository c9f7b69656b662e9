package scenarios

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A rate limit prefers the broker that has been idle for longest, which is soon the one that has left.
func TestRateLimitUsesAnotherBrokerAfterOneHasLeft(t *testing.T) {
	for node := range int32(3) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.NumBrokers(3), kfake.SeedTopics(3, "orders"))
			client := newClient(t, fake)
			in := inspect.New(client, inspect.Rate(20))
			if _, err := in.Groups(testContext(t)); err != nil { // uses every broker
				t.Fatal(err)
			}
			if err := fake.RemoveNode(node); err != nil {
				t.Fatal(err)
			}
			if _, err := kmsg.NewPtrMetadataRequest().RequestWith(testContext(t), client); err != nil { // drops the broker
				t.Fatal(err)
			}
			for call := range 6 {
				if _, err := in.Partitions(testContext(t)); err != nil {
					t.Errorf("call %d without broker %d: got %v, want no error", call, node, err)
				}
			}
		})
	}
}
