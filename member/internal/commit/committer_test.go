package commit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestOnlyAChangedPositionOfAnOwnedPartitionIsPending(t *testing.T) {
	at := func(offset int64) kgo.EpochOffset { return kgo.EpochOffset{Offset: offset} }
	for offsets, want := range map[Offsets]bool{
		{Position: at(0), Committed: at(-1)}: true,
		{Position: at(3), Committed: at(5)}:  true, // the log was truncated
		{Position: at(5), Committed: at(5)}:  false,
		{Position: at(-1), Committed: at(5)}: false,
		{Position: at(5), Revoking: true}:    true,
		{Position: at(5), Released: true}:    false,
		{Position: at(5), Unknown: true}:     false,
		{Position: at(5), Deleted: true}:     false,
	} {
		if _, got := pending(&fakePartition{offsets: offsets}); got != want {
			t.Errorf("%+v: got pending %t, want %t", offsets, got, want)
		}
	}
}

func TestAFailedCommitStaysPendingUnlessTheTopicIsUnknown(t *testing.T) {
	type results = []kmsg.OffsetCommitResponseTopicPartition
	busy := kerr.RebalanceInProgress
	for name, c := range map[string]struct {
		results results
		pending [2]bool
		err     string
	}{
		"success":          {results{{}, {Partition: 1}}, [2]bool{}, "<nil>"},
		"one fails":        {results{{ErrorCode: busy.Code}, {Partition: 1}}, [2]bool{true, false}, "t[0]: " + busy.Message},
		"unknown topic":    {results{{ErrorCode: kerr.UnknownTopicOrPartition.Code}, {Partition: 1, ErrorCode: busy.Code}}, [2]bool{false, true}, "t[0]: UNKNOWN_TOPIC_OR"},
		"unknown topic ID": {results{{}, {Partition: 1, ErrorCode: kerr.UnknownTopicID.Code}}, [2]bool{}, "t[1]: UNKNOWN_TOPIC_ID"},
		"wrong partition":  {results{{}, {Partition: 2}}, [2]bool{false, true}, "t[1]: missing"},
	} {
		parts, id := []Partition{newPartition(0), newPartition(1)}, [16]byte{1}
		offsets := map[Partition]kgo.EpochOffset{parts[0]: {Offset: 10}, parts[1]: {Offset: 20}}
		for p, offset := range offsets {
			p.(*fakePartition).offsets.Position = offset
		}
		err := applyResponse(parts, offsets,
			&kmsg.OffsetCommitRequest{Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", TopicID: id}}},
			&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{TopicID: id, Partitions: c.results}}})
		var got [2]bool
		for i, p := range parts {
			_, got[i] = pending(p)
		}
		if got != c.pending || !strings.HasPrefix(fmt.Sprint(err), c.err) {
			t.Errorf("%s: got %v and pending %v, want %s and %v", name, err, got, c.err, c.pending)
		}
	}
}

func TestNothingIsCommittedForAReleasedPartitionOrADeletedTopic(t *testing.T) {
	for path, commit := range map[string]func(*rig){
		"final":   func(r *rig) { r.commitAt(4) },
		"audit":   func(r *rig) { r.stray(); r.part.SetCommitted(kgo.EpochOffset{Offset: 4}); r.final() },
		"renewal": func(r *rig) { r.tracker().UseConsumerProtocol(); r.final() },
		"claim":   func(r *rig) { _, _ = r.Claim(r.t.Context(), r.part) },
		"token":   func(r *rig) { r.StoreTokenSoon(); r.storeDueToken(r.t.Context(), r.cfg.Partitions()) },
	} {
		for _, state := range []string{"owned", "released", "deleted"} {
			withRig(t, path+"/"+state, func(t *testing.T, r *rig) {
				r.commitAt(3)
				time.Sleep(finalRenewAge)
				r.part.update(func(o *Offsets) { o.Released, o.Deleted = state == "released", state == "deleted" })
				commit(r)
				if got, want := time.Since(r.stored(r.part).At) == 0, state == "owned"; got != want {
					t.Errorf("got a commit: %t, want %t", got, want)
				}
			})
		}
	}
}

func TestAPreparedCommitIsNotSentAfterALoss(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*rig) // after the offsets were picked
		want  int64
	}{
		"released": {func(r *rig) { r.part.update(func(o *Offsets) { o.Released = true }) }, -1},
		"lost":     {func(r *rig) { r.cfg.Suspended = func() error { return lease.ErrLost } }, -1},
		"expired":  {func(r *rig) { r.cfg.Suspended = func() error { return lease.ErrExpired } }, 3}, // the coordinator decides
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.cfg.Stored = func(Partition, memberbytes.OffsetMetadata) { c.event(r) }
			began := time.Now()
			r.commitAt(3)
			r.wantStored(r.part, c.want)
			if took := time.Since(began); took > 0 {
				t.Errorf("Final took %s, want no retry", took)
			}
		})
	}
}

func TestRunCommitsAtMostOncePerInterval(t *testing.T) {
	withRig(t, "5s", func(t *testing.T, r *rig) {
		var expired atomic.Bool
		r.cfg.Suspended = func() error { return map[bool]error{true: lease.ErrExpired}[expired.Load()] }
		r.start()
		for _, step := range []struct {
			position int64
			notify   bool
			expired  bool
			wait     time.Duration
			want     int64
		}{
			{position: -1, notify: true, wait: time.Second, want: -1},
			{position: 1, notify: true, want: 1}, // at once after a quiet time
			{position: 2, notify: true, wait: 4 * time.Second, want: 1},
			{position: 3, wait: time.Second, want: 3},
			{position: 3, wait: 10 * time.Second, want: 3},
			{position: 4, wait: 5 * time.Second, want: 4}, // progress within a handler call
			{position: 5, notify: true, expired: true, wait: time.Minute, want: 4},
			{position: 5, notify: true, want: 5},
		} {
			expired.Store(step.expired)
			r.part.moveTo(step.position)
			if step.notify {
				r.Notify()
			}
			time.Sleep(step.wait)
			r.wantStored(r.part, step.want)
		}
	})
	withRig(t, "which includes a slow commit", func(t *testing.T, r *rig) {
		r.cfg.Annotate = func(*kmsg.OffsetCommitRequest) { time.Sleep(2 * time.Second) }
		r.part.moveTo(1)
		r.Notify()
		r.start()
		time.Sleep(time.Second)
		r.part.moveTo(2)
		time.Sleep(6 * time.Second)
		r.wantStored(r.part, 2)
	})
}

func TestRunReportsAFailedCommitAndRetriesWithBackoff(t *testing.T) {
	withRig(t, "rejected", func(t *testing.T, r *rig) {
		r.start()
		for offset := range int64(2) { // the attempts are counted again after a success
			r.reject(kmsg.OffsetCommit, kerr.GroupAuthorizationFailed, 3)
			r.part.moveTo(offset)
			r.Notify()
			for attempt := 1; attempt <= 3; attempt++ {
				if e := <-r.failures; e.Attempt != attempt || !errors.Is(e.Err, kerr.GroupAuthorizationFailed) {
					t.Errorf("got attempt %d with %v, want %d with GROUP_AUTHORIZATION_FAILED", e.Attempt, e.Err, attempt)
				}
			}
			r.wantStored(r.part, offset-1)
			time.Sleep(time.Second)
			r.wantStored(r.part, offset)
			time.Sleep(r.cfg.Interval)
		}
		synctest.Wait()
		if !errors.Is(r.part.failure, kerr.GroupAuthorizationFailed) {
			t.Errorf("got the failure %v for the partition's health, want GROUP_AUTHORIZATION_FAILED", r.part.failure)
		}
	})
}

func TestFinalRetriesWhileTheMemberIsInTheGroup(t *testing.T) {
	for refusal, want := range map[*kerr.Error]int64{
		kerr.RebalanceInProgress: 3, kerr.GroupAuthorizationFailed: 3, kerr.UnknownMemberID: -1, kerr.IllegalGeneration: -1,
	} {
		withRig(t, refusal.Message, func(t *testing.T, r *rig) {
			r.reject(kmsg.OffsetCommit, refusal, 2)
			r.part.SetUnknown(true) // from an earlier commit
			r.commitAt(3)
			r.wantStored(r.part, want)
			for attempt := 1; attempt == 1 || len(r.failures) > 0; attempt++ {
				if e := <-r.failures; e.Attempt != attempt || !errors.Is(e.Err, refusal) {
					t.Errorf("got attempt %d with %v, want %d with %v", e.Attempt, e.Err, attempt, refusal)
				}
			}
		})
	}
}

func TestACommitInFlightBlocksTheNextUntilItIsCanceled(t *testing.T) {
	for name, cancel := range map[string]func(*rig){
		"Abort": func(r *rig) { time.Sleep(time.Second); r.Abort() },
		"Final times out": func(r *rig) {
			ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
			defer cancel()
			r.other.moveTo(5)
			r.Final(ctx, []Partition{r.other})
		},
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.Abort() // nothing is in flight
			r.ignore(kmsg.OffsetCommit)
			r.part.moveTo(3)
			began, result := time.Now(), make(chan error, 1)
			go func() { result <- r.commit(t.Context(), []Partition{r.part}, pending) }()
			synctest.Wait()
			cancel(r)
			if err := <-result; !errors.Is(err, context.Canceled) || time.Since(began) != time.Second {
				t.Errorf("got %v after %s, want context.Canceled after 1s", err, time.Since(began))
			}
			r.wantStored(r.other, -1)
		})
	}
}

// The member rejoins after Abort, and kgo would send a commit that is still in flight in the new generation.
func TestAbortWaitsForTheCommitInFlight(t *testing.T) {
	withRig(t, "that is about to be sent", func(t *testing.T, r *rig) {
		r.cfg.Annotate = func(*kmsg.OffsetCommitRequest) { time.Sleep(time.Second) }
		r.part.moveTo(3)
		began := time.Now()
		go func() { _ = r.commit(t.Context(), []Partition{r.part}, pending) }()
		synctest.Wait()
		r.Abort()
		if took := time.Since(began); took != time.Second {
			t.Errorf("Abort returned after %s, want 1s, when the commit returns", took)
		}
		r.wantStored(r.part, -1)
	})
}

func TestLoadIsDroppedIfItMakesACommitTooLarge(t *testing.T) {
	for refusal, dropped := range map[*kerr.Error]bool{
		kerr.OffsetMetadataTooLarge: true, kerr.InvalidCommitOffsetSize: true, kerr.RebalanceInProgress: false,
	} {
		withRig(t, refusal.Message, func(t *testing.T, r *rig) {
			r.cfg.WithLoad = appending(" load")
			r.cfg.Annotate = func(req *kmsg.OffsetCommitRequest) {
				p := &req.Topics[0].Partitions[0]
				p.Metadata = new(*p.Metadata + " annotation")
			}
			r.reject(kmsg.OffsetCommit, refusal, 1)
			want := fmt.Sprint(r.member, " groupkit.fence=0", map[bool]string{false: " load"}[dropped], " annotation")
			for offset := range int64(2) {
				r.commitAt(offset)
				if got := r.stored(r.part); got.Offset != offset || got.Metadata != want || (len(r.failures) == 0) != dropped {
					t.Errorf("got %+v after %d failures, want offset %d with %q, and a failure only with the load", got, len(r.failures), offset, want)
				}
			}
		})
	}
}

// Periodic commits wait for these requests.
func TestASilentCoordinatorHoldsTheTurnForAThirdOfTheSession(t *testing.T) {
	for name, call := range map[string]func(*rig){
		"audit": func(r *rig) {
			r.stray()
			r.part.SetCommitted(kgo.EpochOffset{})
			_ = r.audit(r.t.Context(), r.cfg.Partitions())
		},
		"renewal": func(r *rig) { r.tracker().UseConsumerProtocol(); r.renew(r.t.Context(), r.cfg.Partitions(), 0) },
		"token":   func(r *rig) { r.rewriteMetadata(r.term(50), r.plan(0)) },
	} {
		for _, key := range []kmsg.Key{kmsg.OffsetFetch, kmsg.OffsetCommit} {
			withRig(t, name+"/"+key.Name(), func(t *testing.T, r *rig) {
				r.settings.Session = 9 * time.Second // below kgo's own timeouts
				r.commitAt(3)
				r.ignore(key)
				began := time.Now()
				call(r)
				if took := time.Since(began); took != 3*time.Second {
					t.Errorf("got a delay of %s, want 3s", took)
				}
			})
		}
	}
}
