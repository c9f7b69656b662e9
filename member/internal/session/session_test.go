package session

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestALateRejectionProvesNoDuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d duplicateDetector
		d.observe(kerr.FencedInstanceID, "me", time.Time{}, 10*time.Second)
		time.Sleep(time.Hour)
		if d.observe(kerr.FencedInstanceID, "me", time.Time{}, 10*time.Second) {
			t.Error("got a duplicate after two rejections, want the member to keep joining")
		}
	})
}

func TestAMemberThatHoldsItsOwnInstanceIDIsNoDuplicate(t *testing.T) {
	for owner, want := range map[string]bool{"me": false, "other": true} {
		synctest.Test(t, func(t *testing.T) {
			var d duplicateDetector
			err := fmt.Errorf("%w: Static member me with instance id i cannot join the group because the instance id is owned by %s member", kerr.UnreleasedInstanceID, owner)
			for range 100 {
				d.observe(err, "me", time.Time{}, 10*time.Second)
				time.Sleep(5 * time.Second)
			}
			if got := d.observe(err, "me", time.Time{}, 10*time.Second); got != want {
				t.Errorf("owned by %s: got duplicate %t, want %t", owner, got, want)
			}
		})
	}
}

func TestOnlyAClassicMemberGetsANewLeaseAfterOwningNothing(t *testing.T) {
	for kip848, want := range map[bool]error{false: lease.ErrUnconfirmed, true: nil} {
		s := New(Config{})
		s.usesKIP848.Store(kip848)
		s.keeper.Admit(lease.Admission{})
		before, _ := s.Lease()
		s.Idle()
		s.keeper.Admit(lease.Admission{Classic: !kip848})
		if after, suspended := s.Lease(); (after == before) != kip848 || suspended != want {
			t.Errorf("KIP-848 %t: got the same lease %t, suspended by %v; want %t, %v", kip848, after == before, suspended, kip848, want)
		}
	}
}
