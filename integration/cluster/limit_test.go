package cluster

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestLimitCountsTestsAndNotClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := newTestLimit(2)
		defer limit.acquire("TestOther")()
		var releases []func()
		for _, name := range []string{"TestMirror", "TestMirror", "TestMirror", "TestMirror/subtest"} {
			releases = append(releases, limit.acquire(name)) // a wait would deadlock the bubble
		}

		var admitted atomic.Int32
		for range 3 {
			go func() {
				limit.acquire("TestMirrorAgain")
				admitted.Add(1)
			}()
		}
		for _, release := range releases {
			synctest.Wait()
			if got := admitted.Load(); got != 0 {
				t.Errorf("a third test got %d clusters, want it to wait", got)
			}
			release()
		}
		synctest.Wait()
		if got := admitted.Load(); got != 3 {
			t.Errorf("the third test got %d clusters after another ended, want 3", got)
		}
	})
}
