package member_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestANewTopicGetsNoPositionOfTheDeletedOne(t *testing.T) {
	for name, test := range map[string]struct {
		stray bool
		takes time.Duration // the first call of the handler
	}{
		"after a commit without a response": {stray: true},
		"from a handler that returns late":  {takes: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 1)
				produce(t, cluster, 1, 3)
				if test.stray {
					cluster.ControlKey(int16(kmsg.OffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
						return nil, errors.New("connection closed"), true
					})
				}
				var mu sync.Mutex
				var handled []int64
				var first sync.Once
				began := make(chan struct{})
				r := startRun(t, cluster, nil, func(_ context.Context, records []*kgo.Record) error {
					first.Do(func() {
						close(began)
						time.Sleep(test.takes)
					})
					mu.Lock()
					defer mu.Unlock()
					for _, record := range records {
						handled = append(handled, record.Offset)
					}
					return nil
				}, kgo.SessionTimeout(45*time.Second))
				if <-began; test.stray {
					committedAt(t, r, 3)
				}
				recreate(t, cluster)
				produce(t, cluster, 1, 5)
				time.Sleep(2 * time.Minute)
				mu.Lock()
				defer mu.Unlock()
				if want := []int64{0, 1, 2, 0, 1, 2, 3, 4}; !slices.Equal(handled, want) {
					t.Errorf("the offsets %v were handled, want %v", handled, want)
				}
			})
		})
	}
}
