package classic

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

const (
	sharingWarning = "create and attach separate Hooks"
	assignorAdvice = "fix the group leader's assignor"
)

// newConsumer creates another consumer with the Group's options, and lets it join.
func (p *process) newConsumer(options ...kgo.Opt) *kgo.Client {
	client := p.newClient(append(options, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
	pass(0)
	return client
}

func TestSharingCountsOnlyOpenConsumers(t *testing.T) {
	for name, c := range map[string]struct {
		options  []kgo.Opt
		warnings int
	}{
		"producer":                 {nil, 0},
		"admin client":             {[]kgo.Opt{kgo.ConsumerGroup("g")}, 0},
		"consumer without a group": {[]kgo.Opt{kgo.ConsumeTopics("t")}, 0},
		"consumer":                 {[]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")}, 1},
		"consumer of a pattern":    {[]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("^t$"), kgo.ConsumeRegex()}, 1},
		"another group's consumer": {[]kgo.Opt{kgo.ConsumerGroup("other"), kgo.ConsumeTopics("t")}, 1},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.start()
			other := p.newClient(c.options...)
			pass(time.Second)
			p.rejoin()
			p.wantWarnings(sharingWarning, c.warnings)

			other.Close()
			pass(xsync.RepeatInterval)
			p.rejoin()
			p.wantWarnings(sharingWarning, c.warnings)
		})
	}
}

func TestSharingEndsWithTheContextOfAClient(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		ctx, cancel := context.WithCancel(t.Context())
		p.newConsumer(kgo.WithContext(ctx))
		cancel()
		pass(xsync.RepeatInterval)
		p.rejoin()
		p.wantWarnings(sharingWarning, 1)
	})
}

func TestSharingNamesTheGroupWithoutAttach(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.options = []kgo.Opt{kgo.ConsumeTopics("t")}
		p.create()
		p.subscribe()
		p.newConsumer()
		p.wantWarnings(`each consuming client" group=g`, 1)
	})
}

func TestSharingIsReportedAtMostOncePerInterval(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		p.newConsumer()
		for range 7 {
			pass(xsync.RepeatInterval / 5)
			p.rejoin()
		}
		p.wantWarnings(sharingWarning, 2)
	})
}

func TestSharingIsNoticedIfAConsumerAddsItsTopicsLater(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		p.newClient(kgo.ConsumerGroup("g")) // an admin client, which stays open
		other := p.newClient(kgo.ConsumerGroup("g"))
		other.PauseFetchTopics("u")

		// As a real coordinator does, this one responds once both have joined.
		p.Reply(kmsg.JoinGroup, reply{Delay: slow}, reply{Delay: slow}, reply{})
		p.rejoin()
		pass(slow / 2)
		other.AddConsumeTopics("u")
		pass(2 * slow)
		p.wantWarnings(sharingWarning, 1)
		p.wantWarnings(assignorAdvice, 0)

		other.Close()
		pass(xsync.RepeatInterval)
		p.rejoin()
		p.wantWarnings(sharingWarning, 1)
	})
}

func TestSharingReplacesTheAdviceAboutTheAssignor(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		p.kgo.PauseFetchTopics("u")
		p.newClient(kgo.ConsumerGroup("g"))
		other := p.newConsumer()
		wrong := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "u", Partitions: []int32{0}}}}
		p.follow(wrong.AppendTo(nil))
		p.rejoin()
		p.wantWarnings(assignorAdvice, 0)

		other.Close()
		pass(time.Second)
		p.rejoin()
		wantError(t, p.events.Faults().Err(), assignorAdvice) // an admin client does not hide it
	})
}

func TestSharingWithAnAdminClientReportsAFormerTopic(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		p.newClient(kgo.ConsumerGroup("g"))
		p.kgo.PauseFetchTopics("u")
		p.kgo.AddConsumeTopics("u")
		pass(time.Minute)

		wrong := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "u", Partitions: []int32{0}}}}
		p.follow(wrong.AppendTo(nil))
		p.rejoin()
		p.wantWarnings(assignorAdvice, 0)

		p.kgo.PurgeTopicsFromConsuming("u")
		pass(time.Second)
		wantError(t, p.events.Faults().Err(), assignorAdvice)
	})
}

func TestSharingKeepsTheTopicsOfAConsumerThatSyncsLate(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		p.newClient(kgo.ConsumerGroup("g"))
		b := &balancer{group: p.Group, protocol: cooperative, first: true}
		join := func(topic string) { b.JoinGroupMetadata([]string{topic}, nil, 1) }
		sync := func(topic string) {
			a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}}}
			if _, err := b.ParseSyncAssignment(a.AppendTo(nil)); err != nil {
				t.Fatal(err)
			}
		}
		join("t")
		join("u")
		sync("u")
		join("u")
		sync("t")
		p.wantWarnings(assignorAdvice, 0)
	})
}

func TestSharingForgetsClosedClients(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		for range 3 {
			scripted.NewClient(t, append(p.kgo.Opts(), p.Options()...)...).Close()
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		wantEqual(t, "clients", len(p.sharing.clients), 1)
	})
}
