package session

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// joinConverted returns a member that has its assignment from the broker. Its probes get the error code:
// UNKNOWN_MEMBER_ID while the group has server-side assignment, and 0 after a downgrade.
func (g *group) joinConverted(probe int16) *consumer {
	g.t.Helper()
	m := g.join()
	m.membership.EndJoin(true)
	intercept(g, func(*kmsg.OffsetFetchRequest) kmsg.Response {
		return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", ErrorCode: probe}}}
	})
	return m
}

func TestFallbackChecksTheGroupTypeBeforeStartingNewPartitions(t *testing.T) {
	for name, c := range map[string]struct {
		probe int16
		want  error
	}{
		"downgraded":               {0, errLeftOver},
		"still server-side":        {kerr.UnknownMemberID.Code, nil},
		"the probe is not allowed": {kerr.GroupAuthorizationFailed.Code, nil},
		"the group is loading":     {kerr.CoordinatorLoadInProgress.Code, context.DeadlineExceeded},
	} {
		inGroup(t, name, fallback, func(t *testing.T, g *group) {
			m := g.joinConverted(c.probe)
			ctx, cancel := context.WithTimeout(t.Context(), timeout/2)
			defer cancel()
			m.NoteNewPartitions()
			if err := m.CheckNewPartitions(ctx); !errors.Is(err, c.want) {
				t.Errorf("CheckNewPartitions returned %v, want %v", err, c.want)
			}
			if got, want := m.HasRejectedAssignment(), errors.Is(c.want, errLeftOver); got != want {
				t.Errorf("HasRejectedAssignment returned %t, want %t", got, want)
			}
		})
	}
}

// If the probe is wrong about a broker, the member must not rejoin forever.
func TestFallbackRejectsAnAssignmentOnlyOnce(t *testing.T) {
	inGroup(t, "", fallback, func(t *testing.T, g *group) {
		m := g.joinConverted(0)
		for i, want := range []error{errLeftOver, nil} {
			m.NoteNewPartitions()
			if err := m.CheckNewPartitions(t.Context()); !errors.Is(err, want) {
				t.Errorf("check %d returned %v, want %v", i+1, err, want)
			}
		}
	})
}

func TestFallbackRejoinsOnlyAfterADowngrade(t *testing.T) {
	for name, c := range map[string]struct {
		probe int16
		want  int32
	}{
		"downgraded":        {0, 1},
		"still server-side": {kerr.UnknownMemberID.Code, 0},
	} {
		inGroup(t, name, fallback, func(t *testing.T, g *group) {
			m := g.joinConverted(c.probe)
			_, before := m.client.GroupMetadata()
			pass(2 * timeout)
			_, after := m.client.GroupMetadata()
			if got := after - before; got != c.want {
				t.Errorf("got %d rebalances, want %d", got, c.want)
			}
		})
	}
}
