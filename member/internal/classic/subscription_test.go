package classic

import (
	"encoding/binary"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func readSubscription(t *testing.T, protocol string, metadata []byte) (assign.Member, memberbytes.JoinNote) {
	t.Helper()
	reader := groupmeta.NewReader(groupmeta.Assignments{})
	m, err := reader.Member(protocol, &joinedMember{ProtocolMetadata: metadata})
	if err != nil {
		t.Fatal(err)
	}
	return m, reader.Note()
}

// recordSubscriptions returns a function for the subscription in the last JoinGroup.
func (p *process) recordSubscriptions() (last func() []byte) {
	var all capture.Events[[]byte]
	scripted.Edit(p.Coordinator, func(req *kmsg.JoinGroupRequest, _ *kmsg.JoinGroupResponse) { all.Add(req.Protocols[0].Metadata) })
	return func() []byte { return capture.Last(all.All()) }
}

func TestSubscriptionCarriesJoinDataUpToTheLimit(t *testing.T) {
	var size int
	l := newLeader(t, Config{JoinData: func() []byte { return make([]byte, size) }})
	for _, step := range []struct {
		size, sent int
		fault      string
	}{{maxJoinData + 1, 0, "joining without data"}, {maxJoinData, maxJoinData, ""}} {
		size = step.size
		_, note := readSubscription(t, cooperative.Name, l.join())
		wantEqual(t, "bytes of data", len(note.Data), step.sent)
		wantError(t, l.events.Faults().Err(), step.fault)
	}
	wantEqual(t, "DataDropped events", len(l.eventsOf(events.DataDropped)), 1)
}

func TestSubscriptionReportsTheNotesThatDoNotFit(t *testing.T) {
	for want, note := range map[string]memberbytes.JoinNote{
		"without data:":              {Data: make([]byte, memberbytes.MaxTraits), Warms: true},
		"without data and warm-ups:": {Warming: make([]memberbytes.WarmUp, memberbytes.MaxTraits), Warms: true},
	} {
		l := newLeader(t, Config{})
		l.note = note
		l.addNote(nil, -1, true)
		wantError(t, l.events.Faults().Err(), want)
	}
}

func TestSubscriptionOfAMemberIsMarkedAndOffersWarmUps(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		owner := p.addOwner()
		owner.WarmUps = func() []memberbytes.WarmUp {
			return []memberbytes.WarmUp{{Partitions: memberbytes.Partitions{"t": {2}}, Since: 1}}
		}
		owner.Unstarted = func() memberbytes.Partitions { return memberbytes.Partitions{"t": {1}} }
		owner.WarmUpTimeout = time.Second
		last := p.recordSubscriptions()
		p.start()
		_, note := readSubscription(t, cooperative.Name, last())
		wantEqual(t, "the note", note, memberbytes.JoinNote{Warms: true, WarmUpMillis: 1000, Warming: owner.WarmUps(), Unstarted: owner.Unstarted()})
		wantEqual(t, "marked", groupmeta.IsGroupkitMember(last()), true)
	})
}

func TestSubscriptionOfAnEagerMemberClaimsItsLastAssignmentOnlyFromALeader(t *testing.T) {
	for serverSide, want := range map[bool]int{false: 1, true: 0} {
		l := newLeader(t, Config{})
		l.use(eager)
		l.rebalance(1, l.member("me"))
		l.cfg.Membership.SetGroupType(serverSide)
		m, _ := readSubscription(t, eager.Name, l.balancer.JoinGroupMetadata([]string{"t"}, map[string][]int32{"t": {0}, "u": {0}}, 1))
		wantEqual(t, "claimed topics", len(m.Owned), want)
	}
}

func TestPlainRemembersItsPlanOnlyWhileItLeads(t *testing.T) {
	var planned events.Event
	emitter := events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: func(e events.Event) { planned = e }})
	b := NewPlain(eager, emitter, nil)
	join := func() []byte { return b.JoinGroupMetadata([]string{"t"}, nil, 1) }
	lead := func() (reason string) {
		r, _, _ := b.MemberBalancer([]joinedMember{{MemberID: "me", ProtocolMetadata: join()}})
		r.(kgo.GroupMemberBalancerInfo).SetBalanceInfo(kgo.BalanceInfo{LeaderID: "me"})
		r.Balance(map[string]int32{"t": 2})
		return planned.Reason
	}
	receive := func(partitions ...int32) {
		got, err := b.ParseSyncAssignment(encodeAssignment(partitions...))
		wantError(t, err, "")
		wantEqual(t, "the assignment", got["t"], partitions)
	}

	lead()
	receive(0, 1)
	wantEqual(t, "the reason after its own plan", lead(), "unknown")
	receive(0)
	wantEqual(t, "the reason after a stored plan", lead(), "first")
	m, _ := readSubscription(t, eager.Name, join())
	wantEqual(t, "the claims", m.Owned, inT(0))
	receive(0, 1)
	wantEqual(t, "the reason after another leader's plan", lead(), "first")
}

// Java leaders from 3.0 to 3.3 read the generation only from the user data.
func TestSubscriptionNotesTheGenerationOnlyForCooperativeSticky(t *testing.T) {
	for protocol, want := range map[string]int32{groupmeta.CooperativeSticky: 7, cooperative.Name: -1} {
		l := newLeader(t, Config{JoinData: func() []byte { return []byte("hi") }})
		l.use(groupmeta.Protocol{Name: protocol, Cooperative: true})
		l.generation = 7
		var metadata kmsg.ConsumerMemberMetadata
		wantError(t, metadata.ReadFrom(l.join()), "")
		wantEqual(t, protocol, int32(binary.BigEndian.Uint32(metadata.UserData)), want)
	}
}
