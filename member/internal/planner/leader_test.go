package planner

import (
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// A leader drives a Planner as package classic does, for a member "me" that is elected in every
// rebalance. Members subscribe to topic "t".
type leader struct {
	t          *testing.T
	planner    *Planner
	protocol   groupmeta.Protocol
	passive    bool // as member.Balancer
	settings   kgox.Settings
	channel    *channel.Channel // may be nil
	announce   func() bool      // may be nil
	generation int32
	events     capture.Events[events.Event]

	adopted *Rebalance
	reasons []string // for the next rebalance, as from Replan
}

// An owners map lists the partitions of topic "t" by member ID.
type owners map[string][]int32

func (o owners) count() (n int) {
	for _, list := range o {
		n += len(list)
	}
	return n
}

type joinedMember = kmsg.JoinGroupResponseMember

var (
	unreadable = []byte{1, 2, 3}
	settings   = kgox.Settings{Session: kgox.DefaultSessionTimeout}
)

func cooperative(a assign.Assignor) groupmeta.Protocol {
	return groupmeta.Protocol{Name: a.Name(), Cooperative: true, Assignor: a}
}

func eager(a assign.Assignor) groupmeta.Protocol {
	return groupmeta.Protocol{Name: a.Name(), Assignor: a}
}

// newPlanner completes cfg. onEvent may be nil.
func newPlanner(cfg Config, onEvent func(events.Event)) *Planner {
	cfg.WeightsName = "Weights"
	cfg.Panicked = func(in string, value any) error { return fmt.Errorf("%s panicked: %v", in, value) }
	cfg.Events = events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: onEvent})
	return New(cfg)
}

// newLeader returns a leader that uses assign.Balanced cooperatively.
func newLeader(t *testing.T, cfg Config) *leader {
	l := &leader{t: t, protocol: cooperative(assign.Balanced{}), settings: settings}
	l.planner = newPlanner(cfg, l.events.Add)
	return l
}

func inT(partitions ...int32) []assign.TopicPartitions {
	if len(partitions) == 0 {
		return nil
	}
	return []assign.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

func joined(id string, metadata []byte) joinedMember {
	return joinedMember{MemberID: id, ProtocolMetadata: metadata}
}

func static(instance string, m joinedMember) joinedMember {
	m.InstanceID = &instance
	return m
}

func (l *leader) member(id string, owned ...int32) joinedMember {
	return l.memberWith(id, memberbytes.Traits{}, owned...)
}

func (l *leader) memberWith(id string, traits memberbytes.Traits, owned ...int32) joinedMember {
	l.t.Helper()
	userData, err := groupmeta.EncodeTraits(traits)
	if err != nil {
		l.t.Fatal(err)
	}
	userData, _ = memberbytes.AddJoinNote(userData, memberbytes.JoinNote{Eager: l.protocol.NeedsEagerNote()}, -1)
	return joined(id, groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, inT(owned...), l.generation, userData))
}

// rebalance runs a rebalance that the group adopts, and returns what each member is sent.
func (l *leader) rebalance(partitions int32, members ...joinedMember) owners {
	l.t.Helper()
	assigned := make(owners)
	for id, a := range l.sync(partitions, members...) {
		decoded, err := kgo.ParseConsumerSyncAssignment(a)
		if err != nil {
			l.t.Fatal(err)
		}
		assigned[id] = decoded["t"]
	}
	return assigned
}

// sync is like rebalance, and returns the encoded assignments.
func (l *leader) sync(partitions int32, members ...joinedMember) map[string][]byte {
	l.t.Helper()
	l.generation++
	r := l.planner.Begin(Input{
		Protocol: l.protocol, Previous: l.adopted, Settings: l.settings, Reasons: l.reasons, Recompute: l.reasons != nil,
		Unrevoked: !l.protocol.Cooperative && (l.adopted == nil || l.adopted.Protocol().Cooperative) && !l.passive,
		Passive:   l.passive, Channel: l.channel, Announce: l.announce,
	})
	for topic := range r.Read(members) {
		if topic != "t" {
			l.t.Errorf("got a request for the metadata of topic %q, want only \"t\"", topic)
		}
	}
	r.SetBalanceInfo(kgo.BalanceInfo{Group: "g", Generation: l.generation, LeaderID: "me"})
	into, err := r.BalanceOrError(map[string]int32{"t": partitions})
	if err != nil {
		l.t.Fatal(err)
	}
	l.adopted, l.reasons = r, nil

	sent := make(map[string][]byte)
	for _, a := range into.IntoSyncAssignment() {
		if _, twice := sent[a.MemberID]; twice {
			l.t.Errorf("got two assignments for %s, want one", a.MemberID)
		}
		sent[a.MemberID] = a.MemberAssignment
	}
	return sent
}

func (l *leader) eventsOf(kind events.Kind) []events.Event {
	return l.events.Where(func(e events.Event) bool { return e.Kind == kind })
}

// planned returns the last Planned event.
func (l *leader) planned() events.Event {
	all := l.eventsOf(events.Planned)
	return all[len(all)-1]
}

// wantFollowUp checks whether the last rebalance makes the leader trigger another.
func (l *leader) wantFollowUp(want bool) {
	l.t.Helper()
	if got := l.adopted.FollowUps(time.Second); len(got) > 0 != want {
		l.t.Errorf("generation %d: got follow-ups %v, want any: %t", l.generation, got, want)
	}
}

// wantFollowUpsAfter checks when the leader triggers rebalances, with a heartbeat interval of 1s.
func (l *leader) wantFollowUpsAfter(want ...time.Duration) {
	l.t.Helper()
	if got := l.adopted.FollowUps(time.Second); !slices.EqualFunc(got, want, func(f FollowUp, d time.Duration) bool { return f.After == d }) {
		l.t.Errorf("generation %d: got follow-ups %v, want them after %v", l.generation, got, want)
	}
}

// fixed returns an assignor that assigns *target, whatever the group is.
func fixed(target *owners) assign.Assignor {
	return assign.New("fixed", func(assign.Group) (assign.Plan, error) {
		plan := assign.Plan{Assignment: assign.Assignment{}}
		for id, list := range *target {
			plan.Assignment[id] = inT(list...)
		}
		return plan, nil
	})
}

func wantOwners(t *testing.T, got, want owners) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got assignment %v, want %v", got, want)
	}
}

func wantCount(t *testing.T, got owners, want int) {
	t.Helper()
	if got.count() != want {
		t.Errorf("got assignment %v, want %d partitions in total", got, want)
	}
}

func wantShare(t *testing.T, got owners, id string, want int) {
	t.Helper()
	if len(got[id]) != want {
		t.Errorf("got assignment %v, want %d partitions for %s", got, want, id)
	}
}
