package scenarios

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// Heartbeats keep succeeding, so only the commit can stop the member, and it has to recover.
func TestRejectedCommitSuspendsTheLeaseAndEndsTheTerm(t *testing.T) {
	for _, assignor := range []assign.Assignor{assign.Range(), assign.CooperativeSticky()} {
		t.Run(assignor.Name(), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				cfg := member.Config{Group: "g", Topics: []string{"t"}}
				cfg.Protocols = []member.Protocol{{Assignor: assignor}}
				m := kafka.Start(cfg, ignore)
				time.Sleep(10 * time.Second)
				before := len(m.Events())
				kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.UnknownMemberID, Count: 1})
				kafka.Produce("t", "a")
				time.Sleep(20 * time.Second)

				events := m.Events()[before:]
				for _, kind := range []member.EventKind{member.EventFenced, member.EventResigned} {
					i := slices.IndexFunc(events, func(e member.Event) bool { return e.Kind == kind })
					if i < 0 || !errors.Is(events[i].Err, member.ErrLost) {
						t.Errorf("got %v, want the event %s with ErrLost", events, kind)
					}
				}
				committed := kafka.Committed("g", "t")[0]
				if h := m.Health(); !h.Ready() || !m.Leading() || committed != 1 {
					t.Errorf("the member is %s and %q at offset %d, want it leading and ready at 1", m.State(), h, committed)
				}
			})
		})
	}
}

func TestCommitCallbackAdviceNamesPartitions(t *testing.T) {
	_, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.AutoCommitCallback(nil)}})
	if err == nil || !strings.Contains(err.Error(), "Member.Partitions") {
		t.Errorf("got %v, want advice that names Member.Partitions", err)
	}
}
