package classic

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/events"
)

// newClient creates another client with the Group's options.
func (p *process) newClient(options ...kgo.Opt) *kgo.Client {
	client := scripted.NewClient(p.t, slices.Concat(p.Options(), p.Opts(), options)...)
	client.PauseFetchTopics("t")
	return client
}

func TestOtherClientClosesWithoutEffect(t *testing.T) {
	for name, options := range map[string][]kgo.Opt{"without a group": nil, "before it joins": {kgo.ConsumerGroup("g")}} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.create()
			p.subscribe()
			p.newClient(options...).Close() // the term is waiting for Attach
			p.attach()
			p.newClient(options...).Close()
			pass(time.Minute)
			p.wantFirstTerm()
			p.wantEvents(events.Joining, 0)
			p.wantEvents(events.Closed)
		})
	}
}

func TestOtherClientThatTriedToJoinLeavesALeader(t *testing.T) {
	for name, join := range map[string]reply{"rejected": {Err: kerr.GroupMaxSizeReached}, "waiting": lost} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.start()
			p.Reply(kmsg.JoinGroup, join, reply{})
			other := p.newClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
			pass(0)
			other.Close()
			pass(heartbeat + takeover)
			wantEqual(t, "state", p.events.State(), events.StateLeading)
			wantEqual(t, "phase", p.events.Phase(), events.StateFollowing)
		})
	}
}

func TestOtherClientDiscardedAtStartup(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.create()
		options := p.kgo.Opts()
		p.kgo.Close()
		p.kgo = scripted.NewClient(t, options...)
		p.kgo.PauseFetchTopics("t")
		p.attach()
		p.subscribe()

		// Only a channel that watches the new client repeats the request.
		p.Reply(kmsg.JoinGroup, lost, reply{})
		p.rejoin()
		pass(2 * rebalanceTimeout)
		p.wantFirstTerm()
		p.wantEvents(events.Closed)
		wantEqual(t, "phase", p.events.Phase(), events.StateFollowing)
	})
}

func TestOtherClientDiscardedAfterJoining(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.create()
		p.subscribe()
		p.kgo.Close()
		pass(time.Minute)
		p.wantEvents(events.Unattached)

		p.newClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
		pass(time.Minute)
		p.wantEvents(events.Unattached)
		wantEqual(t, "the next client leads", p.Leading(), true)
	})
}

func TestUnattachedHooksWithoutLeadCloseWithTheirConsumer(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.config.Lead = nil
		p.create()
		p.subscribe()
		p.newClient(kgo.ConsumerGroup("g")).Close()
		pass(time.Second)
		p.kgo.Close()
		pass(time.Minute)
		p.wantEvents(events.Closed, time.Second)
		p.wantEvents(events.Unattached)
		wantEqual(t, "state", p.events.State(), events.StateClosed)
	})
}
