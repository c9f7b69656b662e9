package aged

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

const (
	offsetsTopic      = "__consumer_offsets"
	offsetsPartitions = 5

	smallSegment   = "1048576"
	defaultSegment = "104857600" // of __consumer_offsets
)

// Each partition of __consumer_offsets has its own history.
const (
	emptiedLog = iota // compaction has emptied its first segment
	floodedLog        // calm groups are behind floodedCommits of their neighbor, which no compaction has reached
	mixedLog          // compacted, with tombstones, transactions and several leader epochs
	sampledLog        // unused until its load is sampled
	otherLog
)

// floodedCommits exceed the inspector's default budget, and fit in a default segment.
const floodedCommits = 700_000

// An aged is a cluster with a history, and the ledger of that history.
type aged struct {
	cluster *cluster.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	ctl     harness.Groupctl

	logs   map[string]*topicLog
	groups map[string]*groupTruth // by role
	times  []time.Time            // before, between and after the writes of the logs
	crash  func()                 // silences a member of the group "crashing"
}

func newAged(t *testing.T, nodes int) *aged {
	c := cluster.Start(t, cluster.WithNodes(nodes), cluster.WithPatience(),
		cluster.WithProperty("offsets.topic.num.partitions", fmt.Sprint(offsetsPartitions)),
		cluster.WithProperty("offsets.topic.segment.bytes", smallSegment),
		cluster.WithProperty("log.cleaner.backoff.ms", "300"),
		cluster.WithProperty("log.cleaner.min.cleanable.ratio", "0.01"),
		cluster.WithProperty("auto.leader.rebalance.enable", "false"))
	client := harness.NewClient(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	return &aged{
		cluster: c, client: client, admin: kadm.NewClient(client), ctl: harness.BuildGroupctl(t, c),
		logs: map[string]*topicLog{}, groups: map[string]*groupTruth{},
	}
}

// age writes the history. It calls afterRestart halfway through, when every partition has had an election.
func (a *aged) age(t *testing.T, afterRestart func()) {
	a.createLogs(t)
	a.writeLogs(t)
	a.writeFirstGroups(t)
	a.restart(t)
	afterRestart()
	a.writeLogs(t)
	a.writeLaterGroups(t)

	a.awaitEmptiedSegment(t, prices, 0)
	a.awaitEmptiedSegment(t, changelog, 0)
	a.awaitEmptiedSegment(t, offsetsTopic, emptiedLog)
	a.setSegments(t, defaultSegment, prices, changelog, offsetsTopic) // nothing rolls any more, so compaction ends
	a.finishLogs(t)
	a.writeCalmGroups(t)
}

func (a *aged) restart(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	for _, id := range a.cluster.NodeIDs() {
		must(t, a.cluster.Stop(ctx, id))
		must(t, a.cluster.Restart(ctx, id))
	}
}

// awaitEmptiedSegment waits until a partition is compacted to less than two small segments, and Kafka finds none of
// its records by time (KAFKA-21317).
func (a *aged) awaitEmptiedSegment(t *testing.T, topic string, partition int32) {
	harness.Eventually(t, fmt.Sprintf("compaction has emptied the first segment of %s-%d", topic, partition), func() (bool, string) {
		dirs, err := a.admin.DescribeAllLogDirs(t.Context(), kadm.TopicsSet{topic: {partition: {}}})
		if err != nil {
			return false, err.Error()
		}
		var size int64
		dirs.Each(func(dir kadm.DescribedLogDir) { size = max(size, dir.Size()) })
		listed, err := a.admin.ListOffsetsAfterMilli(t.Context(), a.times[0].UnixMilli(), topic)
		found, isListed := listed.Lookup(topic, partition)
		findsNone := err == nil && isListed && found.Err == nil && found.Timestamp < 0
		return size < 1300<<10 && findsNone, fmt.Sprintf("%d bytes, the lookup %+v and the error %v", size, found, err)
	})
}

func (a *aged) setSegments(t *testing.T, bytes string, topics ...string) {
	altered, err := a.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "segment.bytes", Value: &bytes}}, topics...)
	must(t, err)
	for _, topic := range altered {
		must(t, topic.Err)
	}
}

// groupIn returns a group name that hashes to a partition of __consumer_offsets.
func groupIn(partition int32, prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, "-", i); inspect.OffsetsPartition(name, offsetsPartitions) == partition {
			return name
		}
	}
}

// run runs f in the background. Its context is canceled by stop, or when the test ends.
func run(t *testing.T, f func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := f(ctx); err != nil {
			t.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// repeat calls write in the background until the test ends.
func repeat(t *testing.T, pause time.Duration, write func(context.Context)) {
	run(t, func(ctx context.Context) error {
		for ctx.Err() == nil {
			write(ctx)
			time.Sleep(pause)
		}
		return nil
	})
}

// retry repeats a request that can fail while a leader or coordinator is new.
func retry(t *testing.T, what string, request func() error) {
	t.Helper()
	harness.Eventually(t, what, func() (bool, string) {
		err := request()
		return err == nil, fmt.Sprint(err)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// value returns -1 for an unknown number.
func value[N int32 | int64](n *N) N {
	if n == nil {
		return -1
	}
	return *n
}
