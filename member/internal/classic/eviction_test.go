package classic

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestEvictionThatKgoHidesEndsTheTerm(t *testing.T) {
	for name, start := range map[string]func(*process){
		"attached at once": (*process).start,
		"attached late": func(p *process) {
			p.create()
			p.subscribe()
			p.attach()
		},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.addOwner()
			p.config.Protocols[0] = eager
			start(p)
			wantEqual(t, "IsEager", p.IsEager(), true)
			p.Reply(kmsg.JoinGroup, reply{Err: kerr.UnknownMemberID}, reply{Delay: slow}, reply{})
			p.Reply(kmsg.SyncGroup, reply{Err: kerr.RebalanceInProgress}, reply{}) // the second JoinGroup is no new eviction
			p.wantEnd(p.rejoin(), kerr.UnknownMemberID)
			wantEqual(t, "IsEager outside the group", p.IsEager(), false)
			pass(slow + takeover)
			p.wantEvents(events.Lost, 0)
			wantEqual(t, "evictions", len(p.evictions.All()), 1)
			wantEqual(t, "the evicted member", p.last(events.Lost).Member, "m1")
			wantEqual(t, "the next leader", p.last(events.Leading).Member, "m2")
		})
	}
}

func TestEvictionIsReportedUnlessTheMemberIsLeaving(t *testing.T) {
	for name, leaving := range map[string]bool{"staying": false, "leaving": true} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.addOwner().Leaving = func() bool { return leaving }
			p.start()
			p.Reply(kmsg.JoinGroup, reply{Err: kerr.FencedInstanceID})
			p.rejoin()
			wantEqual(t, "a Lost event with ErrLost", errors.Is(p.last(events.Lost).Err, lease.ErrLost), !leaving)
			pass(sessionTimeout)
			wantEqual(t, "ErrLost for the following rejections", errors.Is(p.last(events.Lost).Err, lease.ErrLost), false)
		})
	}
}

func TestRejectionIsExplainedOnce(t *testing.T) {
	for want, c := range map[string]struct {
		key   kmsg.Key
		err   *kerr.Error
		group describedGroup
	}{
		"kgo.SessionTimeout of 10s":            {kmsg.JoinGroup, kerr.InvalidSessionTimeout, describedGroup{}},
		`offer "balanced"; they use "range"`:   {kmsg.JoinGroup, kerr.InconsistentGroupProtocol, describedGroup{ProtocolType: "consumer", Protocol: "range"}},
		`offer "balanced"; offer their`:        {kmsg.JoinGroup, kerr.InconsistentGroupProtocol, describedGroup{}},
		`has members of type "connect"`:        {kmsg.JoinGroup, kerr.InconsistentGroupProtocol, describedGroup{ProtocolType: "connect"}},
		"belongs to a share group":             {kmsg.JoinGroup, kerr.InconsistentGroupProtocol, describedGroup{State: "Dead"}},
		"The group's metadata record is about": {kmsg.SyncGroup, kerr.UnknownServerError, describedGroup{}},
	} {
		runProcess(t, want, func(t *testing.T, p *process) {
			scripted.Edit(p.Coordinator, func(_ *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g", GroupType: "share"}}
			})
			p.describe(c.group)
			p.Reply(kmsg.JoinGroup, reply{}, lost) // a later generation would change the message
			p.Reply(c.key, reply{Err: c.err})
			p.start()
			pass(5 * time.Second)
			p.wantEvents(events.Lost, 0)
			wantError(t, p.last(events.Lost).Err, want)
		})
	}
}

func TestRejectionIsReportedWithoutWaitingLongForItsCause(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.JoinGroup, reply{Err: kerr.InconsistentGroupProtocol}, lost)
		p.Reply(kmsg.DescribeGroups, lost)
		p.start()
		pass(sessionTimeout)
		p.wantEvents(events.Lost, sessionTimeout/3)
	})
}
