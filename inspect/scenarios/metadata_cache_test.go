package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// rpc.uncachedMetadata relies on kgo recognizing a Metadata request by its type, not by its key.
func TestKgoDoesNotCacheTheLeadersOfManyTopics(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		crowd := kafkatest.Crowd{Topics: 20, Partitions: 1}
		fake := newFake(t, crowd.Seed())
		client := newClient(t, fake)
		var names []string
		for n := range crowd.Topics {
			names = append(names, kafkatest.TopicName(n))
		}
		if found := rpc.New(client).Leaders(t.Context(), names, nil); found.Err != nil || len(found.Names) != len(names) {
			t.Fatalf("got %d topics, error %v; want %d", len(found.Names), found.Err, len(names))
		}
		var requested atomic.Bool
		fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
			requested.Store(true)
			return nil, nil, false
		})
		_, err := client.RequestCachedMetadata(t.Context(), rpc.MetadataRequest(names).(*kmsg.MetadataRequest), time.Hour)
		if err != nil || !requested.Load() {
			t.Errorf("got error %v, a request to a broker: %v; want a request, because nothing is cached", err, requested.Load())
		}
	})
}
