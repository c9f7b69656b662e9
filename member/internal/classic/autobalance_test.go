package classic

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/autobalance"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/planner"
	"github.com/groupkit/groupkit/member/internal/replan"
)

// A traffic has the records per second of each partition. A member can handle 1,000.
type traffic [scripted.Partitions]float64

var (
	evenTraffic   = traffic{300, 300, 300, 300}
	skewedTraffic = traffic{700, 700, 50, 50}
)

// serveTraffic adds a member "other" that owns partitions 2 and 3, and serves offsets that grow at the given
// rates. The commits of the measuring members have load entries.
func (p *process) serveTraffic(rates traffic, measuring ...string) {
	began := time.Now()
	end := func(partition int32) int64 { return int64(rates[partition] * time.Since(began).Seconds()) }
	scripted.Edit(p.Coordinator, func(_ *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
		metadata := groupmeta.EncodeSubscription(cooperative.Name, []string{"t"}, inT(2, 3), resp.Generation-1, nil)
		resp.Members = append(resp.Members, joinedMember{MemberID: "other", ProtocolMetadata: metadata})
		if resp.Generation == 1 {
			resp.Members[0].ProtocolMetadata = groupmeta.EncodeSubscription(cooperative.Name, []string{"t"}, inT(0, 1), 0, nil)
		}
	})
	scripted.Edit(p.Coordinator, func(req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
		topic := kmsg.ListOffsetsResponseTopic{Topic: "t"}
		for _, requested := range req.Topics[0].Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: requested.Partition, Offset: end(requested.Partition)})
		}
		resp.Topics = append(resp.Topics, topic)
	})
	commit := func(c *kmsg.OffsetFetchResponseGroupTopicPartition) {
		owner := []string{"m1", "m1", "other", "other"}[c.Partition]
		rate := rates[c.Partition]
		c.Offset = int64(min(rate, 500) * time.Since(began).Seconds())
		metadata := memberbytes.OffsetMetadata(owner).WithFence(1)
		if c.Offset > 0 && slices.Contains(measuring, owner) {
			metadata = metadata.WithLoad(memberbytes.Load{At: time.Now(), Rate: rate, Cost: 0.001, Slots: 1, Limit: memberbytes.KnownLimit})
		}
		c.Metadata = new(string(metadata))
	}
	scripted.Edit(p.Coordinator, func(_ *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
		for _, topic := range resp.Groups[0].Topics {
			for i := range topic.Partitions {
				commit(&topic.Partitions[i])
			}
		}
	})
}

func (p *process) addAutoBalance(observeOnly bool) *Owner {
	owner := p.addOwner()
	owner.AutoBalance = autobalance.New(time.Second)
	owner.Scaler = &autobalance.Scaler{Concurrency: 1}
	owner.ObserveOnly = func() bool { return observeOnly }
	return owner
}

func TestAutoBalanceRelievesAnOverloadedMember(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.addAutoBalance(false).RetryDelay = func(string) time.Duration { return 0 }
		p.serveTraffic(skewedTraffic, "m1", "other")
		p.start()
		for len(p.eventsOf(events.LoadRebalance)) == 0 && time.Since(p.started) < time.Minute {
			pass(time.Second)
		}
		wantEqual(t, "the busiest member", p.last(events.LoadRebalance).Subject, "m1")
		wantEqual(t, "its partitions", len(p.last(events.Assigned).Assigned[0].Partitions), 1)
		wantEqual(t, "counted rebalances", p.joinNote().LoadRebalances, 1)
	})
}

func TestAutoBalanceBacksOffIfItsPlansAreVetoed(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.config.Planner.OnPlan = func(context.Context, planner.Proposal) (assign.Plan, error) { return assign.Plan{}, planner.ErrVeto }
		p.addAutoBalance(false)
		p.serveTraffic(skewedTraffic, "m1", "other")
		p.start()
		pass(2 * time.Minute)
		wantEqual(t, "LoadRebalance events", len(p.eventsOf(events.LoadRebalance)), 2)
	})
}

func TestAutoBalanceEstimatesTheGroupSizeOnlyDuringTheTerm(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		scaler := p.addAutoBalance(false).Scaler
		p.serveTraffic(evenTraffic, "m1", "other")
		p.start()
		pass(6 * time.Minute)
		_, known := scaler.Scale()
		wantEqual(t, "an estimate during the term", known, true)
		p.Stop()
		_, known = scaler.Scale()
		wantEqual(t, "an estimate after the term", known, false)
	})
}

func TestAutoBalanceOnlyProposesWithObserveOnly(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.addAutoBalance(true)
		p.serveTraffic(skewedTraffic, "m1", "other")
		p.start()
		pass(time.Minute)
		first := p.last(events.LoadProposal).Time.Sub(p.started)
		pass(proposalInterval)
		p.wantEvents(events.LoadProposal, first, first+proposalInterval)
		p.wantEvents(events.Joining, 0)
	})
}

func TestAutoBalanceAssignsWithoutMeasurementsWithObserveOnly(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.addAutoBalance(true).Unmeasured = assign.New(cooperative.Name, func(assign.Group) (assign.Plan, error) {
			return assign.Plan{Assignment: assign.Assignment{"m1": inT(3)}, Partial: true}, nil
		})
		p.start()
		wantEqual(t, "the assignment", p.last(events.Assigned).Assigned, inT(3))
		wantEqual(t, "ListOffsets requests", len(p.Arrivals(kmsg.ListOffsets)), 0)
	})
}

func TestAutoBalanceReportsProblemsThatNoMoveSolves(t *testing.T) {
	for name, c := range map[string]struct {
		rates        traffic
		measuring    []string
		hot, unknown int
	}{
		"none":                   {evenTraffic, []string{"m1", "other"}, 0, 0},
		"a silent member":        {evenTraffic, []string{"m1"}, 0, 1},
		"an oversized partition": {traffic{1500, 0, 50, 50}, []string{"m1", "other"}, 1, 0},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.addAutoBalance(false)
			p.serveTraffic(c.rates, c.measuring...)
			p.start()
			pass(2 * time.Minute)
			wantEqual(t, "HotPartition events", len(p.eventsOf(events.HotPartition)), c.hot)
			wantEqual(t, "LoadUnknown events", len(p.eventsOf(events.LoadUnknown)), c.unknown)
			p.wantEvents(events.Joining, 0)
		})
	}
}

func TestAutoBalanceReportsAFailureEverLessOften(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		interval := autobalance.Interval(scripted.Partitions)
		denied := reply{Err: kerr.GroupAuthorizationFailed}
		policy := p.addAutoBalance(false).AutoBalance
		p.serveTraffic(evenTraffic, "m1", "other")
		p.start()
		p.Reply(kmsg.OffsetFetch, denied)
		pass(5 * interval)
		wantError(t, p.events.Faults().Err(), "cannot determine the load")
		p.Reply(kmsg.OffsetFetch, reply{}, denied)
		pass(interval)
		wantError(t, p.events.Faults().Err(), "")
		pass(interval)
		p.wantEvents(events.LoadUnknown, interval, 2*interval, 4*interval, 7*interval)

		p.Stop()
		wantError(t, p.events.Faults().Err(), "")
		wantEqual(t, "the last reading after the term", policy.Observed(), time.Time{})
	})
}

func TestAutoBalanceNeedsCommitsButNoEndOffsetsToAssign(t *testing.T) {
	for key, c := range map[kmsg.Key]struct {
		reply     reply
		fallbacks int
	}{
		kmsg.OffsetFetch: {reply{Err: kerr.GroupAuthorizationFailed}, 1},
		kmsg.ListOffsets: {lost, 0},
	} {
		runProcess(t, key.Name(), func(t *testing.T, p *process) {
			p.addAutoBalance(false)
			p.Reply(key, c.reply)
			p.start()
			pass(sessionTimeout / 3)
			wantEqual(t, "Fallback events", len(p.eventsOf(events.Fallback)), c.fallbacks)
			wantEqual(t, "the assignment", p.last(events.Assigned).Assigned, inT(0, 1, 2, 3))
		})
	}
}

func TestReplanOnLoadSamplesEndOffsetsOnlyDuringTheTerm(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.config.ReplanOnLoad.Every = time.Hour
		p.serveTraffic(evenTraffic)
		p.start()
		before := len(p.Arrivals(kmsg.ListOffsets))
		wantEqual(t, "the rebalance requested the lag", before > 0, true)
		pass(3 * replan.SampleInterval)
		p.follow(nil)
		p.rejoin()
		pass(3 * replan.SampleInterval)
		wantEqual(t, "ListOffsets requests", len(p.Arrivals(kmsg.ListOffsets))-before, 3)
	})
}
