package consume

import (
	"context"
	"errors"
	"testing"

	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestCancelDrainsReleasesOnlyRevokedPartitions(t *testing.T) {
	withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
		call, shuttingDown, reassigned := f.begin(t), f.assign(1, 1), f.assign(2, 1)
		f.p.setPhase(draining, nil)
		shuttingDown.setPhase(draining, nil)
		f.CancelDrains(map[string][]int32{"t": {0, 2}}, lease.ErrLost)

		if cause := context.Cause(call); !errors.Is(cause, lease.ErrLost) {
			t.Errorf("got the cause %v, want ErrLost", cause)
		}
		for p, want := range map[*partition]bool{f.p: true, shuttingDown: false, reassigned: false} {
			if got := p.Offsets().Released; got != want {
				t.Errorf("%v: got released %t, want %t", p.id, got, want)
			}
		}
	})
}
