package membership

import (
	"testing"
	"testing/synctest"
	"time"
)

// rebalance records a whole classic rebalance.
func rebalance(t *Tracker, generation int32, serverSide bool) (downgraded bool) {
	t.BeginJoin()
	t.EndJoin(serverSide)
	t.BeginSync(Identity{"m", generation})
	return t.EndSync()
}

func TestDowngradeIsReportedOnceIfItInterruptedARebalance(t *testing.T) {
	for name, c := range map[string]struct {
		before, probed, after bool // whether the group was server-side
		step                  int32
		want                  bool
	}{
		"during a rebalance":   {before: true, step: 2, want: true},
		"seen only by a probe": {probed: true, step: 2, want: true},
		"in a stable group":    {before: true, step: 1},
		"stays server-side":    {before: true, after: true, step: 2},
		"never server-side":    {step: 2},
	} {
		var tracker Tracker
		rebalance(&tracker, 5, c.before)
		tracker.SetGroupType(c.probed)
		if got := rebalance(&tracker, 5+c.step, c.after); got != c.want {
			t.Errorf("%s: got a downgrade: %t, want %t", name, got, c.want)
		}
		if rebalance(&tracker, 20, c.after) {
			t.Errorf("%s: got a downgrade in the next rebalance, want none", name)
		}
	}
}

func TestConversionMayFreePartitionsUnlessALeaderHasAssignedThem(t *testing.T) {
	var tracker Tracker
	for _, step := range []struct {
		name   string
		change func()
		want   bool
	}{
		{"a rebalance", func() { rebalance(&tracker, 1, false) }, false},
		{"a JoinGroup", tracker.BeginJoin, false},
		{"a failed SyncGroup", func() { tracker.BeginSync(Identity{"m", 2}) }, true},
		{"the next rebalance", func() { rebalance(&tracker, 3, false) }, false},
		{"an assignment by the broker", func() { rebalance(&tracker, 4, true) }, true},
		{"the return to classic", func() { tracker.SetGroupType(false) }, true},
		{"the rebalance after it", func() { rebalance(&tracker, 5, false) }, false},
		{"a lost JoinGroup response", tracker.LoseJoin, true},
		{"the repeated JoinGroup and its SyncGroup", func() { rebalance(&tracker, 6, false) }, false},
		{"a JoinGroup response that was cut off after its header", func() { tracker.EndJoin(false) }, true},
	} {
		step.change()
		if got := tracker.State().ConversionMayFreePartitions(); got != step.want {
			t.Errorf("after %s: got %t, want %t", step.name, got, step.want)
		}
	}
}

func TestStateFollowsAFallbackAndAConversion(t *testing.T) {
	var tracker Tracker
	for i, step := range []struct {
		do       func()
		protocol Protocol
		phase    Phase
	}{
		{func() { tracker.UseConsumerProtocol() }, Consumer, Settled},
		{tracker.BeginJoin, Classic, Joining},
		{func() { rebalance(&tracker, 9, true) }, Converted, Revoking},
		{tracker.Settle, Converted, Settled},
		{tracker.BeginJoin, Converted, Joining},
		{func() { rebalance(&tracker, 1, false) }, Classic, Revoking},
	} {
		step.do()
		if got := tracker.State(); got.Protocol != step.protocol || got.Phase != step.phase {
			t.Errorf("step %d: got %+v, want protocol %d in phase %d", i, got, step.protocol, step.phase)
		}
	}
	if got := tracker.State(); got.Synced.Generation != 1 {
		t.Errorf("got %+v, want generation 1", got)
	}
}

func TestConversionIsTimedAcrossRebalances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tracker Tracker
		for i, step := range []struct {
			do   func()
			want time.Duration // a second later
		}{
			{func() { rebalance(&tracker, 1, false) }, 0},
			{func() { tracker.SetGroupType(true) }, time.Second},
			{func() { rebalance(&tracker, 2, true) }, 2 * time.Second},
			{func() { tracker.SetGroupType(false) }, 0},
			{func() { rebalance(&tracker, 3, true) }, time.Second},
			{func() { tracker.UseConsumerProtocol() }, 0},
		} {
			step.do()
			time.Sleep(time.Second)
			if got := tracker.ConvertedFor(); got != step.want {
				t.Errorf("step %d: got %s, want %s", i, got, step.want)
			}
		}
	})
}
