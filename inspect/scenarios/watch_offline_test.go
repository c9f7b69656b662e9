package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestOfflineOffsetsAreReportedByANewWatch(t *testing.T) {
	isOutage := func(e watch.Event) bool { return e.Sight != nil && e.Sight.Code == string(inspect.CodeNoLeader) }
	isRecovery := func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "groups" && !e.Sight.Lost }
	for _, test := range []struct {
		what inspect.Watched
		want int
	}{
		{inspect.Watched{Groups: true}, 1},
		{inspect.Watched{GroupNames: []string{"healthy", "lost"}}, 1},
		{inspect.Watched{GroupNames: []string{"healthy"}}, 0},
		{inspect.Watched{Elections: true}, 0},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
			replicas := map[int32][]int32{inspect.OffsetsPartition("lost", 50): {7}}
			end := kafkatest.OffsetsOutage{Replicas: replicas, Groups: []string{"lost"}}.Begin(t, fake)
			w := startWatching(t, inspect.New(newClient(t, fake)), test.what)
			time.Sleep(15 * time.Second)
			end()
			time.Sleep(15 * time.Second)
			if outages, recoveries := w.count(isOutage), w.count(isRecovery); outages != test.want || recoveries != test.want {
				t.Errorf("%+v: got %d outages and %d recoveries, want %d of each", test.what, outages, recoveries, test.want)
			}
		})
	}
}
