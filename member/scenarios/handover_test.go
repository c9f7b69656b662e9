package scenarios

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

const handOverPartitions = 6

// A watch records when each partition last had a record handled, by any member.
type watch struct {
	mu   sync.Mutex
	seen map[string]int
	last [handOverPartitions]time.Time
	gap  time.Duration // the longest time between two handled records of a partition
}

func (w *watch) handle(_ context.Context, record *kgo.Record) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seen == nil {
		w.seen = make(map[string]int)
	}
	w.seen[fmt.Sprint(record.Partition, " ", record.Offset)]++
	now := time.Now()
	if last := w.last[record.Partition]; !last.IsZero() {
		w.gap = max(w.gap, now.Sub(last))
	}
	w.last[record.Partition] = now
	return nil
}

// longest returns the longest gap since its previous call, including one that is still open.
func (w *watch) longest() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	gap := w.gap
	for _, last := range w.last {
		if !last.IsZero() {
			gap = max(gap, time.Since(last))
		}
	}
	w.gap = 0
	return gap
}

// write produces a record to each partition of "t" once per interval, until stop is called.
func write(ctx context.Context, t *testing.T, client []kgo.Opt, partitions int32, interval time.Duration) (stop func()) {
	t.Helper()
	producer, err := kgo.NewClient(append(client, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var writing sync.WaitGroup
	writing.Go(func() {
		for ctx.Err() == nil {
			for partition := range partitions {
				producer.Produce(ctx, &kgo.Record{Topic: "t", Partition: partition}, nil)
			}
			time.Sleep(interval)
		}
	})
	return func() { cancel(); writing.Wait(); producer.Close() }
}

// A rolling restart with HandOver, including the leader, pauses no partition when a member stops or its
// replacement joins. Regular heartbeats would take up to three seconds to notice either.
func TestMembersHandTheirPartitionsOver(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, instance := range map[string]func(int) []kgo.Opt{
		"dynamic": func(int) []kgo.Opt { return nil },
		"static":  func(i int) []kgo.Opt { return []kgo.Opt{kgo.InstanceID(fmt.Sprint("pod-", i))} },
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", handOverPartitions)
				w := &watch{}
				start := func(i int) *membertest.Member {
					return kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HandOver: true, Client: instance(i)}, member.Each(w.handle))
				}
				members := make([]*membertest.Member, 3)
				for i := range members {
					members[i] = start(i)
				}
				time.Sleep(20 * time.Second)
				defer write(t.Context(), t, kafka.Client(), handOverPartitions, 125*time.Millisecond)()
				time.Sleep(time.Second)
				w.longest()
				check := func(what string, i int) {
					t.Helper()
					time.Sleep(7 * time.Second) // enough for two rebalances that are noticed only by regular heartbeats
					if gap := w.longest(); gap > 250*time.Millisecond {
						t.Errorf("member %d %s: a partition was paused for %s, want at most 250ms", i, what, gap)
					}
				}
				for i, m := range members {
					if len(m.Handled()) == 0 {
						t.Errorf("member %d handled no records before its restart, want some", i)
					}
					peer := members[(i+1)%len(members)].Client()
					_, before := peer.GroupMetadata()
					if err := m.Stop(); err != nil {
						t.Error(err)
					}
					check("stopped", i)
					if _, after := peer.GroupMetadata(); after != before+2 {
						t.Errorf("member %d stopped: got %d rebalances, want 2", i, after-before)
					}
					members[i] = start(i)
					check("restarted", i)
				}
				for i, m := range members {
					if len(m.Handled()) == 0 {
						t.Errorf("member %d handled no records after its restart, want some", i)
					}
				}
				w.mu.Lock()
				defer w.mu.Unlock()
				for record, n := range w.seen {
					if n > 1 {
						t.Errorf("record %s was handled %d times, want once", record, n)
					}
				}
			})
		})
	}
}

func TestTheLastMemberDoesNotWaitForAHandover(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HandOver: true}, ignore)
		kafka.Produce("t", "x")
		m.WaitCommitted()
		began := time.Now()
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the shutdown took %s, want at most 1s", took)
		}
	})
}
