package classic

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestRejoinTimes(t *testing.T) {
	type times = []time.Duration
	for name, c := range map[string]struct {
		request func(*process)
		want    times  // of the rebalances after the first
		reason  string // of the last
	}{
		"Rejoin calls share a rebalance": {func(p *process) {
			p.Rejoin("first")
			pass(rejoinDelay / 2)
			p.Rejoin("second")
		}, times{rejoinDelay}, "first"},
		"another rebalance replaces Rejoin": {func(p *process) {
			p.Rejoin("warm")
			p.rejoin()
		}, times{0}, ""},
		"Replan is rate-limited": {func(p *process) {
			p.Replan("first")
			pass(time.Second)
			p.Replan("second")
		}, times{0, defaultReplanInterval}, "second"},
		"Rejoin overtakes Replan": {func(p *process) {
			p.Replan("first")
			pass(time.Second)
			p.Replan("second")
			p.Rejoin("warm")
		}, times{0, time.Second + rejoinDelay}, "second; warm"},
		"Rejoin after Stop": {func(p *process) {
			p.Stop()
			p.Rejoin("warm")
		}, nil, ""},
		"traits now":         {func(p *process) { p.SetTraits(nil, true) }, times{0}, "traits changed"},
		"traits later":       {func(p *process) { p.SetTraits(nil, false) }, nil, ""},
		"Announce changed":   {func(p *process) { p.SetAnnounce(true) }, times{0}, "Announce changed"},
		"Announce unchanged": {func(p *process) { p.SetAnnounce(false) }, nil, ""},
		"heartbeats find a rebalance": {func(p *process) {
			rebalancing := reply{Err: kerr.RebalanceInProgress}
			p.Reply(kmsg.Heartbeat, rebalancing, rebalancing, reply{})
			p.Reply(kmsg.JoinGroup, reply{Delay: slow})
		}, times{termHeartbeat}, ""},
		"a late heartbeat finds an earlier rebalance": {func(p *process) { _ = p.InterpretHeartbeat(0, lease.ErrRebalancing) }, nil, ""},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.start()
			c.request(p)
			pass(2 * defaultReplanInterval)
			p.wantEvents(events.Joining, append(times{0}, c.want...)...)
			wantEqual(t, "the reason", p.last(events.Joining).Reason, c.reason)
		})
	}
}

func TestRejoinThatWasRequestedBeforeAttachFollowsItOnce(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.create()
		p.subscribe()
		p.Rejoin("warm")
		pass(time.Second)
		p.attach()
		p.attach()
		p.wantEvents(events.Joining, 0, time.Second)
		wantEqual(t, "the reason", p.last(events.Joining).Reason, "warm")
		p.wantFirstTerm()
	})
}

func TestRejoinIfTheAssignedPartitionCountWasOutdated(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		scripted.Edit(p.Coordinator, func(_ *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) { resp.Topics = nil })
		p.rejoin()
		pass(slow)
		scripted.Edit(p.Coordinator, func(_ *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
			for i := range resp.Topics {
				resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, kmsg.MetadataResponseTopicPartition{Partition: scripted.Partitions})
			}
		})
		pass(sessionTimeout)
		recounts := p.emitted.Where(func(e events.Event) bool { return e.Reason == "partition counts differ from those that were assigned" })
		wantEqual(t, "rebalances for the count", len(recounts), 1)
		wantEqual(t, "the assignment", p.last(events.Assigned).Assigned, inT(0, 1, 2, 3, 4))
	})
}

func TestAttachAcceptsOnlyOneClient(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		other := scripted.NewClient(t, append(p.Options(), kgo.ConsumerGroup("g"))...)
		wantEqual(t, "serves its client", p.Serves(p.kgo), true)
		wantEqual(t, "serves another client", p.Serves(other), false)
		wantError(t, p.Attach(other), "attached to another client")
	})
}
