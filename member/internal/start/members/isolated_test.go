package members

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/fetch"
)

// A split is a cluster whose topic "t" has one partition with 100 records. Its leader also coordinates the group "g".
type split struct {
	*kafkatest.Cluster
	t      *testing.T
	leader int32
	others []int32
	admin  *kgo.Client
}

func newSplit(t *testing.T, brokers int) *split {
	s := &split{t: t, Cluster: kafkatest.NewCluster(t, kfake.NumBrokers(brokers), kfake.SeedTopics(1, "t"))}
	s.leader = s.CoordinatorFor("g")
	must(t, s.MoveTopicPartition("t", 0, s.leader))
	for node := range int32(brokers) {
		if node != s.leader {
			s.others = append(s.others, node)
		}
	}
	s.admin = s.NewClient(t)
	s.produce(100)
	return s
}

func (s *split) produce(n int64) {
	must(s.t, s.admin.ProduceSync(s.t.Context(), records(0, n)...).FirstErr())
}

func (s *split) epoch() int32 { return s.PartitionInfo("t", 0).Epoch }

func (s *split) commit(offset int64, epoch int32) {
	var commits kadm.Offsets
	commits.AddOffset("t", 0, offset, epoch)
	must(s.t, kadm.NewClient(s.admin).CommitAllOffsets(s.t.Context(), "g", commits))
}

// failOver isolates the leader. The group then commits the first 100 of the 110 records of its successor.
func (s *split) failOver(withEpoch bool) {
	s.Isolate(s.t, s.leader)
	s.produce(110)
	epoch := int32(-1)
	if withEpoch {
		epoch = s.epoch()
	}
	s.commit(200, epoch)
}

// A counting member knows only the split's first leader as its seed.
type counting struct {
	*member.Member
	handled, gaps atomic.Int32
}

func (s *split) start() *counting {
	m := new(counting)
	cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: s.Client(kgo.SeedBrokers(s.ListenAddrs()[s.leader]))}
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.OnEvent = func(e member.Event) {
		if e.Kind == member.EventOutOfRange {
			m.gaps.Add(1)
		}
	}
	var err error
	m.Member, err = member.New(cfg)
	must(s.t, err)
	var running sync.WaitGroup
	running.Go(func() {
		_ = m.RunUntil(s.t.Context(), member.Each(func(context.Context, *kgo.Record) error { // some brokers are down by the end
			m.handled.Add(1)
			return nil
		}))
	})
	s.t.Cleanup(running.Wait)
	return m
}

func (m *counting) want(t *testing.T, handled, gaps int32) {
	t.Helper()
	if m.handled.Load() != handled || m.gaps.Load() != gaps {
		t.Errorf("got %d records and %d gaps, want %d and %d; health: %v", m.handled.Load(), m.gaps.Load(), handled, gaps, m.Health())
	}
}

func (m *counting) waitCaughtUp(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return m.WaitCaughtUp(ctx)
}

func TestIsolatedLeaderDoesNotRewindTheGroup(t *testing.T) {
	for _, brokers := range []int{2, 3, 6} {
		for _, withEpoch := range []bool{true, false} {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				s := newSplit(t, brokers)
				s.failOver(withEpoch)
				m := s.start()
				time.Sleep(20 * time.Second)
				m.want(t, 10, 0)
			})
		}
	}
}

func TestIsolatedLeaderMakesThePartitionWaitForAnotherBroker(t *testing.T) {
	for _, seeks := range []bool{false, true} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			s := newSplit(t, 3)
			s.failOver(true)
			s.Refuse(s.others...)
			m := s.start()
			time.Sleep(time.Minute)
			m.want(t, 0, 0)
			if err := m.Health().Err; err == nil || !strings.Contains(err.Error(), "may have lost its controller") {
				t.Errorf("got the health error %v, want one that names the leader", err)
			}
			if got := s.GroupInfo("g").Commits["t"][0].Offset; got != 200 {
				t.Errorf("got the commit %d, want 200", got)
			}

			want := int32(10)
			if seeks {
				must(t, m.Seek("t", 0, 50))
				want = 160
			}
			s.Recover()
			must(t, m.waitCaughtUp(10*time.Minute))
			m.want(t, want, 0)
			if err := m.Health().Err; err != nil {
				t.Errorf("got the health error %v after the recovery, want none", err)
			}
		})
	}
}

func TestIsolatedLeaderIsNoReasonToKeepAnInvalidCommit(t *testing.T) {
	for name, c := range map[string]struct {
		brokers      int
		epoch        int32
		othersAreOff bool
	}{
		"a single broker":     {brokers: 1, epoch: 50},
		"a copied offset":     {brokers: 3, epoch: 50},
		"an unknown epoch":    {brokers: 3, epoch: -1, othersAreOff: true},
		"no other broker yet": {brokers: 3, epoch: 50, othersAreOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				s := newSplit(t, c.brokers)
				s.commit(200, c.epoch)
				s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetForLeaderEpoch}, Err: kerr.UnknownLeaderEpoch, Count: -1})
				if c.othersAreOff {
					s.Refuse(s.others...)
				}
				m := s.start()
				time.Sleep(30 * time.Second)
				if c.othersAreOff && c.epoch >= 0 {
					m.want(t, 0, 0)
					s.Recover()
					time.Sleep(30 * time.Second)
				}
				m.want(t, 100, 1)
			})
		})
	}
}

// The member keeps fetching from the former leader, which has no further records.
func TestIsolatedLeaderDoesNotEndAWaitEarly(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		s := newSplit(t, 3)
		m := s.start()
		must(t, m.waitCaughtUp(time.Minute))
		m.PauseAll()
		s.Isolate(t, s.leader)
		s.produce(100)
		for range 6 {
			if m.waitCaughtUp(3*time.Second) == nil {
				t.Fatal("got nil with 100 of 200 records handled, want the call to wait")
			}
		}
		m.ResumeAll()
		must(t, m.waitCaughtUp(10*time.Second))
		m.want(t, 200, 0)
	})
}

// fetch.Withheld relies on this.
func TestKgoWithholdsAPartitionUntilSetOffsets(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		s := newSplit(t, 1)
		s.commit(20, -1)
		withhold := func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			return map[string]map[int32]kgo.Offset{"t": {0: fetch.Withheld()}}, nil
		}
		client := s.NewClient(t, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.AdjustFetchOffsetsFn(withhold))
		poll := func() kgo.Fetches {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return client.PollFetches(ctx)
		}
		if errs := poll().Errors(); len(errs) != 1 || errs[0].Topic != "t" {
			t.Errorf("got %v from the first poll, want an error for the partition", errs)
		}
		if err := poll().Err(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v from the second poll, want a timeout", err)
		}
		client.SetOffsets(map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: 40}}})
		if got := firstOffset(poll().Records()); got != 40 {
			t.Errorf("got offset %d after SetOffsets, want 40", got)
		}
	})
}
