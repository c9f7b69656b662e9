package features

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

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
