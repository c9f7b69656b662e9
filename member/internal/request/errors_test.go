package request

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestErrorClasses(t *testing.T) {
	type classes struct{ outOfGroup, fatal, rejected bool }
	for err, want := range map[error]classes{
		context.DeadlineExceeded:      {},
		kerr.NotCoordinator:           {},
		kgo.ErrClientClosed:           {outOfGroup: true},
		kerr.UnknownMemberID:          {outOfGroup: true, fatal: true},
		kerr.RebalanceInProgress:      {fatal: true},
		kerr.GroupAuthorizationFailed: {fatal: true, rejected: true},
	} {
		wrapped := fmt.Errorf("request: %w", err)
		if got := (classes{IsOutOfGroup(wrapped), IsFatal(wrapped), IsRejected(wrapped)}); got != want {
			t.Errorf("%v: got %+v, want %+v", err, got, want)
		}
	}
}
