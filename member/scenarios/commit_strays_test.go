package scenarios

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// The first call of the handler returns after the topic was recreated.
func TestANewTopicGetsNoPositionOfTheDeletedOne(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 3)
		var mu sync.Mutex
		var handled []int64
		var first sync.Once
		began := make(chan struct{})
		startRun(t, cluster, nil, func(_ context.Context, records []*kgo.Record) error {
			first.Do(func() {
				close(began)
				time.Sleep(2 * time.Second)
			})
			mu.Lock()
			defer mu.Unlock()
			for _, record := range records {
				handled = append(handled, record.Offset)
			}
			return nil
		}, kgo.SessionTimeout(45*time.Second))
		<-began
		recreate(t, cluster)
		produce(t, cluster, 1, 5)
		time.Sleep(2 * time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if want := []int64{0, 1, 2, 0, 1, 2, 3, 4}; !slices.Equal(handled, want) {
			t.Errorf("the offsets %v were handled, want %v", handled, want)
		}
	})
}
