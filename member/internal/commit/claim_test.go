package commit

import (
	"context"
	"errors"
	"fmt"
	"math"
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
	if stored := r.cluster.GroupInfo("g").Commits["t"][p.number]; err != nil || memberbytes.OffsetMetadata(stored.Metadata).Owner() != token {
		r.t.Errorf("got the token %d and %v with %+v stored, want a stored token", token, err, stored)
	}
	return token
}

const decade = 10 * 365 * 24 * time.Hour

func TestAClaimExceedsTheTokenOfEveryEarlierOwner(t *testing.T) {
	for name, earlier := range map[string]func() int64{
		"another client":          func() int64 { return 0 },
		"a version without clock": func() int64 { return 90 << counterBits },
		"a clock that is behind":  func() int64 { return time.Now().Add(-decade).UnixMicro() },
		"a clock that is ahead":   func() int64 { return time.Now().Add(decade).UnixMicro() },
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			stored := earlier()
			r.overwrite(r.part, 0, memberbytes.OffsetMetadata("earlier").WithOwner(stored))
			r.part.SetCommitted(kgo.EpochOffset{}) // it has no position yet
			r.part.SetUnknown(true)
			first := r.claim(r.part)
			if floor := time.Now().UnixMicro(); first <= stored || first < floor {
				t.Errorf("got the token %d, want more than %d, and at least %d", first, stored, floor)
			}
			r.wantStored(r.part, 0)

			r.part = newPartition(0) // the next owner, in the same generation
			r.commitAt(1)
			second := r.claim(r.part)
			r.other.moveTo(1)
			r.commitAt(2)
			if got := memberbytes.OffsetMetadata(r.stored(r.part).Metadata).Owner(); second <= first || got != second {
				t.Errorf("got the token %d, and %d in a later commit; want both the same and above %d", second, got, first)
			}
		})
	}
}

// Owners take turns, with clocks that disagree by decades and with the formula of versions that have no clock.
func TestTokensIncreaseAcrossClocksAndVersions(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	owners := []func(stored int64) int64{func(stored int64) int64 { return max(stored+1, 5<<counterBits) }}
	for _, skew := range []time.Duration{-7 * decade, -decade, 0, decade, 20 * decade} {
		owners = append(owners, func(stored int64) int64 { return nextOwnerToken(stored, 5, now.Add(skew)) })
	}
	for i, first := range owners {
		for j, second := range owners {
			earlier := first(0)
			later := second(memberbytes.OffsetMetadata("m").WithOwner(earlier).Owner())
			if earlier < 5<<counterBits || later <= earlier || later >= 1<<53 {
				t.Errorf("owners %d and %d got the tokens %d and %d, want them to increase from the generation, below 2^53", i, j, earlier, later)
			}
		}
	}
}

func TestAClaimExceedsALostToken(t *testing.T) {
	for name, c := range map[string]struct {
		skew     time.Duration // of the earlier owner's clock
		reported bool          // by Start
	}{
		"the same clock":          {0, false},
		"a clock that was behind": {-decade, false},
		"a clock that was ahead":  {decade, true},
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			lost := nextOwnerToken(0, 1000, time.Now().Add(c.skew))
			time.Sleep(time.Millisecond)
			r.part.moveTo(0)
			token := r.claim(r.part)
			if c.reported {
				r.Exceed(t.Context(), r.part, lost)
				token = r.claim(r.part)
			}
			if token <= lost {
				t.Errorf("got the token %d, want more than %d", token, lost)
			}
		})
	}
}

func TestExceedIgnoresLowAndUnstorableTokens(t *testing.T) {
	for _, reported := range []int64{-1, 7, memberbytes.MaxToken, math.MaxInt64} {
		withRig(t, fmt.Sprint(reported), func(t *testing.T, r *rig) {
			r.part.moveTo(0)
			first := r.claim(r.part)
			r.Exceed(t.Context(), r.part, reported)
			if second := r.claim(r.part); second != first+1 {
				t.Errorf("got the token %d, want %d", second, first+1)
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
		r.requestMu.Lock() // as by a commit in flight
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
		r.requestMu.Unlock()
		synctest.Wait()
		r.Abort()
		claims.Wait()
	})
	withRig(t, "except one that was canceled", func(t *testing.T, r *rig) {
		r.part.moveTo(0)
		r.other.moveTo(0)
		r.requestMu.Lock()
		var claims sync.WaitGroup
		claims.Go(func() { r.claim(r.other) })
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := r.Claim(ctx, r.part); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
		r.requestMu.Unlock()
		claims.Wait()
		r.wantStored(r.part, -1)
	})
}
