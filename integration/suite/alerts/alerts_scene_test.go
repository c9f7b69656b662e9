package alerts

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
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

// scene is a group with a topic of one partition. Its methods may be called from any goroutine.
type scene struct {
	t            *testing.T
	c            *cluster.Cluster
	ctl          harness.Groupctl
	group, topic string
	recorded     <-chan struct{} // closed once the exporter follows the groups
	activity     *sync.WaitGroup
}

// must reports an error, unless the end of the test caused it.
func (s *scene) must(err error) {
	s.t.Helper()
	if err != nil && s.t.Context().Err() == nil {
		s.t.Errorf("%s: %v", s.group, err)
	}
}

func (s *scene) contains(got, want string) {
	s.t.Helper()
	if !strings.Contains(got, want) {
		s.t.Errorf("%s: got %q, want it to contain %q", s.group, got, want)
	}
}

func (s *scene) client(options ...kgo.Opt) *kgo.Client {
	return harness.NewClient(s.t, s.c, options...)
}

// transaction starts a producer, and begins a transaction.
func (s *scene) transaction(id string) *kgo.Client {
	producer := s.client(kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
	s.must(producer.BeginTransaction())
	return producer
}

func (s *scene) offset(at int64) kadm.Offsets {
	var offsets kadm.Offsets
	offsets.AddOffset(s.topic, 0, at, -1)
	return offsets
}

func (s *scene) commit(at int64) {
	s.must(harness.CommitOffsets(s.t.Context(), kadm.NewClient(s.client()), s.group, s.offset(at)))
}

// write produces records with the given age.
func (s *scene) write(producer *kgo.Client, age time.Duration, values ...string) {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: s.topic, Value: []byte(value), Timestamp: time.Now().Add(-age)})
	}
	s.must(producer.ProduceSync(s.t.Context(), records...).FirstErr())
}

// writeToNewPartition adds a second partition to the topic, and produces a record there.
func (s *scene) writeToNewPartition() {
	added, err := kadm.NewClient(s.client()).CreatePartitions(s.t.Context(), 1, s.topic)
	s.must(err)
	s.must(added.Error())
	producer := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	harness.Eventually(s.t, "the new partition accepts a record", func() (bool, string) {
		producer.ForceMetadataRefresh()
		err := producer.ProduceSync(s.t.Context(), &kgo.Record{Topic: s.topic, Partition: 1}).FirstErr()
		return err == nil, fmt.Sprint(err)
	})
}

// traffic writes two records per second.
func (s *scene) traffic() {
	producer := s.client()
	s.background(func(ctx context.Context) {
		for ; ctx.Err() == nil; xtime.Sleep(ctx, 500*time.Millisecond) {
			s.write(producer, 0, "x")
		}
	})
}

// background runs f until stop is called or the test ends.
func (s *scene) background(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(stop)
	return stop
}

// onceRecorded runs f while the exporter watches.
func (s *scene) onceRecorded(f func(context.Context)) {
	s.activity.Add(1)
	s.background(func(ctx context.Context) {
		defer s.activity.Done()
		select {
		case <-s.recorded:
			f(ctx)
		case <-ctx.Done():
		}
	})
}

// consume starts a read_committed member.
func (s *scene) consume(options ...kgo.Opt) (leave func()) {
	return s.background(func(ctx context.Context) {
		client, err := kgo.NewClient(append([]kgo.Opt{
			kgo.SeedBrokers(s.c.Seeds()...), kgo.ConsumerGroup(s.group), kgo.ConsumeTopics(s.topic), kgo.Balancers(kgo.RangeBalancer()),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.HeartbeatInterval(300 * time.Millisecond), kgo.AutoCommitInterval(500 * time.Millisecond),
		}, options...)...)
		if s.must(err); err != nil {
			return
		}
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx)
		}
	})
}

// overloadOneMember starts two members with AutoBalance. Once the exporter watches, it sends one member
// more records than it can handle, until the leader rebalances.
func (s *scene) overloadOneMember() {
	topic := harness.NewTopic(s.t, s.c, 4)
	var rebalanced atomic.Bool
	configure := func(cfg *member.Config) {
		cfg.AutoBalance, cfg.Concurrency, cfg.CommitInterval = true, 1, 500*time.Millisecond
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventLoadRebalance {
				rebalanced.Store(true)
			}
		}
	}
	handle := func(ctx context.Context, _ *kgo.Record) error {
		xtime.Sleep(ctx, 60*time.Millisecond)
		return nil
	}
	busy := harness.StartHandler(s.t, s.c, s.group, topic, "busy", configure, handle)
	idle := harness.StartHandler(s.t, s.c, s.group, topic, "idle", configure, handle)
	harness.Eventually(s.t, "each member has two partitions", func() (bool, string) {
		a, b := len(busy.Partitions()), len(idle.Partitions())
		return a == 2 && b == 2, fmt.Sprint(a, " and ", b)
	})
	hot, producer := busy.Partitions(), s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.onceRecorded(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
		defer cancel()
		for tick := time.Tick(100 * time.Millisecond); !rebalanced.Load(); <-tick {
			if ctx.Err() != nil {
				s.must(errors.New("got no load rebalance in 3 minutes, want one"))
				return
			}
			for _, p := range hot {
				producer.Produce(ctx, &kgo.Record{Topic: topic, Partition: p.Partition}, nil)
			}
		}
	})
}

// run runs groupctl, and returns what it prints.
func (s *scene) run(args ...string) string {
	command := exec.CommandContext(s.t.Context(), s.ctl.Path, append([]string{"-b", strings.Join(s.c.Seeds(), ","), "--timeout", "1m"}, args...)...)
	command.Dir = s.t.TempDir() // for undo files
	out, err := command.CombinedOutput()
	s.t.Logf("$ groupctl %s\n%s", strings.Join(args, " "), out)
	s.must(err)
	return string(out)
}

var printedCommand = regexp.MustCompile(`groupctl (group delete-offsets \S+ --topic \S+)`)

// runPrinted executes the dry run that groupctl recommends in text.
func (s *scene) runPrinted(text string) {
	match := printedCommand.FindStringSubmatch(text)
	if match == nil {
		s.t.Fatalf("%s: got %q, want it to contain a command", s.group, text)
	}
	s.run(append(strings.Fields(match[1]), "--execute")...)
}
