package commit

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func (r *rig) wantBound(p *fakePartition, offset, bound int64) {
	r.t.Helper()
	stored := r.stored(p)
	if _, got := memberbytes.OffsetMetadata(stored.Metadata).Fence(); stored.Offset != offset || got != bound {
		r.t.Errorf("got %+v for %v, want offset %d with the token bound %d", stored, p.ID(), offset, bound)
	}
}

func TestACommitNamesItsWriterEvenWithoutAToken(t *testing.T) {
	withRig(t, "", func(t *testing.T, r *rig) {
		r.commitAt(1)
		writer, token := memberbytes.OffsetMetadata(r.stored(r.part).Metadata).Fence()
		if writer != r.member || token != 0 {
			t.Errorf("got the writer %q and the token %d, want %q and 0", writer, token, r.member)
		}
	})
}

func TestACommitPreservesTheStoredTokens(t *testing.T) {
	metadata := memberbytes.OffsetMetadata("earlier").WithFence(90).WithOwner(7)
	withRig(t, "after a failed read", func(t *testing.T, r *rig) {
		r.overwrite(r.part, 0, metadata)
		inherited := make(map[Partition]memberbytes.OffsetMetadata)
		r.cfg.Stored = func(p Partition, metadata memberbytes.OffsetMetadata) { inherited[p] += metadata }
		time.AfterFunc(2*time.Minute, r.reject(kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress, -1).Remove)
		r.commitAt(1)
		r.syncAs(r.member, r.generation)
		r.other.moveTo(1)
		r.commitAt(2)
		r.wantBound(r.part, 2, 90)
		r.wantBound(r.other, 1, 90)
		if got := [2]int64{memberbytes.OffsetMetadata(r.stored(r.part).Metadata).Owner(), memberbytes.OffsetMetadata(r.stored(r.other).Metadata).Owner()}; got != [2]int64{7, 0} {
			t.Errorf("got the owners' tokens %v, want [7 0]", got)
		}
		if got := inherited[r.part]; got != metadata {
			t.Errorf("Stored got %q, want %q once", got, metadata)
		}
	})
	withRig(t, "when a term's token is stored after a failed read", func(t *testing.T, r *rig) {
		r.overwrite(r.part, 0, metadata)
		r.part.SetCommitted(kgo.EpochOffset{})
		r.StoreToken(r.term(50), r.plan(), nil)
		time.AfterFunc(2*time.Minute, r.reject(kmsg.OffsetFetch, kerr.CoordinatorLoadInProgress, -1).Remove)
		r.start()
		time.Sleep(3 * time.Minute)
		r.wantBound(r.part, 0, 90)
		if got := memberbytes.OffsetMetadata(r.stored(r.part).Metadata).Owner(); got != 7 {
			t.Errorf("got the owner's token %d, want 7", got)
		}
	})
	withRig(t, "unless the member may not read them", func(t *testing.T, r *rig) {
		r.reject(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, -1)
		r.commitAt(1)
		r.wantStored(r.part, 1)
	})
}

// term returns a term in the rig's generation.
func (r *rig) term(token int64) *leadership.Term {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Hour)
	r.t.Cleanup(cancel)
	term := leadership.New(ctx, leadership.Info{Member: r.member, Generation: r.generation}, nil)
	term.Bind(leadership.Binding{Lease: lease.New(kgox.Settings{Session: time.Hour, Rebalance: time.Hour}, time.Now())})
	term.SetToken(token)
	return term
}

// plan returns the member's share of a plan.
func (r *rig) plan(partitions ...int32) func() (int32, []assign.TopicPartitions) {
	return func() (int32, []assign.TopicPartitions) {
		return r.generation, []assign.TopicPartitions{{Topic: "t", Partitions: partitions}}
	}
}

func TestATermsTokenIsStoredWithoutMovingAnOffset(t *testing.T) {
	for name, failures := range map[string]int{"at once": 0, "after a rebalance": 2} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.overwrite(r.other, 0, memberbytes.OffsetMetadata("earlier").WithOwner(7))
			if failures > 0 {
				r.reject(kmsg.OffsetCommit, kerr.RebalanceInProgress, failures)
			}
			r.StoreToken(r.term(50), r.plan(0, 1), nil)
			r.wantBound(r.other, 0, 50)
			r.wantStored(r.part, -1)
			if got := memberbytes.OffsetMetadata(r.stored(r.other).Metadata).Owner(); got != 7 {
				t.Errorf("got the owner's token %d, want 7", got)
			}
			r.commitAt(1)
			r.wantBound(r.part, 1, 50)
		})
	}
}

func TestATokenThatCannotBeStoredYetIsStoredDuringItsTerm(t *testing.T) {
	reject := func(key kmsg.Key, err *kerr.Error) func(*rig) {
		return func(r *rig) { time.AfterFunc(2*time.Minute, r.reject(key, err, -1).Remove) }
	}
	for name, c := range map[string]struct {
		event      func(*rig)
		partitions []int32
		delay      time.Duration // of the term
	}{
		"no partition":      {func(*rig) {}, nil, 0},
		"no offset":         {func(*rig) {}, []int32{0}, 0},
		"commit rejected":   {reject(kmsg.OffsetCommit, kerr.GroupAuthorizationFailed), []int32{1}, 0},
		"read rejected":     {reject(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed), []int32{1}, 0},
		"endless rebalance": {reject(kmsg.OffsetCommit, kerr.RebalanceInProgress), []int32{1}, 90 * time.Second},
		"an outdated plan":  {func(r *rig) { r.generation-- }, []int32{1}, 90 * time.Second},
		"no assignment yet": {func(r *rig) { r.generation = -1 }, nil, 90 * time.Second},
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.other.moveTo(0)
			r.final()
			c.event(r)
			began := time.Now()
			r.StoreToken(r.term(50), r.plan(c.partitions...), nil)
			if took := time.Since(began); took != c.delay {
				t.Fatalf("the term was delayed by %s, want %s", took, c.delay)
			}
			r.start()
			time.Sleep(4 * time.Minute)
			r.wantBound(r.other, 0, 50)
			r.wantStored(r.part, -1)
		})
	}
}

func TestDueTokenNeverCreatesOrMovesAnOffset(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(*rig)
		offset, bound int64
		commits       int32
	}{
		"unchanged": {func(*rig) {}, 5, 50, 1},
		"moved":     {func(r *rig) { r.overwrite(r.part, 9, "") }, 9, 0, 0},
		"rewound":   {func(r *rig) { r.overwrite(r.part, 2, "") }, 2, 0, 0},
		"deleted":   {(*rig).recreate, -1, 0, 0},
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.commitAt(5)
			c.change(r)
			var commits atomic.Int32
			r.cfg.Annotate = func(*kmsg.OffsetCommitRequest) { commits.Add(1) }
			r.start()
			r.RaiseToken(50)
			r.StoreTokenSoon()
			r.wantBound(r.part, c.offset, c.bound)
			time.Sleep(time.Minute)
			r.wantStored(r.other, -1)
			if got := commits.Load(); got != c.commits {
				t.Errorf("got %d commits, want %d", got, c.commits)
			}
		})
	}
}

func TestDueTokenSkipsAnOffsetThatHasMoved(t *testing.T) {
	for moved := range 2 {
		withRig(t, "", func(t *testing.T, r *rig) {
			parts := []*fakePartition{r.part, r.other}
			r.other.moveTo(5)
			r.commitAt(5)
			r.overwrite(parts[moved], 9, "")
			r.start()
			r.RaiseToken(50)
			r.StoreTokenSoon()
			r.wantBound(parts[moved], 9, 0)
			r.wantBound(parts[1-moved], 5, 50)
		})
	}
}

func TestStoreTokenWaitsForACommitInFlight(t *testing.T) {
	withRig(t, "and says so", func(t *testing.T, r *rig) {
		r.commitAt(1)
		r.requestMu.Lock()
		blocked := make(chan struct{})
		go r.StoreToken(r.term(50), r.plan(0), func() { close(blocked) })
		<-blocked
		synctest.Wait()
		r.overwrite(r.part, 2, memberbytes.OffsetMetadata(r.member).WithFence(int64(r.generation)))
		r.requestMu.Unlock()
		r.wantBound(r.part, 2, 50)
	})
}
