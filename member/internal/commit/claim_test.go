package commit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// claim returns the token of a Claim that must succeed, and be stored when it returns.
func (r *rig) claim(p *fakePartition) int64 {
	r.t.Helper()
	token, err := r.Claim(r.t.Context(), p)
	if stored := r.cluster.GroupInfo("g").Commits["t"][p.number]; err != nil || memberbytes.ReadOwner(stored.Metadata) != token {
		r.t.Errorf("got the token %d and %v with %+v stored, want a stored token", token, err, stored)
	}
	return token
}

func TestAClaimExceedsTheTokenOfEveryEarlierOwner(t *testing.T) {
	for name, stored := range map[string]int64{"another client": 0, "an earlier generation": 7, "generations restarted": 90 << counterBits} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.overwrite(r.part, 0, fmt.Sprint("earlier", memberbytes.OwnerNote, stored))
			r.part.SetCommitted(kgo.EpochOffset{}) // it has no position yet
			r.part.SetUnknown(true)
			first := r.claim(r.part)
			if floor := int64(r.generation) << counterBits; first <= stored || first < floor {
				t.Errorf("got the token %d, want more than %d, and at least %d", first, stored, floor)
			}
			r.wantStored(r.part, 0)

			r.part = newPartition(0) // the next owner, in the same generation
			r.commitAt(1)
			second := r.claim(r.part)
			r.other.moveTo(1)
			r.commitAt(2)
			if got := memberbytes.ReadOwner(r.stored(r.part).Metadata); second <= first || got != second {
				t.Errorf("got the token %d, and %d in a later commit; want both the same and above %d", second, got, first)
			}
		})
	}
}

func TestAClaimFailsUnlessItsTokenIsReadAndStored(t *testing.T) {
	for want, event := range map[string]func(*rig){
		"UNKNOWN_MEMBER_ID":   func(r *rig) { r.reject(kmsg.OffsetCommit, kerr.UnknownMemberID, 1) },
		"cannot fetch":        func(r *rig) { r.reject(kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress, -1) },
		"grant the principal": func(r *rig) { r.reject(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, -1) },
		"DESCRIBE on the group and the topic": func(r *rig) {
			r.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
		},
		"no offset to commit": func(r *rig) { r.part.moveTo(-1) },
	} {
		withRig(t, want, func(t *testing.T, r *rig) {
			r.part.moveTo(3)
			event(r)
			if _, err := r.Claim(t.Context(), r.part); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want an error with %q", err, want)
			}
			r.wantStored(r.part, -1)
		})
	}
}

func TestWaitingClaimsShareARequest(t *testing.T) {
	withRig(t, "and survive its cancellation", func(t *testing.T, r *rig) {
		r.part.moveTo(0)
		r.other.moveTo(0)
		r.turn.Lock() // as by a commit in flight
		var claims sync.WaitGroup
		claims.Go(func() { r.claim(r.part) })
		claims.Go(func() { r.claim(r.other) })
		r.cluster.ControlKey(int16(kmsg.OffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if got := req.(*kmsg.OffsetCommitRequest).Topics[0].Partitions; len(got) != 2 {
				t.Errorf("got a commit of %+v, want both partitions", got)
			}
			return nil, nil, true
		})
		synctest.Wait()
		r.turn.Unlock()
		synctest.Wait()
		r.Abort()
		claims.Wait()
	})
	withRig(t, "except one that was canceled", func(t *testing.T, r *rig) {
		r.part.moveTo(0)
		r.other.moveTo(0)
		r.turn.Lock()
		var claims sync.WaitGroup
		claims.Go(func() { r.claim(r.other) })
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := r.Claim(ctx, r.part); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
		r.turn.Unlock()
		claims.Wait()
		r.wantStored(r.part, -1)
	})
}
