package kafkatest

import (
	"context"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A heldSync is a follower's SyncGroup request that kfake has not yet seen.
type heldSync struct {
	release context.CancelFunc
	passed  chan struct{} // closed when kfake gets the request
}

// HoldFollowerSyncs keeps each follower's SyncGroup request from kfake until the leader's arrives, or the generation
// ends. If kfake removes a member that waits in SyncGroup, it miscounts the members that have joined, and the group
// may never complete another rebalance.
func (c *Cluster) HoldFollowerSyncs(t testing.TB) {
	var holding sync.WaitGroup
	t.Cleanup(holding.Wait) // GroupInfo would block on a closed cluster

	held := make(map[string][]heldSync) // by group; kfake runs one control function at a time

	holdFollower := func(request *kmsg.SyncGroupRequest) {
		isOver := func(group *kfake.GroupInfo) bool {
			return group == nil || group.State != "CompletingRebalance" || group.Epoch != request.Generation
		}
		if t.Context().Err() != nil || isOver(c.GroupInfo(request.Group)) {
			return
		}
		ctx, release := context.WithCancel(t.Context())
		defer release()
		passed := make(chan struct{})
		defer close(passed)
		held[request.Group] = append(held[request.Group], heldSync{release, passed})
		holding.Add(1)
		c.SleepControl(func() {
			defer holding.Done()
			_, _ = c.WaitGroupInfo(ctx, request.Group, isOver) // an error means that it was released
		})
	}

	// The followers go first, so that they get their assignments even if the leader rejoins at once.
	releaseFollowers := func(group string) {
		followers := held[group]
		delete(held, group)
		if len(followers) == 0 {
			return
		}
		c.SleepControl(func() {
			for _, follower := range followers {
				follower.release()
				<-follower.passed
			}
		})
	}

	c.ControlKey(kmsg.SyncGroup.Int16(), func(req kmsg.Request) (_ kmsg.Response, _ error, handled bool) {
		request := req.(*kmsg.SyncGroupRequest)
		if len(request.GroupAssignment) == 0 {
			holdFollower(request)
		} else {
			releaseFollowers(request.Group)
		}
		return nil, nil, false
	})
}
