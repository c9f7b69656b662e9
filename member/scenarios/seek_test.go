package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A sequence records the offsets that a handler gets, and calls an optional function for each.
type sequence struct {
	mu      sync.Mutex
	offsets []int64
	at      func(ctx context.Context, offset int64) error
}

func (s *sequence) handle(ctx context.Context, record *kgo.Record) error {
	s.mu.Lock()
	s.offsets = append(s.offsets, record.Offset)
	at := s.at
	s.mu.Unlock()
	if at != nil {
		return at(ctx, record.Offset)
	}
	return nil
}

func (s *sequence) then(at func(ctx context.Context, offset int64) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = at
}

func (s *sequence) seen() []int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.offsets)
}

// between returns the offsets from, from+1 … to-1.
func between(from, to int64) (list []int64) {
	for ; from < to; from++ {
		list = append(list, from)
	}
	return list
}

type seekTest func(t *testing.T, kafka *membertest.Kafka, cfg member.Config)

// seekable runs test with one partition of 20 records.
func seekable(t *testing.T, test seekTest) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		for i := range 20 {
			kafka.Produce("t", fmt.Sprint(i))
		}
		test(t, kafka, onT(member.Config{Backoff: func(int) time.Duration { return time.Hour }}))
	})
}

// seekableOnBoth is seekable on both group protocols, for tests that depend on the assignment or on commits.
func seekableOnBoth(t *testing.T, test seekTest) {
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			seekable(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
				cfg.GroupProtocol = protocol
				test(t, kafka, cfg)
			})
		})
	}
}

func TestSeekGoesBackAndCommitsTheLowerOffset(t *testing.T) {
	seekableOnBoth(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var s sequence
		m := kafka.Start(cfg, member.Each(s.handle))
		m.WaitCommitted()
		release := make(chan struct{})
		s.then(func(context.Context, int64) error { <-release; return nil })
		if err := m.Seek("t", 0, 5); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		if at := kafka.Committed("g", "t"); at[0] != 5 {
			t.Errorf("committed %d before the first record was redelivered, want 5", at[0])
		}
		close(release)
		m.WaitCommitted()
		if want := append(between(0, 20), between(5, 20)...); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d, want %d", s.seen(), want)
		}
	})
}

// However a call that is in flight during a Seek ends, its records are neither committed nor retried.
func TestSeekDiscardsTheResultOfTheCallInFlight(t *testing.T) {
	for name, end := range map[string]func(context.Context) error{
		"returns nil":      func(context.Context) error { return nil },
		"fails":            func(context.Context) error { return errBad },
		"reports progress": func(ctx context.Context) error { member.Progress(ctx, 20); return member.ErrInterrupted },
		"halts":            func(ctx context.Context) error { return member.ErrInterrupted },
	} {
		t.Run(name, func(t *testing.T) {
			seekable(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
				running, release := make(chan struct{}), make(chan struct{})
				var mu sync.Mutex
				var first []int64 // of each call
				cfg.Attempts = 1  // without OnFailure, a failure that counted would stop the member
				m := kafka.Start(cfg, func(ctx context.Context, records []*kgo.Record) error {
					mu.Lock()
					first = append(first, records[0].Offset)
					calls := len(first)
					mu.Unlock()
					switch calls {
					case 1:
						close(running)
						<-release
						if !member.Interrupted(ctx) || ctx.Err() != nil {
							t.Errorf("Interrupted is %t and the context's error is %v, want true and nil", member.Interrupted(ctx), ctx.Err())
						}
						return end(ctx)
					case 2:
						time.Sleep(time.Minute)
					}
					return nil
				})
				<-running
				if err := m.Seek("t", 0, 12); err != nil {
					t.Error(err)
				}
				time.Sleep(5 * time.Second)
				close(release)
				time.Sleep(5 * time.Second)
				if at := kafka.Committed("g", "t"); at[0] != 12 {
					t.Errorf("committed %d, want 12", at[0])
				}
				m.WaitCommitted()
				mu.Lock()
				defer mu.Unlock()
				if len(first) < 2 || first[1] != 12 {
					t.Errorf("calls started at offsets %d, want the second at 12", first)
				}
			})
		})
	}
}

// Java and kgo consumers do the same between two polls.
func TestAHandlerMaySeek(t *testing.T) {
	seekable(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var s sequence
		var m *membertest.Member
		once := false
		s.then(func(_ context.Context, offset int64) error {
			if offset == 7 && !once {
				once = true
				return m.Seek("t", 0, 3)
			}
			return nil
		})
		began := make(chan struct{})
		m = kafka.Start(cfg, member.Each(func(ctx context.Context, record *kgo.Record) error {
			<-began
			return s.handle(ctx, record)
		}))
		close(began)
		m.WaitCommitted()
		if want := append(between(0, 8), between(3, 20)...); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d, want %d", s.seen(), want)
		}
	})
}

// Seek skips a record that keeps failing, without waiting for its backoff.
func TestSeekEndsABackoff(t *testing.T) {
	seekable(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var s sequence
		s.then(func(_ context.Context, offset int64) error {
			if offset == 4 {
				return errBad
			}
			return nil
		})
		m := kafka.Start(cfg, member.Each(s.handle))
		time.Sleep(time.Minute)
		if err := m.Seek("t", 0, 5); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if want := between(0, 20); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d, want %d", s.seen(), want)
		}
	})
}

// The committed offset is read after the assignment, and must not override the Seek.
func TestSeekOverridesTheStartOffset(t *testing.T) {
	seekableOnBoth(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var s sequence
		var m *membertest.Member
		began := make(chan struct{})
		cfg.Client = []kgo.Opt{kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			<-began
			if len(offsets["t"]) > 0 {
				if err := m.Seek("t", 0, 15); err != nil {
					t.Error(err)
				}
			}
			return offsets, nil
		})}
		m = kafka.Start(cfg, member.Each(s.handle))
		close(began)
		m.WaitCommitted()
		if want := between(15, 20); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d, want %d", s.seen(), want)
		}
	})
}

// The next Run, or the next owner, continues from the new offset.
func TestSeekWithoutARun(t *testing.T) {
	seekableOnBoth(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		cfg.Client = kafka.Client()
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		for m.Health().Owned == 0 {
			time.Sleep(time.Second)
		}
		if err := m.Seek("t", 0, 9); err != nil {
			t.Error(err)
		}
		if err := m.Close(t.Context()); err != nil {
			t.Error(err)
		}
		if at := kafka.Committed("g", "t"); at[0] != 9 {
			t.Errorf("committed %d, want 9", at[0])
		}
	})
}

func TestSeekRejectsInvalidArguments(t *testing.T) {
	seekableOnBoth(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		m := kafka.Start(cfg, ignore)
		m.WaitCommitted()
		if err := m.Seek("t", 1, 0); !errors.Is(err, member.ErrNotAssigned) {
			t.Errorf("Seek of an unassigned partition returned %v, want ErrNotAssigned", err)
		}
		if err := m.Seek("t", 0, -1); err == nil {
			t.Error("Seek to a negative offset returned nil, want an error")
		}
		if at := m.Partitions()[0]; at.Position != 20 {
			t.Errorf("the position is %d, want it unchanged at 20", at.Position)
		}
	})
}

func TestPauseStopsDeliveryButNotCommits(t *testing.T) {
	slowtest.SkipIfShort(t)
	seekableOnBoth(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		cfg.StallTimeout = time.Minute
		var s sequence
		running, release := make(chan struct{}), make(chan struct{})
		s.then(func(_ context.Context, offset int64) error {
			if offset == 3 {
				close(running)
				<-release
			}
			return nil
		})
		m := kafka.Start(cfg, member.Each(s.handle))
		<-running
		if m.Pause("t", 1) || !m.Pause("t", 0) {
			t.Error("Pause returned the wrong result, want false for partition 1 and true for partition 0")
		}
		close(release)
		time.Sleep(10 * time.Minute)
		if at := kafka.Committed("g", "t"); at[0] != 4 {
			t.Errorf("committed %d, want 4, which includes the record that was in flight", at[0])
		}
		if want := between(0, 4); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d during the pause, want %d", s.seen(), want)
		}
		if h := m.Health(); !h.Ready() || !m.Partitions()[0].Paused || count(m.Events(), member.EventStalled) > 0 {
			t.Errorf("health is %s with the partitions %+v, want ready, paused and no stall", h, m.Partitions())
		}
		if !m.Resume("t", 0) || m.Resume("t", 0) {
			t.Error("Resume returned the wrong result, want true and then false")
		}
		m.WaitCommitted()
		if want := between(0, 20); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d, want %d", s.seen(), want)
		}
	})
}

// A handler pauses while its dependency is down, and that failure uses no attempt.
func TestAHandlerMayPause(t *testing.T) {
	seekable(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		cfg.Attempts = 1
		var s sequence
		var m *membertest.Member
		began, down := make(chan struct{}), true
		s.then(func(_ context.Context, offset int64) error {
			<-began
			if offset == 3 && down {
				down = false
				m.Pause("t", 0)
				return errBad
			}
			return nil
		})
		m = kafka.Start(cfg, member.Each(s.handle))
		close(began)
		time.Sleep(time.Minute)
		if !m.Resume("t", 0) {
			t.Error("Resume returned false, want true for a paused partition")
		}
		m.WaitCommitted()
		if want := append(between(0, 4), between(3, 20)...); !slices.Equal(s.seen(), want) {
			t.Errorf("got offsets %d, want %d", s.seen(), want)
		}
	})
}

// A pause lasts as long as the member keeps the partition, even if an eager protocol revokes it briefly in
// each rebalance.
func TestAPauseOutlastsRebalances(t *testing.T) {
	for name, protocol := range map[string]member.Protocol{
		"cooperative": {Assignor: assign.Balanced{}},
		"eager":       {Assignor: assign.Balanced{}, Name: "eager", Eager: true},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{Protocols: []member.Protocol{protocol}}}
				a := kafka.Start(cfg, ignore)
				time.Sleep(10 * time.Second)
				paused := func() (list []int32) {
					for _, p := range a.Partitions() {
						if p.Paused {
							list = append(list, p.Partition)
						}
					}
					return list
				}
				a.Pause("t", 0)
				a.Pause("t", 1)
				b := kafka.Start(cfg, ignore)
				time.Sleep(time.Minute)
				stayed := a.Partitions()
				if len(stayed) != 1 || !slices.Equal(paused(), []int32{stayed[0].Partition}) {
					t.Errorf("after another member joined, the first has %+v, want one paused partition", stayed)
				}
				if p := b.Partitions(); len(p) != 1 || p[0].Paused {
					t.Errorf("the second member has %+v, want one partition that is not paused", p)
				}
				if err := b.Stop(); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Minute)
				if len(a.Partitions()) != 2 || !slices.Equal(paused(), []int32{stayed[0].Partition}) {
					t.Errorf("after the second member left, the first has %+v, want two partitions and only the one it kept paused", a.Partitions())
				}
			})
		})
	}
}

// Whether records are handled, failing, being committed or queued at the time of a Seek, the new offset is
// committed, and handling continues from it without a gap.
func TestEachSeekIsCommitted(t *testing.T) {
	slowtest.SkipIfShort(t)
	seekableOnBoth(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var mu sync.Mutex
		random := rand.New(rand.NewPCG(1, 2))
		cfg.Backoff = func(int) time.Duration { return time.Second }
		cfg.CommitInterval = 50 * time.Millisecond
		next := int64(-1) // no later record may be delivered
		m := kafka.Start(cfg, member.Each(func(_ context.Context, record *kgo.Record) error {
			mu.Lock()
			defer mu.Unlock()
			if next >= 0 && record.Offset > next {
				t.Errorf("got offset %d, want at most %d, which is unhandled", record.Offset, next)
			}
			if random.IntN(10) == 0 {
				return errBad
			}
			next = max(next, record.Offset+1)
			return nil
		}))
		roll := func(n int64) int64 {
			mu.Lock()
			defer mu.Unlock()
			return random.Int64N(n)
		}
		for range 200 {
			time.Sleep(time.Duration(roll(int64(100 * time.Millisecond))))
			to := roll(21)
			m.Pause("t", 0)
			time.Sleep(time.Duration(roll(2) * roll(int64(100*time.Millisecond))))
			if err := m.Seek("t", 0, to); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if at := kafka.Committed("g", "t"); at[0] != to {
				t.Fatalf("committed %d after a Seek, want %d", at[0], to)
			}
			mu.Lock()
			next = to
			mu.Unlock()
			m.Resume("t", 0)
		}
		m.WaitCommitted()
	})
}
