package bench

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// interleaved runs two functions alternately and returns their median durations.
func interleaved(t *testing.T, runs int, one, other func()) (time.Duration, time.Duration) {
	t.Helper()
	var ones, others []time.Duration
	for range runs {
		start := time.Now()
		one()
		ones = append(ones, time.Since(start))
		start = time.Now()
		other()
		others = append(others, time.Since(start))
	}
	slices.Sort(ones)
	slices.Sort(others)
	return ones[runs/2], others[runs/2]
}

func TestLagOfAllGroupsComparedWithKadmAndJavaTool(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	nodes, n := 1, 100
	if harness.Benchmarking() {
		nodes, n = 3, 3000
	}
	c := cluster.Start(t, cluster.WithNodes(nodes)) // both peers fail if another test deletes a topic concurrently
	const partitions = 4
	topic := harness.NewTopic(t, c, partitions)
	harness.Produce(t, c, topic, 40)
	groups := harness.CreateGroups(t, c, n, topic, partitions)

	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	in, admin := inspect.New(harness.NewClient(t, c)), kadm.NewClient(harness.NewClient(t, c))
	var mine inspect.Answer[[]inspect.Group]
	var theirs kadm.DescribedGroupLags
	ours, kadms := interleaved(t, 9, func() {
		var err error
		if mine, err = in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true}); err != nil {
			t.Fatal(err)
		}
	}, func() {
		var err error
		if theirs, err = admin.Lag(ctx); err != nil {
			t.Fatal(err)
		}
	})
	for _, g := range mine.Data {
		if g.Lag == nil || len(g.Members) != 1 || g.Members[0].Lag == nil {
			t.Fatalf("got group %+v and errors %v, want a lag and one member with a lag", g, mine.Errors)
		}
		if g.Lag.Records != 40-(0+1+2+3) || g.Lag.Records != theirs[g.Group].Lag.Total() || len(g.Members) != 1 || *g.Members[0].Lag != g.Lag.Records {
			t.Fatalf("got lag %+v, want 34 records in the group and its member; kadm reports %d", g.Lag, theirs[g.Group].Lag.Total())
		}
	}
	if len(mine.Data) != n {
		t.Errorf("got %d groups, want %d", len(mine.Data), n)
	}
	start := time.Now()
	out, err := c.Exec(ctx, 1, "java", "-cp", "/opt/kafka/libs/*", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
		"--bootstrap-server", c.InternalSeeds()[0], "--describe", "--all-groups", "--timeout", "60000")
	java := time.Since(start)
	if err != nil || strings.Count(out, groups[n-1]) < partitions {
		t.Fatalf("kafka-consumer-groups.sh: got error %v and output %.2000s, want all groups", err, out)
	}
	t.Logf("%d groups, %d partitions each: groupkit %v, kadm %v (%.2f times), kafka-consumer-groups.sh %v (%.0f times)",
		len(mine.Data), partitions, ours.Round(time.Millisecond), kadms.Round(time.Millisecond), float64(ours)/float64(kadms), java.Round(time.Millisecond), float64(java)/float64(ours))
	if harness.Benchmarking() && (float64(ours) > 1.5*float64(kadms) || java < 20*ours) {
		t.Errorf("got %v, want at most 1.5 times kadm's %v and a twentieth of the Java tool's %v", ours, kadms, java)
	}
}

func TestTheLeaderIsFoundInALargeOffsetsPartition(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	nodes, records := 1, 100_000
	if harness.Benchmarking() {
		nodes, records = 3, 1_000_000
	}
	c := cluster.Start(t, cluster.WithNodes(nodes)) // fillLog makes the coordinator reload its groups
	topic, group, filler := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group"), ""
	for i := 0; filler == ""; i++ { // a group in the same offsets partition
		if name := fmt.Sprintf("%s-filler-%d", group, i); inspect.OffsetsPartition(name, 50) == inspect.OffsetsPartition(group, 50) {
			filler = name
		}
	}
	client := harness.NewClient(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	join := func(name string) {
		harness.Eventually(t, name+" is stable", func() (bool, string) {
			err := harness.JoinRaw(ctx, client, name, topic, 1)
			return err == nil, fmt.Sprint(err)
		})
	}
	buried := group + "-buried"
	for i := 0; inspect.OffsetsPartition(buried, 50) != inspect.OffsetsPartition(group, 50); i++ {
		buried = fmt.Sprintf("%s-buried-%d", group, i)
	}
	join(buried)
	fillLog(t, c, filler, topic, records)
	join(group)

	// Without the option, the search would continue until the deadline.
	in := inspect.New(harness.NewClient(t, c), inspect.LogBudget(0, 0, 0))
	find := func(name string) (inspect.Answer[[]inspect.Group], time.Duration) {
		start := time.Now()
		answer, err := in.Groups(ctx, name)
		if err != nil || len(answer.Data) != 1 {
			t.Fatal(err, answer.Errors)
		}
		return answer, time.Since(start)
	}
	find(group) // opens the connections
	var took []time.Duration
	for range 9 {
		answer, d := find(group)
		if answer.Data[0].Leader == nil || *answer.Data[0].Leader != answer.Data[0].Members[0].ID {
			t.Fatalf("got %+v and warnings %v, want the only member as the leader", answer.Data[0], answer.Warnings)
		}
		took = append(took, d)
	}
	slices.Sort(took)

	// The last rebalance of this group precedes the filler, so the search uses its whole budget.
	peak := peakHeap()
	answer, far := find(buried)
	heap := peak()
	found := answer.Data[0].Leader != nil
	t.Logf("%d records in the partition: found the leader in %v (max %v); for a group older than all records: found %v in %v, with at most %d MiB of extra heap",
		records, took[len(took)/2].Round(time.Millisecond/10), took[len(took)-1].Round(time.Millisecond/10), found, far.Round(time.Millisecond), heap>>20)
	if found != (records <= 500_000) && far < 3*time.Second {
		t.Errorf("got found=%v with a budget of 500,000 of %d records, want %v; warnings: %v", found, records, !found, answer.Warnings)
	}
	if heap > 64<<20 {
		t.Errorf("reading the log took %d MiB of heap, want at most 64", heap>>20)
	}
	if harness.Benchmarking() && took[len(took)/2] > 300*time.Millisecond {
		t.Errorf("got a median of %v, want at most 300ms", took[len(took)/2])
	}
}

// fillLog appends offset commits of a group directly to its __consumer_offsets partition. Brokers
// allow this only for the client ID of Kafka's admin client.
func fillLog(t *testing.T, c *cluster.Cluster, group, topic string, records int) {
	t.Helper()
	client := harness.NewClient(t, c, kgo.ClientID("__admin_client"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(50_000))
	key := kmsg.NewOffsetCommitKey()
	key.Version, key.Group, key.Topic = 1, group, topic
	value := kmsg.NewOffsetCommitValue()
	value.Version, value.CommitTimestamp = 3, time.Now().UnixMilli()
	rawKey := key.AppendTo(nil)
	var mu sync.Mutex
	var failed error
	for i := range records {
		value.Offset = int64(i)
		client.Produce(t.Context(), &kgo.Record{Topic: "__consumer_offsets", Partition: inspect.OffsetsPartition(group, 50), Key: rawKey, Value: value.AppendTo(nil)}, func(_ *kgo.Record, err error) {
			if err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed = err
			}
		})
	}
	if err := client.Flush(t.Context()); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
}

// peakHeap samples the heap until the returned function is called, which returns the peak growth.
func peakHeap() func() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	before, highest := stats.HeapAlloc, stats.HeapAlloc
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			runtime.ReadMemStats(&stats)
			highest = max(highest, stats.HeapAlloc)
		}
	}()
	return func() uint64 {
		close(stop)
		<-stopped
		return highest - before
	}
}
