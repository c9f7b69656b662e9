package scenarios

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// savers are the partition handlers of a group, which take 2 s to close.
type savers struct {
	t       *testing.T
	started [12]atomic.Int32
	revoked atomic.Int32 // calls of Close that allow a handler to save its state
}

type saver struct {
	all       *savers
	partition int32
	started   bool
}

func (s *savers) open(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
	return &saver{all: s, partition: p.Number}, nil
}

func (s *saver) Start(context.Context, member.FencingToken) (int64, error) {
	s.started = true
	if n := s.all.started[s.partition].Add(1); n > 1 {
		s.all.t.Errorf("partition %d has %d owners, want 1", s.partition, n)
	}
	return member.Committed, nil
}

func (*saver) Handle(context.Context, []*kgo.Record) error { return nil }

func (s *saver) Close(ctx context.Context, cause error) error {
	if ctx.Err() == nil && !errors.Is(cause, member.ErrLost) && !errors.Is(cause, member.ErrNotStarted) {
		s.all.revoked.Add(1)
		time.Sleep(2 * time.Second)
	}
	if s.started {
		s.all.started[s.partition].Add(-1)
	}
	return nil
}

func withEager(eager bool) member.Config {
	cfg := member.Config{Group: "g", Topics: []string{"t"}}
	cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{}, Eager: eager}}
	return cfg
}

func TestEagerCanChangeInADeploy(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, wasEager := range map[string]bool{"removed": true, "added": false} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				all := &savers{t: t}
				kafka.CreateTopic("t", len(all.started))
				settle := func() {
					time.Sleep(20 * time.Second)
					for partition := range all.started {
						if n := all.started[partition].Load(); n != 1 {
							t.Errorf("partition %d has %d owners after 20 s, want 1", partition, n)
						}
					}
				}
				var old []*membertest.Member
				for range 2 {
					old = append(old, kafka.StartPartitions(withEager(wasEager), all.open))
					settle()
				}
				for _, m := range slices.Backward(old) { // the leader is last
					kafka.StartPartitions(withEager(!wasEager), all.open)
					settle()
					if err := m.Stop(); err != nil {
						t.Error(err)
					}
					settle()
				}
			})
		})
	}
}

func TestEagerMayDifferBetweenTheLeaderAndThePreviousOwner(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, leaderIsEager := range map[string]bool{"eager leader": true, "cooperative leader": false} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				all := &savers{t: t}
				kafka.CreateTopic("t", len(all.started))
				leader := withEager(leaderIsEager)
				leader.Traits.Draining = true // so that it revokes nothing, which would trigger the next rebalance
				var members []*membertest.Member
				for _, cfg := range []member.Config{leader, withEager(!leaderIsEager), withEager(!leaderIsEager)} {
					members = append(members, kafka.StartPartitions(cfg, all.open))
					time.Sleep(20 * time.Second)
				}
				if got := len(members[2].Partitions()); got != 6 {
					t.Errorf("the new member has %d partitions, want 6", got)
				}
			})
		})
	}
}

// The member may already be opening the lost handlers again. Those are closed with ErrNotStarted, and have no state to save.
func TestEagerFollowerThatWasRemovedLosesItsPartitions(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		kafka.StartPartitions(withEager(true), (&savers{t: t}).open)
		time.Sleep(10 * time.Second)
		all := &savers{t: t}
		m := kafka.StartPartitions(withEager(true), all.open)
		time.Sleep(10 * time.Second)
		all.revoked.Store(0)
		removeMember(t, kafka, m)
		for partition := range int32(4) { // so that a rejected commit races with the heartbeats
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: partition})
		}
		time.Sleep(10 * time.Second)
		if got := all.revoked.Load(); got != 0 {
			t.Errorf("%d handlers were closed as revoked, want all as lost", got)
		}
	})
}

// Term.Check finds the removal before any other request does.
func TestEagerLeaderThatWasRemovedLosesItsPartitions(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		all := &savers{t: t}
		kafka.CreateTopic("t", 2)
		terms := make(chan member.Term, 2)
		cfg := withEager(true)
		cfg.Lead = func(ctx context.Context, term member.Term) error {
			terms <- term
			return leadUntilCanceled(ctx, term)
		}
		m := kafka.StartPartitions(cfg, all.open)
		time.Sleep(10*time.Second + 123*time.Millisecond)
		removeMember(t, kafka, m)
		if err := (<-terms).Check(t.Context()); !errors.Is(err, member.ErrLost) {
			t.Errorf("Check returned %v, want ErrLost", err)
		}
		time.Sleep(10 * time.Second)
		if got := all.revoked.Load(); got != 0 {
			t.Errorf("%d handlers were closed as revoked, want all as lost", got)
		}
	})
}
