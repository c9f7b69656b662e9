package handover

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// A rig is a Handover, and the member as the leader sees it.
type rig struct {
	*Handover
	owned   int
	refused map[string][]int32
	log     capture.Log

	encoded []byte
	seen    assign.Member
	now     bool // the last update triggered a rebalance
}

func newRig(owned int, traits memberbytes.Traits) *rig {
	r := &rig{owned: owned}
	r.Handover = New(Config{
		Traits:  traits,
		Owned:   func() int { return r.owned },
		Refused: func() map[string][]int32 { return r.refused },
		Logger:  slog.New(slog.NewTextHandler(&r.log, nil)),
		Send: func(encoded []byte, now bool) {
			traits, _ := memberbytes.ParseTraits(encoded)
			groupmeta.ApplyTraits(traits, &r.seen)
			r.encoded, r.now = encoded, now
		},
	})
	return r
}

// drain returns how long Drain takes with a timeout of a minute.
func (r *rig) drain(t *testing.T, awaitsID bool) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	began := time.Now()
	r.Drain(ctx, func() bool { return awaitsID })
	return time.Since(began)
}

func TestDrainWaitsWhileAnotherMemberMayTakeAPartition(t *testing.T) {
	both := []assign.TopicPartitions{{Topic: "a", Partitions: []int32{0}}, {Topic: "b", Partitions: []int32{0}}}
	for name, c := range map[string]struct {
		owned    int
		awaitsID bool
		event    func(*rig) // after a second
		want     time.Duration
	}{
		"no assignment arrives":             {2, false, func(*rig) {}, time.Minute},
		"the last partition is revoked":     {2, false, func(r *rig) { r.Emptied() }, time.Second},
		"nobody takes a partition":          {2, false, func(r *rig) { r.Assigned(r.encoded, both, false) }, time.Second},
		"the successors are warming up":     {2, false, func(r *rig) { r.Assigned(r.encoded, both, true) }, time.Minute},
		"the leader has not seen the drain": {2, false, func(r *rig) { r.Assigned(nil, both, false) }, time.Minute},
		"one partition moves":               {2, false, func(r *rig) { r.Assigned(r.encoded, both[:1], false) }, time.Minute},
		"all move, but are not revoked yet": {2, false, func(r *rig) { r.Assigned(r.encoded, nil, false) }, time.Minute},
		"the member was evicted":            {2, false, func(r *rig) { r.owned = 0; r.Assigned(nil, nil, true) }, time.Second},
		"no partitions":                     {0, false, func(*rig) {}, 0},
		"a static member awaits its ID":     {0, true, func(r *rig) { r.Assigned(nil, both, false) }, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(0, memberbytes.Traits{})
				r.Assigned(nil, nil, false) // earlier rebalances must not count
				r.Emptied()
				r.owned = c.owned
				took := make(chan time.Duration)
				go func() { took <- r.drain(t, c.awaitsID) }()
				time.Sleep(time.Second)
				synctest.Wait()
				c.event(r)
				if got := <-took; got != c.want {
					t.Errorf("Drain took %s, want %s", got, c.want)
				}
				if want := c.owned > 0; r.seen.Draining != want || r.now != want {
					t.Errorf("got draining %t and a rebalance %t, want %t for both", r.seen.Draining, r.now, want)
				}
			})
		})
	}
}

func TestDrainDoesNotWaitIfItsRequestDoesNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(1, memberbytes.Traits{Labels: map[string]string{"big": strings.Repeat("y", memberbytes.MaxTraits)}})
		if took := r.drain(t, false); took != 0 || !strings.Contains(r.log.String(), "cannot request a partition handover") {
			t.Errorf("Drain took %s and logged %q, want 0s and a warning", took, &r.log)
		}
	})
}

func TestNoUpdateOverwritesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(1, memberbytes.Traits{Capacity: 1})
		want := func(after string, capacity float64, draining, now bool) {
			t.Helper()
			if m := r.seen; m.Capacity != capacity || m.Draining != draining || len(m.Refused) != len(r.refused) || r.now != now {
				t.Errorf("after %s: got %+v and a rebalance %t, want capacity %v, draining %t, refused %v and %t", after, m, r.now, capacity, draining, r.refused, now)
			}
		}
		r.refused = map[string][]int32{"t": {0}}
		r.RefusedChanged(false)
		want("a stall", 1, false, false)
		r.drain(t, false)
		want("Drain", 1, true, true)
		if err := r.SetTraits(memberbytes.Traits{Capacity: 2}); err != nil {
			t.Fatal(err)
		}
		want("SetTraits", 2, true, true)
		r.refused = nil
		r.RefusedChanged(true)
		want("a recovery", 2, true, true)
		if r.log.String() != "" {
			t.Errorf("got the log %q, want none", &r.log)
		}
	})
}
