package commit

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestOnlyASentCommitWithoutAResponseIsAStray(t *testing.T) {
	for name, c := range map[string]struct {
		key  kmsg.Key
		e2e  kgo.BrokerE2E
		want bool
	}{
		"no response":     {kmsg.OffsetCommit, kgo.BrokerE2E{BytesWritten: 90, ReadErr: io.EOF}, true},
		"response":        {kmsg.OffsetCommit, kgo.BrokerE2E{BytesWritten: 90}, false},
		"not sent":        {kmsg.OffsetCommit, kgo.BrokerE2E{WriteErr: io.EOF}, false},
		"another request": {kmsg.Heartbeat, kgo.BrokerE2E{BytesWritten: 90, ReadErr: io.EOF}, false},
	} {
		var w StrayWatch
		w.OnBrokerE2E(kgo.BrokerMetadata{}, int16(c.key), c.e2e)
		if got := w.last.Load() != nil; got != c.want {
			t.Errorf("%s: got a stray: %t, want %t", name, got, c.want)
		}
	}
}

// The member has committed offset 5 with its owner's token, after a commit whose connection closed.
func TestAnAuditRestoresOnlyWhatAStrayOverwrote(t *testing.T) {
	arrives := func(offset int64) func(*rig) {
		return func(r *rig) { r.overwrite(r.part, offset, memberbytes.OffsetMetadata(r.stored(r.part).Metadata)) }
	}
	for name, c := range map[string]struct {
		after    time.Duration
		event    func(*rig)
		want     int64
		restored bool
	}{
		"nothing arrives":      {0, func(*rig) {}, 5, false},
		"an older offset":      {0, arrives(0), 5, true},
		"from before a seek":   {0, func(r *rig) { r.commitAt(0); arrives(5)(r) }, 0, true},
		"from before a claim":  {0, func(r *rig) { r.commitAt(0); r.overwrite(r.part, 0, memberbytes.OffsetMetadata(r.member).WithFence(1)) }, 0, true},
		"14 minutes late":      {14 * time.Minute, arrives(3), 5, true},
		"too late for a stray": {16 * time.Minute, arrives(3), 3, false},
		"another member's":     {0, func(r *rig) { r.overwrite(r.part, 9, memberbytes.OffsetMetadata("other").WithFence(1)) }, 9, false},
		"a recreated topic":    {0, (*rig).recreate, -1, false},
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.cluster.ControlKey(int16(kmsg.OffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
				return nil, errors.New("connection closed"), true
			})
			r.commitAt(5)
			token := r.claim(r.part)
			time.Sleep(c.after)
			c.event(r)
			before := r.stored(r.part)
			r.start()
			time.Sleep(auditInterval)
			got := r.stored(r.part)
			restored := got != before
			lostToken := restored && memberbytes.OffsetMetadata(got.Metadata).Owner() != token
			if got.Offset != c.want || restored != c.restored || lostToken {
				t.Errorf("got %+v after %+v, want offset %d, and restored with the token %d: %t", got, before, c.want, token, c.restored)
			}
		})
	}
}

func TestAFailedCheckForAStrayDoesNotDelayARelease(t *testing.T) {
	withRig(t, "rejected", func(t *testing.T, r *rig) {
		r.commitAt(3)
		r.stray()
		time.AfterFunc(time.Second, r.reject(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, -1).Remove)
		r.commitAt(4)
		r.wantStored(r.part, 4)
		if got := len(r.failures); got > 0 {
			t.Errorf("got %d failed attempts, want none", got)
		}
	})
}

func TestAuditsAreRareAndFollowOnlyAStray(t *testing.T) {
	withRig(t, "idle", func(t *testing.T, r *rig) {
		r.commitAt(3)
		reads := r.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "t", Observe: true, Count: -1})
		r.start()
		time.Sleep(2*auditInterval + time.Second)
		r.stray()
		time.Sleep(2 * auditInterval)
		if got := reads.Hits(); got != 2 {
			t.Errorf("got %d reads of the offsets, want 2, in the two intervals after the stray", got)
		}
	})
}

func TestOffsetsOfQuietPartitionsAreRenewed(t *testing.T) {
	withRig(t, "KIP-848", func(t *testing.T, r *rig) {
		r.tracker().UseConsumerProtocol()
		r.commitAt(0)
		r.start()
		time.Sleep(25 * time.Minute)
		if age := time.Since(r.stored(r.part).At); age < 4*time.Minute || age > 5*time.Minute {
			t.Errorf("got a commit that is %s old after 25 minutes, want one about every 10 minutes", age)
		}
		r.final()
		if got := r.stored(r.part); got.Offset != 0 || time.Since(got.At) > 0 {
			t.Errorf("got %+v after Final at %s, want a new commit of offset 0", got, time.Now())
		}
		r.wantStored(r.other, -1)
	})
}

func TestRenewalWritesOnlyAnOffsetThatTheCoordinatorStillHas(t *testing.T) {
	for name, event := range map[string]func(*rig){
		"not needed":        func(r *rig) { r.syncAs(r.member, r.generation) },
		"a recreated topic": (*rig).recreate,
		"another offset":    func(r *rig) { r.overwrite(r.part, 7, "") },
		"unreadable":        func(r *rig) { r.reject(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, -1) },
		"no response":       func(r *rig) { r.ignore(kmsg.OffsetCommit) },
	} {
		withRig(t, name, func(t *testing.T, r *rig) {
			r.tracker().UseConsumerProtocol()
			r.commitAt(0)
			event(r)
			time.Sleep(time.Minute)
			before, began := r.stored(r.part), time.Now()
			r.final()
			if got, took := r.stored(r.part), time.Since(began); got != before || took > finalRenewTimeout {
				t.Errorf("got %+v after %s, want %+v within %s", got, took, before, finalRenewTimeout)
			}
		})
	}
}
