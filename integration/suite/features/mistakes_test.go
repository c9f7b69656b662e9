package features

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

const (
	mistakeBacklog = 100
	mistakeOffset  = 50 // at which a handler gets the chance to lose records
)

// A mistakeScene is a topic with a backlog and live traffic, and a store that honors its context.
type mistakeScene struct {
	*testing.T
	cluster      *cluster.Cluster
	topic, group string
	stored       *harness.RecordLog
	written      func() int

	once    sync.Once
	reached chan struct{} // closed when a handler first gets mistakeOffset
}

func newMistakeScene(t *testing.T) *mistakeScene {
	c := cluster.Shared(t)
	s := &mistakeScene{T: t, cluster: c, topic: harness.NewTopic(t, c, 1), group: harness.UniqueName(t, "group"), stored: harness.NewRecordLog(), reached: make(chan struct{})}
	harness.ProduceFrom(t, c, s.topic, 1_000_000, mistakeBacklog)
	s.written = startWriter(t, c, s.topic)
	return s
}

// isFirstChance reports whether r is the first delivery of mistakeOffset.
func (s *mistakeScene) isFirstChance(r *kgo.Record) (first bool) {
	if r.Offset == mistakeOffset {
		s.once.Do(func() {
			first = true
			close(s.reached)
		})
	}
	return first
}

func (s *mistakeScene) awaitChance() {
	select {
	case <-s.reached:
	case <-time.After(harness.Patience):
		s.Fatalf("no handler got offset %d", mistakeOffset)
	}
}

func (s *mistakeScene) save(ctx context.Context, r *kgo.Record) error {
	if !xtime.Sleep(ctx, time.Millisecond) {
		return ctx.Err()
	}
	s.stored.Add(r)
	return nil
}

// start runs a member until stop is called.
func (s *mistakeScene) start(run func(context.Context, *member.Member) error) (m *member.Member, stop func()) {
	m, err := member.New(member.Config{
		Group: s.group, Topics: []string{s.topic}, Client: []kgo.Opt{kgo.SeedBrokers(s.cluster.Seeds()...)},
		DrainTimeout: 3 * time.Second, // the default would only make the test longer
		OnFailure:    func(context.Context, member.Failure) member.Decision { return member.Retry },
	})
	if err != nil {
		s.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Logf("the run returned %v", errors.Join(run(ctx, m), m.Close(ctx))) })
	stop = func() {
		cancel()
		running.Wait()
	}
	s.Cleanup(stop)
	return m, stop
}

func runningUntil(handle member.Handler) func(context.Context, *member.Member) error {
	return func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, handle) }
}

// wantNoLoss ends the traffic, and waits until the group has committed it.
func (s *mistakeScene) wantNoLoss() {
	total := mistakeBacklog + s.written()
	harness.Eventually(s.T, "all records are committed", func() (bool, string) {
		committed := harness.CommittedSum(s.T, s.cluster, s.group)
		return committed >= int64(total), fmt.Sprintf("%d of %d", committed, total)
	})
	if got := s.stored.Distinct(); got != total {
		s.Errorf("got %d stored records, want %d", got, total)
	}
}

// stopsWithNil waits at its chance until isStopped returns true, and then returns nil.
func (s *mistakeScene) stopsWithNil(isStopped func(context.Context) bool) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		for _, r := range records {
			if s.isFirstChance(r) {
				for !isStopped(ctx) {
					time.Sleep(10 * time.Millisecond)
				}
				return nil
			}
			if err := s.save(ctx, r); err != nil {
				return err
			}
		}
		return nil
	}
}

// stopAndFinish stops a member at its chance, and lets a correct one continue.
func (s *mistakeScene) stopAndFinish(run func(context.Context, *member.Member) error) {
	_, stop := s.start(run)
	s.awaitChance()
	stop()
	s.start(runningUntil(member.Each(s.save)))
}

type handleOnly member.Handler

func (handleOnly) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (h handleOnly) Handle(ctx context.Context, records []*kgo.Record) error { return h(ctx, records) }

func (handleOnly) Close(context.Context, error) error { return nil }

func runningPartitions(handle member.Handler) func(context.Context, *member.Member) error {
	return func(ctx context.Context, m *member.Member) error {
		return m.RunPartitions(ctx, func(context.Context, member.Partition) (member.PartitionHandler, error) {
			return handleOnly(handle), nil
		})
	}
}

// rollsBack runs Each in a transaction, which fails once.
func (s *mistakeScene) rollsBack(ctx context.Context, records []*kgo.Record) error {
	err := member.Each(func(_ context.Context, r *kgo.Record) error {
		if s.isFirstChance(r) {
			return errors.New("deadlock detected")
		}
		return nil
	})(ctx, records)
	if err != nil {
		return err
	}
	for _, r := range records {
		s.stored.Add(r)
	}
	return nil
}

func TestMistakesOfHandlersLoseNoRecord(t *testing.T) {
	t.Parallel()
	for name, play := range map[string]func(*mistakeScene){
		"nil in a pause": func(s *mistakeScene) {
			m, _ := s.start(runningUntil(s.stopsWithNil(member.Interrupted)))
			s.awaitChance()
			m.PauseAll()
			m.ResumeAll()
		},
		"nil in a canceled Run": func(s *mistakeScene) {
			handle := s.stopsWithNil(func(ctx context.Context) bool { return ctx.Err() != nil })
			s.stopAndFinish(func(ctx context.Context, m *member.Member) error { return m.Run(ctx, handle) })
		},
		"nil in the shutdown of RunPartitions": func(s *mistakeScene) {
			s.stopAndFinish(runningPartitions(s.stopsWithNil(member.Interrupted)))
		},
		"marks of canceled writes": func(s *mistakeScene) {
			s.stopAndFinish(runningUntil(func(ctx context.Context, records []*kgo.Record) error {
				for i, r := range records {
					if s.isFirstChance(r) {
						<-ctx.Done()
					}
					_ = s.save(ctx, r)
					member.Progress(ctx, i+1)
				}
				return nil
			}))
		},
		"a rollback":                       func(s *mistakeScene) { s.start(runningUntil(s.rollsBack)) },
		"a rollback in a PartitionHandler": func(s *mistakeScene) { s.start(runningPartitions(s.rollsBack)) },
		"ignored output":                   ignoreRejectedOutput,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newMistakeScene(t)
			play(s)
			s.wantNoLoss()
		})
	}
}

// ignoreRejectedOutput produces records without a key to a topic that is compacted at first, and so rejects them.
func ignoreRejectedOutput(s *mistakeScene) {
	target := harness.NewTopicWith(s.T, s.cluster, 1, map[string]string{"cleanup.policy": "compact"})
	var rejected atomic.Int64
	s.start(func(ctx context.Context, m *member.Member) error {
		return m.RunUntil(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if r.Offset < 3 && m.Client().ProduceSync(ctx, &kgo.Record{Topic: target, Value: r.Value}).FirstErr() != nil {
				rejected.Add(1)
			}
			return s.save(ctx, r)
		}))
	})
	harness.Eventually(s.T, "three writes are rejected", func() (bool, string) { return rejected.Load() >= 3, fmt.Sprint(rejected.Load()) })
	admin := kadm.NewClient(harness.NewClient(s.T, s.cluster))
	if _, err := admin.AlterTopicConfigs(s.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}, target); err != nil {
		s.Fatal(err)
	}
	harness.Eventually(s.T, "the inputs with output are committed", func() (bool, string) {
		committed := harness.CommittedSum(s.T, s.cluster, s.group)
		return committed >= 3, fmt.Sprint(committed)
	})
	if got := slices.Compact(readSortedValues(s.T, s.cluster, target)); len(got) != 3 {
		s.Errorf("got the output %v, want that of three records", got)
	}
}
