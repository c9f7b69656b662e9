package classic

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func TestAssignedNamesTheLeaderBeforeAttach(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(1, l.member("me"))
	e := capture.Last(l.eventsOf(events.Assigned))
	wantEqual(t, "leader, its ID, member, generation and reason", fmt.Sprintln(e.Leader, e.LeaderID, e.Member, e.Generation, e.Reason), "true me me 1 first\n")
}

func TestOwnerDelaysTheJoinAndLearnsTheTraitsThatTheLeaderSaw(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		ready := make(chan struct{})
		var reported capture.Events[[]byte]
		owner := p.addOwner()
		owner.Ready = ready
		owner.Assigned = func(traits []byte, _ []assign.TopicPartitions, _ memberbytes.AssignmentNote) { reported.Add(traits) }
		p.config.Traits, _ = groupmeta.EncodeTraits(memberbytes.Traits{MaxPartitions: 9})
		p.follow(nil)
		p.Reply(kmsg.SyncGroup, reply{Delay: slow})
		p.start()
		pass(time.Second)
		close(ready)
		pass(0)
		p.SetTraits(nil, false)
		pass(slow)
		p.wantEvents(events.Assigned, time.Second+slow)
		wantEqual(t, "the traits", reported.All(), [][]byte{p.config.Traits})
		wantEqual(t, "the member", p.last(events.Assigned).Member, "m1")
		p.kgo.Close()
		p.wantEvents(events.Closed, time.Second+slow)
	})
}

func TestReplanSurvivesAnIgnoredPlanButNotAnotherLeader(t *testing.T) {
	l := newLeader(t, Config{})
	l.Replan("uneven")
	l.plan(4, l.member("me"))
	l.sync(encodeAssignment(0)) // the coordinator kept its stored assignment
	l.join()
	wantEqual(t, "the reason", capture.Last(l.eventsOf(events.Joining)).Reason, "uneven; a static leader may have restarted, so the group may have a different assignment")
	l.sync(encodeAssignment(0)) // as a follower
	l.rebalance(4, l.member("me"))
	wantEqual(t, "the reason after another leader", l.planned().Reason, "first")
}

// Another leader may have moved partitions between the terms.
func TestPlanOfAnEarlierTermIsForgotten(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.Heartbeat, lost)
		p.start()
		pass(sessionLease)
		p.wantEvents(events.Planned, 0, sessionLease)
		wantEqual(t, "the reason", p.last(events.Planned).Reason, "first")
	})
	l := newLeader(t, Config{})
	l.rebalance(1, l.member("me"))
	clientHook{l.Group}.OnGroupManageError(kerr.UnknownMemberID)
	l.rebalance(1, l.member("me"))
	wantEqual(t, "the reason before Attach", l.planned().Reason, "first")
}

func TestPlanWithoutWeightsIsRetriedUnlessTheLoadIsWatched(t *testing.T) {
	for name, c := range map[string]struct {
		every         time.Duration
		plans, checks []time.Duration
	}{
		"retried": {0, []time.Duration{0, 10 * time.Second}, nil},
		"watched": {15 * time.Second, []time.Duration{0}, []time.Duration{15 * time.Second}},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.config.Planner.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) { panic("boom") }
			p.config.ReplanOnLoad.Every = c.every
			p.start()
			pass(15 * time.Second)
			p.wantEvents(events.Planned, c.plans...)
			p.wantEvents(events.LoadUnknown, c.checks...)
			wantError(t, p.PlanFailure(), "Weights panicked")
		})
	}
}

func TestPlanRetryBackoffRestartsAfterAnotherLeader(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.config.Planner.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, errors.New("no") }
		p.start()
		p.follow(encodeAssignment(0, 1, 2, 3))
		p.rejoin()
		pass(time.Minute)
		scripted.Edit(p.Coordinator, func(*kmsg.JoinGroupRequest, *kmsg.JoinGroupResponse) {})
		p.rejoin()
		pass(10 * time.Second)
		p.wantEvents(events.Planned, 0, time.Minute, 70*time.Second)
	})
}

func TestPlanThatViolatesAConstraintIsLoggedOnlyByItsLeader(t *testing.T) {
	for name, want := range map[string]int{"leader": 1, "former leader": 0} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.config.Protocols[0].Assignor = assign.Balanced{Pins: []assign.Pin{{Topic: "t", Label: "tier=gold"}}}
			p.start()
			if want == 0 {
				p.follow(nil)
				p.rejoin()
			}
			pass(time.Minute)
			p.wantWarnings("unmet for a minute", want)
		})
	}
}

func TestStaticMemberThatMovedToAnotherRackRebalances(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		previous := otherClient("previous")
		previous.InstanceID = new("i")
		p.options = append(p.options, kgo.InstanceID("i"), kgo.Rack("new"))
		p.describe(stableWith(previous))
		p.follow(encodeAssignment(0))
		p.create()
		p.attach()
		p.subscribe()
		p.wantEvents(events.Joining, 0, 0)
		wantEqual(t, "the reason", p.last(events.Joining).Reason, "a static member restarted with different traits")
	})
}
