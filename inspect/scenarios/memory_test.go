//go:build linux

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// Cluster sizes, and the memory limit of the child process. GROUPKIT_FULL=1 selects the full size.
const (
	fullGroups, fullPartitions       = 10_000, 100_000
	reducedGroups, reducedPartitions = 1_000, 10_000
	memoryLimit                      = 200_000_000
)

// Environment of the child process: its task, and the brokers' addresses if they run in the parent.
const (
	memoryTask    = "GROUPKIT_MEMORY_TEST_TASK"
	memoryAddress = "GROUPKIT_MEMORY_TEST_BROKERS"
)

// cost is the child process's report.
type cost struct {
	Groups, Partitions int
	Peak               int64 // bytes resident
	Took               time.Duration
	CPU                float64 // fraction of one core that Watch uses after its snapshots
}

// Checks the peak memory of DescribeGroups with lag, Watch and Predict, each in a child process.
// The reduced cluster runs in the child in virtual time, so its memory counts too. The full one
// runs in the parent, over TCP.
func TestMemoryOfManyGroupsAndPartitions(t *testing.T) {
	slowtest.SkipIfShort(t)
	virtualtime.Require(t)
	if task := os.Getenv(memoryTask); task != "" {
		runMemoryTask(t, task)
		return
	}
	groups, partitions, address := reducedGroups, reducedPartitions, ""
	if os.Getenv("GROUPKIT_FULL") != "" {
		groups, partitions = fullGroups, fullPartitions
		address = strings.Join(manyGroups(t, groups, partitions, kfake.ListenFn(net.Listen)).ListenAddrs(), ",")
	}
	for _, task := range []string{"describe", "watch", "predict"} {
		command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		command.Env = append(os.Environ(), memoryTask+"="+task, memoryAddress+"="+address, "GOGC=100") // the default
		out, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", task, err, out)
		}
		var got cost
		for line := range strings.Lines(string(out)) {
			if text, ok := strings.CutPrefix(line, "cost "); ok {
				if err := json.Unmarshal([]byte(text), &got); err != nil {
					t.Fatal(err)
				}
			}
		}
		t.Logf("%s: %d groups, %d partitions: %v until complete, then %.1f%% of a core, at most %d MiB resident",
			task, got.Groups, got.Partitions, got.Took.Round(time.Millisecond), 100*got.CPU, got.Peak>>20)
		if got.Groups != groups || got.Partitions < partitions {
			t.Errorf("%s: %+v, want %d groups and %d partitions", task, got, groups, partitions)
		}
		if got.Peak > memoryLimit || got.Peak == 0 {
			t.Errorf("%s: %d bytes resident, want at most %d", task, got.Peak, memoryLimit)
		}
	}
}

// runMemoryTask is the body of the child process.
func runMemoryTask(t *testing.T, task string) {
	run := map[string]func(context.Context, *testing.T, *inspect.Inspector) cost{
		"describe": describeAll, "watch": watchAll, "predict": predictAll,
	}[task]
	var got cost
	if address := os.Getenv(memoryAddress); address != "" {
		client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(address, ",")...))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		got = run(t.Context(), t, inspect.New(client))
	} else {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := manyGroups(t, reducedGroups, reducedPartitions)
			got = run(t.Context(), t, inspect.New(newClient(t, fake)))
		})
	}
	var err error
	if got.Peak, err = peakResident(); err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("cost %s\n", encoded)
}

func describeAll(ctx context.Context, t *testing.T, in *inspect.Inspector) cost {
	start := time.Now()
	answer, err := in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true})
	if err != nil || answer.Err() != nil {
		t.Fatalf("got error %v, error %+v; want none", err, answer.Err())
	}
	got := cost{Groups: len(answer.Data), Took: time.Since(start)}
	for _, g := range answer.Data {
		got.Partitions += len(g.Lag.Partitions)
		if g.Lag.Records != 0 {
			t.Errorf("%s: got lag %d, want 0", g.Group, g.Lag.Records)
		}
	}
	return got
}

func predictAll(ctx context.Context, t *testing.T, in *inspect.Inspector) cost {
	start := time.Now()
	outcome, err := in.Predict(ctx, predict.Crash(2))
	if err != nil {
		t.Fatal(err)
	}
	state, err := in.ElectionState(ctx) // for the counts
	if err != nil {
		t.Fatal(err)
	}
	runtime.KeepAlive(outcome)
	return cost{Groups: len(state.Data.Groups), Partitions: len(state.Data.Partitions), Took: time.Since(start)}
}

// watchAll watches until every group is reported, and then long enough to poll lag.
func watchAll(ctx context.Context, t *testing.T, in *inspect.Inspector) cost {
	const continues = 12 * time.Second
	wanted := reducedGroups
	if os.Getenv("GROUPKIT_FULL") != "" {
		wanted = fullGroups
	}
	var got cost
	start := time.Now()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var spent time.Duration
	for e, err := range in.Watch(ctx, inspect.Watched{}) {
		if err != nil {
			t.Fatal(err)
		}
		switch {
		case e.Snapshot != nil:
			got.Groups += len(e.Snapshot.Groups)
			got.Partitions += len(e.Snapshot.Partitions)
		case e.Group != nil && e.Group.From == nil:
			got.Groups++
		}
		if got.Groups == wanted && got.Partitions > 0 && got.Took == 0 {
			got.Took, spent = time.Since(start), processorTime(t)
			time.AfterFunc(continues, cancel)
		}
	}
	got.CPU = float64(processorTime(t)-spent) / float64(continues)
	return got
}

func processorTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// peakResident returns the peak resident set size of this process, in bytes.
func peakResident() (int64, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if text, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			kilobytes, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "kB")), 10, 64)
			return kilobytes << 10, err
		}
	}
	return 0, nil
}

// manyGroups returns a cluster whose partitions are divided evenly among single-member groups. The
// members subscribe to an absent topic, so lag covers only their assignments.
func manyGroups(t *testing.T, groups, partitions int, options ...kfake.Opt) *kafkatest.Cluster {
	t.Helper()
	crowd := kafkatest.Crowd{Groups: groups, Members: 1, Topics: partitions / 100, Partitions: 100, Subscribed: "absent"}
	fake := newFake(t, append(options, crowd.Seed(), kfake.SeedTopics(50, offsetsTopic))...)
	crowd.Serve(t, fake)
	return fake
}
