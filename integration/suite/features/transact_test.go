package features

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// slowAcks keeps transactions open for most of the time, so that faults hit them.
type slowAcks struct{}

func (slowAcks) OnProduceRecordUnbuffered(*kgo.Record, error) { time.Sleep(30 * time.Millisecond) }

// hasOutput leaves out runs of input, so that whole batches have no output.
func hasOutput(n int) bool { return n%20 < 17 }

// transformExactlyOnce is a process that copies records. OnFailure would lose a record if an outage reached it.
func transformExactlyOnce(ctx context.Context, cfg harness.ProcessConfig, send func(harness.Report)) error {
	m, err := member.New(member.Config{
		Group: cfg.Group, Topics: []string{cfg.Topic}, HandOver: true,
		HooksConfig: member.HooksConfig{Logger: slog.Default()},
		OnFailure:   func(context.Context, member.Failure) member.Decision { return member.Skip },
		Client: []kgo.Opt{
			kgo.SeedBrokers(cfg.Seeds...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.WithHooks(slowAcks{}),
			kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(500 * time.Millisecond),
		},
	})
	if err != nil {
		return err
	}
	return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		send(harness.Report{Handled: []string{string(r.Key) + "/" + string(r.Value)}})
		if n, _ := strconv.Atoi(string(r.Value)); !hasOutput(n) {
			return nil, nil
		}
		return []*kgo.Record{{Topic: cfg.To, Key: r.Key, Value: r.Value}}, nil
	})
}

func TestOutputIsExactlyOnceOnTheOldestSupportedKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	outputIsExactlyOnce(t, cluster.Start(t, cluster.WithVersion("3.9.2")))
}

// outputIsExactlyOnce kills and pauses members under live traffic, and kills the coordinator of a transaction.
// `make full` fails each broker, and with that every partition leader and coordinator.
func outputIsExactlyOnce(t *testing.T, c *cluster.Cluster) {
	const partitions = 6
	from := harness.NewTopic(t, c, partitions)
	to := harness.NewTopic(t, c, 3)
	group := harness.UniqueName(t, "group")
	start := func() *harness.Process {
		return harness.StartProcessOf(t, harness.ProcessConfig{Seeds: c.Seeds(), Group: group, Topic: from, To: to, ExactlyOnce: true})
	}
	processes := []*harness.Process{start(), start(), start()}

	// The key of a record is its partition, and its value counts up.
	producer := harness.NewClient(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	reader := harness.NewClient(t, c, kgo.ConsumeTopics(to), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100*time.Millisecond))
	var mu sync.Mutex
	var sent int
	var next [partitions]int // the value of each partition's next output
	producing, stopProducing := context.WithCancel(t.Context())
	reading, stopReading := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer func() { stopProducing(); stopReading(); running.Wait() }()
	running.Go(func() {
		for ; producing.Err() == nil; xtime.Sleep(producing, 200*time.Millisecond) {
			mu.Lock()
			for p := range int32(partitions) {
				producer.Produce(t.Context(), &kgo.Record{Topic: from, Partition: p, Key: fmt.Append(nil, p), Value: fmt.Append(nil, sent)}, nil)
			}
			sent++
			mu.Unlock()
		}
	})
	running.Go(func() {
		for reading.Err() == nil {
			reader.PollFetches(reading).EachRecord(func(r *kgo.Record) {
				mu.Lock()
				defer mu.Unlock()
				p, _ := strconv.Atoi(string(r.Key))
				n, _ := strconv.Atoi(string(r.Value))
				if n != next[p] {
					t.Errorf("partition %d: got the output %d, want %d", p, n, next[p])
				}
				for next[p] = n + 1; !hasOutput(next[p]); next[p]++ {
				}
			})
		}
	})
	catchUp := func(after string) {
		t.Helper()
		mu.Lock()
		want := sent
		mu.Unlock()
		harness.Eventually(t, "the output catches up after "+after, func() (bool, string) {
			mu.Lock()
			defer mu.Unlock()
			ok := true
			for _, n := range next {
				ok = ok && n >= want
			}
			return ok, fmt.Sprint(next, " of ", want)
		})
	}
	signal := func(p *harness.Process, s syscall.Signal) {
		if err := p.Signal(s); err != nil {
			t.Fatal(err)
		}
	}

	harness.Eventually(t, "every process transforms records", func() (bool, string) {
		counts := harness.HandledCounts(processes)
		return counts[0] > 2 && counts[1] > 2 && counts[2] > 2, fmt.Sprint(counts)
	})
	catchUp("the start")
	processes[0].Kill(t)
	signal(processes[1], syscall.SIGSTOP)
	defer processes[1].Signal(syscall.SIGCONT)
	start()
	harness.WaitStable(t, c, group, from, 2, partitions)
	catchUp("a crash and a pause")
	signal(processes[1], syscall.SIGCONT)
	harness.WaitStable(t, c, group, from, 3, partitions)

	victims := c.NodeIDs()
	if os.Getenv(cluster.FullVariable) == "" {
		id := fmt.Sprintf("%s.transact/%s/0", group, from)
		victims = []int32{kadm.NewClient(producer).FindTxnCoordinators(t.Context(), id)[id].NodeID}
	}
	for _, id := range victims {
		restart := harness.Kill(t, c, id)
		xtime.Sleep(t.Context(), time.Second)
		catchUp(fmt.Sprintf("the loss of broker %d", id))
		restart()
	}
	if os.Getenv(cluster.FullVariable) != "" {
		if err := c.Pause(t.Context(), victims[0]); err != nil {
			t.Fatal(err)
		}
		xtime.Sleep(t.Context(), 15*time.Second)
		if err := c.Unpause(t.Context(), victims[0]); err != nil {
			t.Fatal(err)
		}
	}
	processes[2].Stdin.Close() // a graceful shutdown
	<-processes[2].Exited()
	stopProducing()
	catchUp("all faults")
	harness.Eventually(t, "the group commits all input", func() (bool, string) {
		mu.Lock()
		want := int64(sent * partitions)
		mu.Unlock()
		got := harness.CommittedSum(t, c, group)
		return got == want, fmt.Sprint(got, " of ", want)
	})
	xtime.Sleep(t.Context(), time.Second) // for late duplicates
}
