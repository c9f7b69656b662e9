package scenarios

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// gaps is a ByKey workload on one partition in which every tenth record has the same key, so that
// key falls behind the others.
type gaps struct {
	fails func(*kgo.Record) bool

	mu      sync.Mutex
	handled map[int64]int
}

const gapRecords = 3000

func newGaps(kafka *membertest.Kafka) *gaps {
	kafka.CreateTopic("t", 1)
	random := rand.New(rand.NewPCG(1, 2))
	records := make([]*kgo.Record, gapRecords)
	for i := range records {
		key := "hot"
		if i%10 > 0 {
			key = strconv.Itoa(random.IntN(200))
		}
		records[i] = &kgo.Record{Topic: "t", Key: []byte(key)}
	}
	kafka.ProduceRecords(records...)
	return &gaps{handled: make(map[int64]int), fails: func(*kgo.Record) bool { return false }}
}

func (g *gaps) handle(ctx context.Context, r *kgo.Record) error {
	select {
	case <-time.After(20 * time.Millisecond):
	case <-ctx.Done():
		return ctx.Err()
	}
	if g.fails(r) {
		return errors.New("down")
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.handled[r.Offset]++
	return nil
}

func (g *gaps) counts() (distinct, twice int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.handled {
		twice += n - 1
	}
	return len(g.handled), twice
}

// start returns a member that has handled half of the records.
func (g *gaps) start(t *testing.T, kafka *membertest.Kafka, cfg member.Config) *membertest.Member {
	cfg.Order, cfg.Concurrency = member.ByKey, 20
	m := kafka.Start(onT(cfg), member.Each(g.handle))
	eventually(t, "half of the records are handled", func() bool { n, _ := g.counts(); return n > gapRecords/2 })
	if status := m.Partitions()[0]; status.Ahead < 300 {
		t.Fatalf("%d records are handled after the first gap, want at least 300", status.Ahead)
	}
	return m
}

func timeToStop(t *testing.T, m *membertest.Member) time.Duration {
	began := time.Now()
	if err := m.Stop(); err != nil {
		t.Errorf("RunUntil returned %v, want nil", err)
	}
	return time.Since(began)
}

func TestByKeyRedeliversNothingAfterAMove(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		g := newGaps(kafka)
		cfg := member.Config{Client: []kgo.Opt{kgo.HeartbeatInterval(20 * time.Millisecond)}}
		first := g.start(t, kafka, cfg)
		_ = first.SetTraits(member.Traits{Draining: true})
		cfg.Order = member.ByKey
		second := kafka.Start(onT(cfg), member.Each(g.handle))
		second.WaitCommitted()
		if distinct, twice := g.counts(); distinct != gapRecords || twice > 0 || len(second.Handled()) == 0 {
			t.Errorf("%d records are handled, %d again, %d by the next owner; want %d, none and some", distinct, twice, len(second.Handled()), gapRecords)
		}
	})
}

func TestGapsAreFilledUntilDrainTimeout(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		g := newGaps(kafka)
		m := g.start(t, kafka, member.Config{DrainTimeout: 300 * time.Millisecond})
		before := m.Partitions()[0].Position
		took := timeToStop(t, m)
		if committed := kafka.Committed("g", "t")[0]; took < 300*time.Millisecond || took > 400*time.Millisecond || committed < before+100 {
			t.Errorf("the shutdown took %s and moved the commit from %d to %d, want DrainTimeout and 100 records at least", took, before, committed)
		}
	})
}

func TestFillingStopsAtAGapThatFails(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, failing := range map[string]int64{"before the shutdown": 10, "during the shutdown": 1000} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				g := newGaps(kafka)
				g.fails = func(r *kgo.Record) bool { return r.Offset == failing }
				took := timeToStop(t, g.start(t, kafka, member.Config{Attempts: 1000}))
				if committed := kafka.Committed("g", "t")[0]; committed != failing || took > time.Second {
					t.Errorf("the shutdown took %s and committed %d, want under a second and %d", took, committed, failing)
				}
			})
		})
	}
}

func TestGapsOfAPausedPartitionAreNotFilled(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		g := newGaps(kafka)
		m := g.start(t, kafka, member.Config{})
		m.Pause("t", 0)
		time.Sleep(time.Second)
		before, _ := g.counts()
		timeToStop(t, m)
		if after, _ := g.counts(); after != before {
			t.Errorf("%d records were handled during the shutdown, want none", after-before)
		}
	})
}

func TestAPermanentErrorInAGapIsLeftToTheNextOwner(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		for _, key := range []string{"a", "a", "b"} {
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Key: []byte(key)})
		}
		m := kafka.Start(onT(member.Config{Order: member.ByKey}), member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 0 {
				time.Sleep(10 * time.Second)
			}
			if r.Offset == 1 {
				return member.Permanent(errors.New("bad"))
			}
			return nil
		}))
		time.Sleep(5 * time.Second)
		timeToStop(t, m)
		if committed := kafka.Committed("g", "t")[0]; committed != 1 {
			t.Errorf("committed %d, want 1", committed)
		}
	})
}
