package channel

import (
	"testing"
	"time"
)

func TestRecentTopicIDCopiesNoMetadataInABurst(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		time.Sleep(time.Minute)
		r.topics.invalidate()
		want := r.cluster.TopicInfo("t").TopicID
		if got := r.RecentTopicID("t"); got != want {
			t.Errorf("got the ID %x, want %x", got, want)
		}
		if allocations := testing.AllocsPerRun(1000, func() { r.RecentTopicID("t") }); allocations > 0 {
			t.Errorf("got %v allocations per call, want none", allocations)
		}
	})
}

func TestCachedTopicIDCopiesNoMetadataUntilItIsRefreshed(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		time.Sleep(time.Minute)
		if allocations := testing.AllocsPerRun(1000, func() { r.CachedTopicID("t") }); allocations > 0 {
			t.Errorf("got %v allocations per call, want none", allocations)
		}
		if err := r.cluster.DeleteTopic("t"); err != nil {
			t.Fatal(err)
		}
		if err := r.cluster.CreateTopic("t", 3, nil); err != nil {
			t.Fatal(err)
		}
		r.client.ForceMetadataRefresh()
		time.Sleep(100 * time.Millisecond) // the deletion may have caused a refresh, and kgo waits 10 ms between two
		if got, want := r.CachedTopicID("t"), r.cluster.TopicInfo("t").TopicID; got != want {
			t.Errorf("got the ID %x after the topic was recreated, want %x", got, want)
		}
	})
}
