package features

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// largeTenants is the number of partitions, from 0, that hold the jobs of large tenants.
const largeTenants = 2

// A scheduler with default settings previews a hard rule, rolls it out, runs out of labeled members, and rolls back.
func TestRequireThroughASchedulersLife(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	tenants := assign.Require("tenants", func(c assign.Candidate) bool {
		return c.Partition >= largeTenants || c.Member.Labels["size"] == "large"
	})
	sticky := assign.CooperativeSticky()
	withRule := []member.Protocol{{Assignor: tenants}, {Assignor: sticky}}

	s := &scheduler{ruledFleet: ruledFleet{t: t, kafka: cluster.Shared(t), group: harness.UniqueName(t, "group"), tracks: []string{"small", "small", "large"}}}
	s.topic = harness.NewTopic(t, s.kafka, 9)
	s.members, s.stops = make([]*member.Member, 3), make([]func(), 3)
	in := inspect.New(harness.NewClient(t, s.kafka))
	s.startTraffic()
	for slot := range 3 {
		s.restart(slot, nil)
		readSettled(t, in, s.group, slot+1, sticky)
	}
	s.awaitJobs("small member, large tenant")

	preview, err := tenants.Assign(readSettled(t, in, s.group, 3, sticky))
	if err != nil || len(preview.Unmet) > 0 {
		t.Fatalf("got the preview %+v and the error %v, want every partition assigned", preview, err)
	}

	for slot, inUse := range []assign.Assignor{sticky, sticky, tenants} {
		s.restart(slot, withRule)
		readSettled(t, in, s.group, 3, inUse)
	}
	misplaced := s.byTrack.Count("small member, large tenant")
	s.awaitJobs("large member, large tenant")

	s.stops[2]()
	readSettled(t, in, s.group, 2, tenants)
	s.awaitReport(true)
	s.awaitJobs("small member, small tenant")
	s.restart(0, withRule) // the report survives a change of leader
	s.restart(1, withRule)
	readSettled(t, in, s.group, 2, tenants)
	s.awaitReport(true)
	if !strings.Contains(s.log.String(), "cannot assign 2 of the group's partitions") {
		t.Errorf("got the log %q, want a warning about 2 partitions", &s.log)
	}

	s.restart(2, withRule)
	s.awaitJobs("large member, large tenant")
	s.awaitReport(false)
	if n := s.byTrack.Count("small member, large tenant") - misplaced; n > 0 {
		t.Errorf("got %d jobs of large tenants on small members while the rule was on, want 0", n)
	}

	for slot := range 3 {
		s.restart(slot, nil)
		readSettled(t, in, s.group, 3, sticky)
	}
	s.finish()
}

// A scheduler is a fleet whose ledger counts the jobs by the sizes of member and tenant.
type scheduler struct {
	ruledFleet
	log capture.Log
}

// restart stops the member in a slot, if there is one, and starts another.
func (s *scheduler) restart(slot int, protocols []member.Protocol) {
	if s.stops[slot] != nil {
		s.stops[slot]()
	}
	config := member.Config{Group: s.group, Topics: []string{s.topic}, Client: []kgo.Opt{kgo.SeedBrokers(s.kafka.Seeds()...)}}
	config.Logger = slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	config.Protocols = protocols
	config.Traits.Labels = map[string]string{"size": s.tracks[slot]}
	m, err := member.New(config)
	if err != nil {
		s.t.Fatal(err)
	}
	handler := member.Each(func(_ context.Context, r *kgo.Record) error {
		tenant := "small"
		if r.Partition < largeTenants {
			tenant = "large"
		}
		s.byValue.Add(string(r.Value))
		s.byTrack.Add(fmt.Sprintf("%s member, %s tenant", s.tracks[slot], tenant))
		return nil
	})
	ctx, cancel := context.WithCancel(s.t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- m.RunUntil(ctx, handler) }()
	s.members[slot] = m
	s.stops[slot] = sync.OnceFunc(func() {
		cancel()
		if err := <-stopped; err != nil {
			s.t.Error(err)
		}
	})
	s.t.Cleanup(s.stops[slot])
}

// awaitJobs waits until 20 more jobs of a kind have run.
func (s *scheduler) awaitJobs(kind string) {
	want := s.byTrack.Count(kind) + 20
	harness.Eventually(s.t, "jobs run: "+kind, func() (bool, string) {
		return s.byTrack.Count(kind) >= want, fmt.Sprint(s.byTrack.Counts())
	})
}

// awaitReport waits until a ready member reports unassigned partitions, as the alert MemberDegraded needs, or none does.
func (s *scheduler) awaitReport(want bool) {
	reports := func(m *member.Member) bool {
		health := m.Health()
		return health.Ready() && health.Err != nil && strings.Contains(health.Err.Error(), `the rule "tenants"`)
	}
	harness.Eventually(s.t, fmt.Sprint("a member reports the rule: ", want), func() (bool, string) {
		return slices.ContainsFunc(s.members, reports) == want, fmt.Sprint(s.members[0].Health(), s.members[1].Health())
	})
}

// A halvedGroup consumes two partitions under a rule that gives each to the members with its number, or with "*".
type halvedGroup struct {
	t            *testing.T
	kafka        *cluster.Cluster
	group, topic string

	isDown       atomic.Bool
	calls, saved capture.Counter[string] // by value
}

func newHalvedGroup(t *testing.T) *halvedGroup {
	kafka := cluster.Shared(t)
	return &halvedGroup{t: t, kafka: kafka, group: harness.UniqueName(t, "group"), topic: harness.NewTopic(t, kafka, 2)}
}

func (g *halvedGroup) start(half string, configure func(*member.Config)) *harness.Runner {
	mayTake := func(half string, partition int32) bool { return half == "*" || half == fmt.Sprint(partition) }
	rule := assign.Require("halves", func(c assign.Candidate) bool { return mayTake(c.Member.Labels["half"], c.Partition) })
	return harness.StartHandler(g.t, g.kafka, g.group, g.topic, half, func(cfg *member.Config) {
		cfg.Protocols = []member.Protocol{{Assignor: rule}}
		cfg.Traits.Labels = map[string]string{"half": half}
		if configure != nil {
			configure(cfg)
		}
	}, func(_ context.Context, r *kgo.Record) error {
		if _, partition, _ := member.Origin(r); !mayTake(half, partition) {
			g.t.Errorf("the member %s got a record of partition %d, want none", half, partition)
		}
		g.calls.Add(string(r.Value))
		if g.isDown.Load() {
			return errors.New("the store is down")
		}
		g.saved.Add(string(r.Value))
		return nil
	})
}

func (g *halvedGroup) awaitSaved(want int) {
	harness.Eventually(g.t, fmt.Sprint(want, " records are saved"), func() (bool, string) {
		return g.saved.Distinct() == want, fmt.Sprint(g.saved.Counts())
	})
}

func (g *halvedGroup) awaitHealth(r *harness.Runner, what string, holds func(member.Health) bool) {
	harness.Eventually(g.t, what, func() (bool, string) { return holds(r.Health()), r.Health().String() })
}

func withDelay(delay time.Duration) func(*member.Config) {
	return func(cfg *member.Config) { cfg.RetryDelays = []time.Duration{delay} }
}

func TestRequireTakesNoPartitionFromTheBroker(t *testing.T) {
	t.Parallel()
	g := newHalvedGroup(t)
	intruder := harness.StartBatchHandler(t, g.kafka, g.group, g.topic, "intruder", func(cfg *member.Config) {
		cfg.GroupProtocol = member.ConsumerProtocol
		cfg.Client = []kgo.Opt{kgo.SeedBrokers(g.kafka.Seeds()...)}
	}, func(context.Context, []*kgo.Record) error { return nil })
	g.awaitHealth(intruder, "the KIP-848 consumer has the group", func(h member.Health) bool { return h.Owned == 2 })
	m := g.start("0", nil)
	g.awaitHealth(intruder, "the broker has moved a partition", func(h member.Health) bool { return h.Owned == 1 })
	g.awaitHealth(m, "the member refuses it", func(h member.Health) bool { return errors.Is(h.Err, member.ErrLeaderless) })
	intruder.MustClose(t)
	harness.ProduceValues(t, g.kafka, g.topic, "job", 10)
	g.awaitSaved(5)
	for _, e := range m.Events.All() {
		if e.Kind == member.EventAssigned && len(e.Assigned) > 0 && !e.Leader {
			t.Errorf("got %v from the broker, want nothing", e.Assigned)
		}
	}
}

func TestRequireRetriesInPlaceIfItsRuleSplitsATopic(t *testing.T) {
	t.Parallel()
	g := newHalvedGroup(t)
	g.isDown.Store(true)
	harness.ProduceValues(t, g.kafka, g.topic, "job", 10)
	g.start("0", withDelay(time.Minute))
	g.start("1", withDelay(time.Minute))
	harness.Eventually(t, "the first record of each partition has failed repeatedly", func() (bool, string) {
		calls := slices.Collect(maps.Values(g.calls.Counts()))
		return len(calls) == 2 && slices.Min(calls) >= 4, fmt.Sprint(g.calls.Counts())
	})
	g.isDown.Store(false)
	g.awaitSaved(10)
}

func TestRequireAdoptsRetriesAfterTheirDelayIsRemoved(t *testing.T) {
	cluster.Full(t) // a retry is adopted once it is 15 s overdue
	t.Parallel()
	g := newHalvedGroup(t)
	g.isDown.Store(true)
	former := g.start("*", func(cfg *member.Config) {
		withDelay(5 * time.Second)(cfg)
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Retry } // if a retry is due before all have moved
	})
	g.awaitHealth(former, "the retry topic is assigned", func(h member.Health) bool { return h.Owned == 4 && h.Ready() })
	harness.ProduceValues(t, g.kafka, g.topic, "job", 10)
	harness.Eventually(t, "the records have moved", func() (bool, string) {
		sum := harness.CommittedSum(t, g.kafka, g.group)
		return sum == 10, fmt.Sprint(sum)
	})
	former.MustClose(t)
	g.isDown.Store(false)
	time.Sleep(20 * time.Second)

	restricted := g.start("0", nil)
	g.awaitHealth(restricted, "the leader reports the retry topic", func(h member.Health) bool { return strings.Contains(fmt.Sprint(h.Err), "cannot assign 3") })
	g.start("*", nil)
	g.awaitSaved(10)
}

func TestRequireKeepsRecordsForALateMemberWithAtEnd(t *testing.T) {
	t.Parallel()
	g := newHalvedGroup(t)
	atEnd := func(cfg *member.Config) {
		cfg.Client = append(cfg.Client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	}
	harness.ProduceValues(t, g.kafka, g.topic, "history", 4)
	g.awaitHealth(g.start("0", atEnd), "the first member is ready", member.Health.Ready)
	harness.ProduceValues(t, g.kafka, g.topic, "job", 10)
	g.awaitSaved(5)
	g.start("1", atEnd)
	g.awaitSaved(10)
	for value := range g.saved.Counts() {
		if strings.HasPrefix(value, "history") {
			t.Errorf("got the record %s, want none from before the group's start", value)
		}
	}
}
