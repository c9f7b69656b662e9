package commit

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestRejectionIsReportedIfItProvesALoss(t *testing.T) {
	commits := map[string]func(*rig){
		"offsets":       func(r *rig) { r.commitAt(5) },
		"owner's token": func(r *rig) { r.Claim(r.t.Context(), r.part) },
		"term's token":  func(r *rig) { r.StoreToken(r.term(50), r.plan(0), nil) },
	}
	for name, commit := range commits {
		for code, want := range map[*kerr.Error]int{kerr.FencedInstanceID: 1, kerr.UnknownMemberID: 1, kerr.IllegalGeneration: 0, kerr.RebalanceInProgress: 0} {
			withRig(t, name+" "+code.Message, func(t *testing.T, r *rig) {
				got := 0
				r.cfg.Rejected = func(member string, cause error) {
					got++
					if member != r.member || !errors.Is(cause, lease.ErrLost) || !errors.Is(cause, code) {
						t.Errorf("got %v for %s, want ErrLost with %s for %s", cause, member, code.Message, r.member)
					}
				}
				r.commitAt(1)
				r.reject(kmsg.OffsetCommit, code, 1)
				commit(r)
				if got != want {
					t.Errorf("got %d reports, want %d", got, want)
				}
			})
		}
	}
}

// A KIP-848 member keeps its ID when it rejoins, so the ID does not show whether a rejection is late.
func TestRejectionOfAKIP848MemberIsNotReported(t *testing.T) {
	withRig(t, "", func(t *testing.T, r *rig) {
		r.cfg.Rejected = func(_ string, cause error) { t.Errorf("got the report %v, want none", cause) }
		r.tracker().UseConsumerProtocol()
		r.reject(kmsg.OffsetCommit, kerr.UnknownMemberID, 1)
		r.commitAt(5)
		r.wantStored(r.part, -1)
	})
}

func TestRejectionOfAFormerMemberIDDisturbsNothing(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t, newCluster(t), kgo.HeartbeatInterval(100*time.Millisecond))
		r.cfg.Rejected = func(_ string, cause error) { t.Errorf("got the report %v, want none", cause) }
		r.cluster.ControlKey(int16(kmsg.OffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
			r.cluster.DropControl()
			r.cluster.SleepControl(func() { time.Sleep(3 * time.Second) })
			return nil, nil, false
		})
		r.part.moveTo(5)
		result := make(chan error, 1)
		go func() { result <- r.commit(t.Context(), r.cfg.Partitions(), pending) }()
		time.Sleep(100 * time.Millisecond)

		removal := kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: r.member}}}
		if _, err := removal.RequestWith(t.Context(), r.cluster.NewClient(t)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		id, generation := r.client.GroupMetadata()
		if err := <-result; id == r.member || !errors.Is(err, kerr.UnknownMemberID) {
			t.Fatalf("got %v as %s, want UNKNOWN_MEMBER_ID after a rejoin under a new ID", err, id)
		}
		time.Sleep(5 * time.Second)
		if _, now := r.client.GroupMetadata(); now != generation {
			t.Errorf("got generation %d after the rejection, want %d as before", now, generation)
		}
	})
}
