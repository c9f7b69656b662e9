package member

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestALateRejectionProvesNoDuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := timedMember(new([]Event))
		m.session.isDuplicate(kerr.FencedInstanceID, "me", time.Time{})
		time.Sleep(time.Hour)
		if m.session.isDuplicate(kerr.FencedInstanceID, "me", time.Time{}) {
			t.Error("got a duplicate after two rejections, want the member to keep joining")
		}
	})
}

func TestAMemberThatHoldsItsOwnInstanceIDIsNoDuplicate(t *testing.T) {
	for owner, want := range map[string]bool{"me": false, "other": true} {
		synctest.Test(t, func(t *testing.T) {
			m, _ := timedMember(new([]Event))
			err := fmt.Errorf("%w: Static member me with instance id i cannot join the group because the instance id is owned by %s member", kerr.UnreleasedInstanceID, owner)
			for range 100 {
				m.session.isDuplicate(err, "me", time.Time{})
				time.Sleep(5 * time.Second)
			}
			if got := m.session.isDuplicate(err, "me", time.Time{}); got != want {
				t.Errorf("owned by %s: got duplicate %t, want %t", owner, got, want)
			}
		})
	}
}
