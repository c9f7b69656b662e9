package kgox_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// rpc.Any relies on this to try another broker.
func TestKgoCallsAnUnlistedBrokerUnknown(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		client := kafkatest.NewCluster(t).NewClient(t)
		_, err := client.Broker(7).Request(t.Context(), kmsg.NewPtrMetadataRequest())
		if !kgox.IsUnknownBroker(err) {
			t.Errorf("got %v, want kgo's error for an unknown broker", err)
		}
	})
}
