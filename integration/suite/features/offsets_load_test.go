package features

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestOffsetsLoadFindsAHotGroup has 3,000 groups that commit every 5 s, a transactional one, and one that commits
// 5,000 offsets a second. It logs the command's time, memory and error.
func TestOffsetsLoadFindsAHotGroup(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const groups, partitions = 3000, 250
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience())
	ctl := harness.BuildGroupctl(t, c)
	topic := harness.NewTopic(t, c, partitions)

	var working sync.WaitGroup
	defer working.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	// every repeats a write, and counts its records.
	every := func(interval time.Duration, count *atomic.Int64, records int64, write func(turn int) error) {
		working.Go(func() {
			began := time.Now()
			for turn := 0; ctx.Err() == nil; turn++ {
				if write(turn) == nil {
					count.Add(records)
				}
				time.Sleep(time.Until(began.Add(time.Duration(turn+1) * interval)))
			}
		})
	}
	one, all := kadm.Offsets{}, kadm.Offsets{}
	one.AddOffset(topic, 0, 0, -1)
	for partition := range int32(partitions) {
		all.AddOffset(topic, partition, 0, -1)
	}
	var calm, hot, transactions atomic.Int64
	const committers = 30
	for first := range committers {
		admin := kadm.NewClient(harness.NewClient(t, c))
		every(5*time.Second*committers/groups, &calm, 1, func(turn int) error {
			return admin.CommitAllOffsets(ctx, fmt.Sprint("service-", (first+turn*committers)%groups), one)
		})
	}
	admin := kadm.NewClient(harness.NewClient(t, c))
	every(time.Second*partitions/5000, &hot, partitions, func(int) error { return admin.CommitAllOffsets(ctx, "clickstream", all) })
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(c.Seeds()...), kgo.TransactionalID("ledger"), kgo.ConsumerGroup("ledger"),
		kgo.ConsumeTopics(topic), kgo.DefaultProduceTopic(topic), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(session.Close)
	harness.Produce(t, c, topic, 1000)
	every(100*time.Millisecond, &transactions, 1, func(int) error {
		session.PollRecords(ctx, 1)
		if err := session.Begin(); err != nil {
			return err
		}
		session.Produce(ctx, kgo.StringRecord("next"), nil)
		_, err := session.End(ctx, kgo.TryCommit)
		return err
	})
	harness.Eventually(t, "all groups have committed", func() (bool, string) {
		return calm.Load() >= 2*groups && transactions.Load() > 10, fmt.Sprint(calm.Load(), transactions.Load())
	})

	// The rate varies on a busy machine, and the command starts a little after this test's clock.
	harness.Eventually(t, "the command reports the hot group's rate within 10%", func() (bool, string) {
		command := exec.CommandContext(ctx, ctl.Path, "-b", strings.Join(c.Seeds(), ","), "-o", "json", "offsets", "load")
		before, began := hot.Load(), time.Now()
		out, err := command.Output()
		took := time.Since(began)
		want := float64(hot.Load()-before) / took.Seconds()
		var answer inspect.Answer[inspect.OffsetsLoad]
		if err != nil || json.Unmarshal(out, &answer) != nil || len(answer.Data.Groups) < 2 {
			return false, fmt.Sprint(err, string(out))
		}
		first, second := answer.Data.Groups[0], answer.Data.Groups[1]
		seen := fmt.Sprintf("%.1f s, %s, %d groups; %+v, want %.0f records a second; then %+v", took.Seconds(), peakMemory(command), len(answer.Data.Groups), first, want, second)
		t.Log(seen)
		isNamed := first.Group == "clickstream" && first.Partition == inspect.OffsetsPartition("clickstream", 50) && first.Coordinator == 1
		isTransactional := second.Group == "ledger" && second.TransactionalPerSecond == second.RecordsPerSecond
		return isNamed && isTransactional && math.Abs(first.RecordsPerSecond-want) <= want/10 && answer.Data.Partitions[0].LogBytes != nil, seen
	})
	groupctlShow(t, ctl, "offsets", "load")
}

// peakMemory returns the largest resident size of a command that has exited. On Linux, it is at least that of the test
// when it started the command.
func peakMemory(command *exec.Cmd) string {
	usage, ok := command.ProcessState.SysUsage().(*syscall.Rusage)
	if !ok || runtime.GOOS != "linux" {
		return "unknown memory"
	}
	return fmt.Sprintf("at most %d MiB", usage.Maxrss>>10)
}
