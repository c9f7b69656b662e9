package classic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/membership"
)

const (
	sessionTimeout   = 10 * time.Second
	rebalanceTimeout = 30 * time.Second
	heartbeat        = time.Second
	termHeartbeat    = 500 * time.Millisecond // with Lead

	margin         = sessionTimeout / 10
	sessionLease   = sessionTimeout - margin
	rebalanceLease = rebalanceTimeout - margin

	takeover = termHeartbeat + takeoverGrace // the wait of a term after the first generation

	slow = 2 * time.Second // the delay of a slow response
)

type reply = scripted.Reply

var lost = reply{Delay: scripted.Lost}

// A process is a Group with a kgo client, which subscribes to topic "t", and a scripted coordinator.
type process struct {
	*Group
	*scripted.Coordinator
	t *testing.T

	// A test may change these before start.
	config  Config
	options []kgo.Opt
	linger  time.Duration // how long Lead runs after its term

	kgo       *kgo.Client
	started   time.Time
	emitted   capture.Events[events.Event]
	warnings  capture.Log
	led       capture.Events[*leadership.Term]
	ends      capture.Events[termEnd]
	tokens    fakeTokenStore
	evictions capture.Events[error] // reported to the Owner
}

// A termEnd is the cancellation of Lead's context.
type termEnd struct {
	at    time.Time
	cause error
}

// inProcess runs test in virtual time, with a process that has not started.
func inProcess(t *testing.T, test func(*testing.T, *process)) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) {
		p := &process{Coordinator: scripted.NewCoordinator(t), t: t}
		p.config = Config{
			Protocols:  []groupmeta.Protocol{cooperative},
			Lead:       p.lead,
			Membership: new(membership.Tracker),
			Panicked:   func(in string, value any) error { return fmt.Errorf("%s panicked: %v", in, value) },
			Events: events.New(events.Config{
				Logger:   slog.New(slog.NewTextHandler(&p.warnings, &slog.HandlerOptions{Level: slog.LevelWarn})),
				OnEvent:  p.emitted.Add,
				ErrAttrs: func(error) []slog.Attr { return nil },
			}),
		}
		test(t, p)
	})
}

// runProcess is inProcess in a subtest.
func runProcess(t *testing.T, name string, test func(*testing.T, *process)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { inProcess(t, test) })
}

// pass lets time pass, and waits until everything that is due has happened.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (p *process) lead(ctx context.Context, term *leadership.Term) error {
	p.led.Add(term)
	<-ctx.Done()
	p.ends.Add(termEnd{time.Now(), context.Cause(ctx)})
	time.Sleep(p.linger)
	return nil
}

// addOwner configures the Group as a member.Member does.
func (p *process) addOwner() *Owner {
	ready := make(chan struct{})
	close(ready)
	p.config.Owner = &Owner{
		Channel:  channel.New(channel.Config{}),
		Leaving:  func() bool { return false },
		Ready:    ready,
		Evicted:  p.evictions.Add,
		Rejected: func(error) {},
		Assigned: func([]byte, []assign.TopicPartitions, memberbytes.AssignmentNote) {},
		Stranded: func(_, _ []string) {},
		Tokens:   func() TokenStore { return &p.tokens },
	}
	return p.config.Owner
}

// start attaches a client and joins the group, which takes no time. The script does not apply to kgo's own
// heartbeats and offset requests, so that kgo's reaction to a failure cannot hide that the Group has none.
func (p *process) start() {
	p.create(kmsg.Heartbeat, kmsg.OffsetFetch, kmsg.ListOffsets)
	p.attach()
	own := scripted.NewClient(p.t, append(p.Options(), p.groupOptions()...)...)
	p.channel.Store(channel.For(own, kgox.SettingsOf(p.kgo)))
	p.subscribe()
}

func (p *process) groupOptions() []kgo.Opt {
	return append([]kgo.Opt{
		kgo.ConsumerGroup("g"), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(sessionTimeout), kgo.RebalanceTimeout(rebalanceTimeout), kgo.HeartbeatInterval(heartbeat),
	}, p.options...)
}

func (p *process) create(exempt ...kmsg.Key) {
	p.Group = New(p.config)
	options := slices.Concat(p.Options(exempt...), p.groupOptions(), p.Opts())
	if p.config.Owner != nil {
		options = append(options, kgo.WithHooks(writeHook{p.Group}))
	}
	p.kgo = scripted.NewClient(p.t, options...)
	p.kgo.PauseFetchTopics("t")
}

func (p *process) attach() {
	if err := p.Attach(p.kgo); err != nil {
		p.t.Fatal(err)
	}
	pass(0)
}

func (p *process) subscribe() {
	p.t.Cleanup(p.Stop)
	p.started = time.Now()
	p.kgo.AddConsumeTopics("t")
	pass(0)
}

// rejoin starts a rebalance, and returns the time.
func (p *process) rejoin() time.Time {
	p.kgo.ForceRebalance()
	pass(0)
	return time.Now()
}

// follow makes another member lead all further rebalances, and send this assignment.
func (p *process) follow(assignment []byte) {
	scripted.Edit(p.Coordinator, func(_ *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
		resp.LeaderID = "other"
		resp.Members = nil
	})
	scripted.Edit(p.Coordinator, func(_ *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) { resp.MemberAssignment = assignment })
}

type (
	describedGroup  = kmsg.DescribeGroupsResponseGroup
	describedMember = kmsg.DescribeGroupsResponseGroupMember
)

// describe sets the response to DescribeGroups.
func (p *process) describe(group describedGroup) {
	scripted.Edit(p.Coordinator, func(_ *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) { resp.Groups[0] = group })
}

func stableWith(members ...describedMember) describedGroup {
	return describedGroup{State: "Stable", Protocol: cooperative.Name, Members: members}
}

func groupkitMember(id string) describedMember {
	return describedMember{MemberID: id, ProtocolMetadata: groupmeta.EncodeSubscription(cooperative.Name, []string{"t"}, nil, -1, memberbytes.AddAble(nil, -1))}
}

func otherClient(id string) describedMember {
	return describedMember{MemberID: id, ProtocolMetadata: groupmeta.EncodeSubscription(cooperative.Name, []string{"t"}, nil, -1, nil)}
}

func (p *process) eventsOf(kind events.Kind) []events.Event {
	return p.emitted.Where(func(e events.Event) bool { return e.Kind == kind })
}

// last returns the latest event of a kind, or the zero value.
func (p *process) last(kind events.Kind) events.Event { return capture.Last(p.eventsOf(kind)) }

// wantEnd waits for the first term to end, and checks when and why it did.
func (p *process) wantEnd(at time.Time, cause error) {
	p.t.Helper()
	pass(time.Until(at))
	ends := p.ends.All()
	if len(ends) == 0 {
		p.t.Fatalf("got %d terms and no end after %s, want an end with %q", len(p.led.All()), at.Sub(p.started), cause)
	}
	if got := ends[0]; !got.at.Equal(at) || !errors.Is(got.cause, cause) {
		p.t.Errorf("the term ended after %s with %q, want %s and %q", got.at.Sub(p.started), got.cause, at.Sub(p.started), cause)
	}
}

// wantFirstTerm checks that the first term has begun and not ended.
func (p *process) wantFirstTerm() {
	p.t.Helper()
	if ends := p.ends.All(); len(ends) > 0 || !p.Leading() {
		p.t.Errorf("got the ends %v and Leading() = %t, want the first term to be active", ends, p.Leading())
	}
}

// wantEvents checks the times of all events of a kind, counted from the start.
func (p *process) wantEvents(kind events.Kind, want ...time.Duration) {
	p.t.Helper()
	var got []time.Duration
	for _, e := range p.eventsOf(kind) {
		got = append(got, e.Time.Sub(p.started))
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("got %s events after %v, want %v", kind, got, want)
	}
}

func (p *process) wantWarnings(text string, want int) {
	p.t.Helper()
	if got := p.warnings.LinesWith(text); len(got) != want {
		p.t.Errorf("got the warnings %q, want %d with %q", p.warnings.Lines(), want, text)
	}
}

// wantError checks that err contains text, or is nil if text is empty.
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
