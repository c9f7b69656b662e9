package warmup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A rig is a Tracker for partitions of "t", with a timeout of a minute.
type rig struct {
	*Tracker
	t         *testing.T
	began     time.Time
	preparing map[int32]func() // the done function of each preparation that was not canceled
	rejoins   chan string
	failing   atomic.Pointer[int32]
}

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, began: time.Now(), preparing: make(map[int32]func()), rejoins: make(chan string, 10)}
		r.Tracker = New(Config{
			Timeout: time.Minute,
			Prepare: func(tp kgox.TopicPartition, done func()) {
				if r.preparing[tp.Partition] != nil {
					t.Errorf("got a second preparation of %v, want one", tp)
				}
				r.preparing[tp.Partition] = done
			},
			Retain: func(keep func(kgox.TopicPartition) bool) {
				maps.DeleteFunc(r.preparing, func(n int32, _ func()) bool { return !keep(kgox.TP("t", n)) })
			},
			Failing: func() map[kgox.TopicPartition]bool {
				if n := r.failing.Load(); n != nil {
					return map[kgox.TopicPartition]bool{kgox.TP("t", *n): true}
				}
				return nil
			},
			Rejoin: func(reason string) { r.rejoins <- reason },
		})
		test(r)
	})
}

// list applies an assignment with the given warm-ups of each current owner.
func (r *rig) list(assigned []int32, byOwner ...[]int32) {
	var listed []memberbytes.Partitions
	for _, numbers := range byOwner {
		listed = append(listed, memberbytes.Partitions{"t": numbers})
	}
	r.Assigned(listed, []assign.TopicPartitions{{Topic: "t", Partitions: assigned}})
}

// wantAt waits until the given time, and checks the report and the rejoins since the last call.
func (r *rig) wantAt(at time.Duration, report string, rejoins ...string) {
	r.t.Helper()
	time.Sleep(at - time.Since(r.began))
	synctest.Wait()
	var batches, reasons []string
	for _, w := range r.Report() {
		state := map[bool]string{false: "warming", true: "ready"}[w.Ready]
		if w.Failing {
			state += " and failing"
		}
		batches = append(batches, fmt.Sprint(w.Partitions["t"], " of ", time.UnixMilli(w.Since).Sub(r.began), " ", state))
	}
	slices.Sort(batches)
	for len(r.rejoins) > 0 {
		reasons = append(reasons, <-r.rejoins)
	}
	if got := strings.Join(batches, ", "); got != report || !slices.Equal(reasons, rejoins) {
		r.t.Errorf("at %s: got the report %q and rejoins %q, want %q and %q", at, got, reasons, report, rejoins)
	}
}

func (r *rig) wantPreparing(want ...int32) {
	r.t.Helper()
	if got := slices.Sorted(maps.Keys(r.preparing)); !slices.Equal(got, want) {
		r.t.Errorf("got preparations of %v, want %v", got, want)
	}
}

func TestABatchIsReadyWhenAllPartitionsOfItsOwnerArePrepared(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{1, 0}, []int32{2})
		r.preparing[0]()
		r.wantAt(10*time.Second, "[0 1] of 0s warming, [2] of 0s warming")
		r.preparing[1]()
		r.wantAt(10*time.Second, "[0 1] of 0s ready, [2] of 0s warming", readyReason)
		r.preparing[2]()
		r.wantAt(time.Hour, "[0 1] of 0s ready, [2] of 0s ready", readyReason)
	})
}

func TestLaterAssignmentsNeitherRestartNorExtendAWarmUp(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{0})
		time.Sleep(20 * time.Second)
		r.list(nil, []int32{0, 1})
		r.wantAt(59*time.Second, "[0] of 0s warming, [1] of 20s warming")
		r.wantAt(60*time.Second, "[0] of 0s ready, [1] of 20s warming", expiredReason)
		r.preparing[0]()
		r.wantAt(80*time.Second, "[0] of 0s ready, [1] of 20s ready", expiredReason)
	})
}

func TestACanceledMoveEndsItsWarmUp(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{0, 1}, []int32{2})
		late := maps.Clone(r.preparing)
		r.preparing[0]()
		r.list(nil, []int32{0})
		r.wantPreparing(0)
		r.wantAt(settleTime, "[0] of 0s ready", readyReason)

		r.list(nil, []int32{0, 1, 2})
		r.wantPreparing(0, 1, 2)
		late[1]() // canceled preparations say nothing about the new ones
		late[2]()
		r.wantAt(time.Minute, "[0] of 0s ready, [1 2] of 1s warming")
	})
}

func TestAnAssignedPartitionKeepsItsPreparationButIsNotAwaited(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{0, 1})
		r.list([]int32{0, 1, 2}, []int32{1, 2, -1})
		r.wantPreparing(0, 1)
		r.preparing[0]()
		r.wantAt(time.Hour, "")
	})
}

func TestAStoppedTrackerTriggersNoRebalance(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{0}, []int32{1})
		r.list(nil, []int32{0}, []int32{1})
		r.preparing[0]()
		r.Stop()
		r.preparing[1]()
		r.wantAt(time.Hour, "")
	})
}

func TestAFailingWarmUpDoesNotExpire(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{0, 1}, []int32{2})
		r.failing.Store(new(int32(0)))
		r.wantAt(time.Hour, "[0 1] of 0s warming and failing, [2] of 0s ready", expiredReason)
		r.list(nil, []int32{0, 1}, []int32{2})
		r.wantAt(2*time.Hour, "[0 1] of 0s warming and failing, [2] of 0s ready")
		r.preparing[0]() // the other is only slow
		r.wantAt(2*time.Hour, "[0 1] of 0s ready, [2] of 0s ready", expiredReason)
	})
}

func TestAWarmUpThatFailsAfterItExpiredIsNoLongerReady(t *testing.T) {
	withRig(t, func(r *rig) {
		r.list(nil, []int32{0})
		r.wantAt(time.Minute, "[0] of 0s ready", expiredReason)
		r.failing.Store(new(int32(0)))
		r.wantAt(time.Hour, "[0] of 0s warming and failing")
		r.preparing[0]()
		r.wantAt(time.Hour, "[0] of 0s ready", readyReason)
	})
}
