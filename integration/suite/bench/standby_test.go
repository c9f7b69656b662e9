package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/member"
)

const (
	standbyMembers    = 6
	standbyRacks      = 3
	standbyPartitions = 24
	standbyLoad       = time.Minute
)

// TestStandbyFailover kills processes of examples/standby under live traffic, and prints how long records waited.
// Each fault has its own group and topic. The groups mostly sleep, so they run side by side.
//
// Each group has six static members in three racks, a 20 s session, and 24 partitions with two records per second
// each. Loading a partition is a 60 s sleep, and storing a batch takes 20 ms. A wait varies by up to 3 s with the
// timing of the heartbeats.
func TestStandbyFailover(t *testing.T) {
	cluster.Full(t)
	binary := filepath.Join(t.TempDir(), "standby")
	if out, err := exec.Command("go", "build", "-C", "../../..", "-buildvcs=false", "-o", binary, "./examples/standby").CombinedOutput(); err != nil {
		t.Fatalf("building the example: %v: %s", err, out)
	}
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience())
	faults := []struct {
		name   string
		inject func(g *standbyGroup, leader int)
		target time.Duration
	}{
		{"A follower is killed", (*standbyGroup).killFollower, 25 * time.Second},
		{"The leader is killed", (*standbyGroup).kill, 25 * time.Second},
		{"The leader's rack is killed", (*standbyGroup).killRack, 25 * time.Second},
		{"A follower is killed, and restarts under its name after 2 s", (*standbyGroup).restartFollower, 8 * time.Second},
	}
	with, without := make([]standbyResult, len(faults)), make([]standbyResult, len(faults))
	var running sync.WaitGroup // not t.Parallel, which runs only one subtest per processor
	for i, fault := range faults {
		for standbys, result := range map[bool]*standbyResult{true: &with[i], false: &without[i]} {
			running.Go(func() {
				t.Run(fmt.Sprintf("%s/standbys=%t", fault.name, standbys), func(t *testing.T) {
					*result = newStandbyGroup(t, c, binary, standbys).measure(fault.inject)
					if standbys && harness.Benchmarking() && result.wait > fault.target {
						t.Errorf("a record waited %s, want at most %s", result.wait, fault.target)
					}
				})
			})
		}
	}
	running.Wait()

	table := "| Fault | Without standbys | With standbys | Next `Lead` starts |\n|---|--:|--:|--:|\n"
	for i, fault := range faults {
		if with[i].wait == 0 || without[i].wait == 0 {
			continue // it failed, or -run left it out
		}
		lead := ""
		if with[i].lead > 0 {
			lead = fmt.Sprintf("%.1f s", with[i].lead.Seconds())
		}
		table += fmt.Sprintf("| %s | %.1f s | %.1f s | %s |\n", fault.name, without[i].wait.Seconds(), with[i].wait.Seconds(), lead)
	}
	fmt.Print(table)
}

type standbyResult struct {
	wait time.Duration // the longest from producing a record to storing it
	lead time.Duration // from the fault to the start of the last term; negative if the leader stayed
}

// A standbyGroup is the processes of one group, and the contents of their logs.
type standbyGroup struct {
	t                           *testing.T
	cluster                     *cluster.Cluster
	binary, group, topic, store string
	standbys                    bool
	processes                   map[int]*subprocess.Process

	mu     sync.Mutex
	leader int
	led    time.Time
	wait   time.Duration
	totals map[string]int64        // by partition
	loaded map[int]map[string]bool // by process and partition
}

func newStandbyGroup(t *testing.T, c *cluster.Cluster, binary string, standbys bool) *standbyGroup {
	return &standbyGroup{
		t: t, cluster: c, binary: binary, standbys: standbys,
		group: harness.UniqueName(t, "group"), topic: harness.NewTopic(t, c, standbyPartitions), store: t.TempDir(),
		processes: make(map[int]*subprocess.Process), totals: make(map[string]int64), loaded: make(map[int]map[string]bool),
	}
}

func (g *standbyGroup) measure(inject func(g *standbyGroup, leader int)) standbyResult {
	for i := range standbyMembers {
		g.start(i)
	}
	g.awaitSettled()
	stop := g.produce()
	time.Sleep(20 * time.Second)

	g.mu.Lock()
	g.wait = 0
	leader := g.leader
	g.mu.Unlock()
	injected := time.Now()
	inject(g, leader)
	g.awaitSettled()
	time.Sleep(10 * time.Second) // the last moves count too

	produced := stop()
	harness.Eventually(g.t, "the counts are exact", func() (bool, string) {
		g.mu.Lock()
		defer g.mu.Unlock()
		return maps.Equal(g.totals, produced), fmt.Sprintf("got %v, want %v", g.totals, produced)
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	return standbyResult{wait: g.wait, lead: g.led.Sub(injected)}
}

func (g *standbyGroup) start(i int) {
	command := exec.Command(g.binary, "-brokers", strings.Join(g.cluster.Seeds(), ","), "-group", g.group, "-topics", g.topic,
		"-name", fmt.Sprint("pod-", i), "-rack", fmt.Sprint("zone-", i%standbyRacks), "-store", g.store,
		"-load", standbyLoad.String(), fmt.Sprint("-standbys=", g.standbys))
	command.Stderr = os.Stderr
	g.mu.Lock()
	g.loaded[i] = make(map[string]bool)
	g.mu.Unlock()
	process, err := subprocess.Start(command, func(line string) { g.observe(i, line) })
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(process.Kill)
	g.processes[i] = process
}

func (g *standbyGroup) observe(i int, line string) {
	var entry struct {
		Time      time.Time
		Msg       string
		Partition any // a number in the library's entries
		Total     int64
		Waited    int64 `json:"waited_ms"`
	}
	if err := json.Unmarshal([]byte(line), &entry); err != nil {
		g.t.Errorf("got the line %q, want a log entry: %v", line, err)
	}
	partition := fmt.Sprint(entry.Partition)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch entry.Msg {
	case "this member places the standbys":
		g.leader, g.led = i, entry.Time
	case "state loaded":
		g.loaded[i][partition] = true
	case "state dropped":
		delete(g.loaded[i], partition)
	case "counted":
		g.totals[partition] = max(g.totals[partition], entry.Total)
		g.wait = max(g.wait, time.Duration(entry.Waited)*time.Millisecond)
	}
}

func (g *standbyGroup) kill(i int) {
	g.processes[i].Kill()
	delete(g.processes, i)
}

func (g *standbyGroup) killFollower(leader int) { g.kill((leader + 1) % standbyMembers) }

func (g *standbyGroup) killRack(leader int) {
	for i := leader % standbyRacks; i < standbyMembers; i += standbyRacks {
		g.kill(i)
	}
}

func (g *standbyGroup) restartFollower(leader int) {
	follower := (leader + 1) % standbyMembers
	g.kill(follower)
	time.Sleep(2 * time.Second)
	g.start(follower)
}

// awaitSettled waits until the group is balanced, and each partition is loaded: with standbys, in two racks.
func (g *standbyGroup) awaitSettled() {
	want := 1
	if g.standbys {
		want = 2
	}
	harness.Eventually(g.t, "all copies are loaded", func() (bool, string) {
		g.mu.Lock()
		defer g.mu.Unlock()
		for number := range int32(standbyPartitions) {
			racks := make(map[int]bool)
			for i := range g.processes {
				if g.loaded[i][g.partition(number)] {
					racks[i%standbyRacks] = true
				}
			}
			if len(racks) < want {
				return false, fmt.Sprintf("partition %d is loaded in %d racks", number, len(racks))
			}
		}
		return true, ""
	})
	harness.Eventually(g.t, "the group is balanced", func() (bool, string) {
		time.Sleep(2 * time.Second) // each check opens a client
		assignment := harness.WaitStable(g.t, g.cluster, g.group, g.topic, len(g.processes), standbyPartitions)
		var counts []int
		for id := range assignment {
			counts = append(counts, assignment.Count(id))
		}
		return slices.Max(counts)-slices.Min(counts) <= 1, fmt.Sprint(counts)
	})
}

func (g *standbyGroup) partition(number int32) string {
	return member.Partition{Topic: g.topic, Number: number}.String()
}

// produce writes two records per second to each partition. stop returns their numbers by partition.
func (g *standbyGroup) produce() (stop func() map[string]int64) {
	client := harness.NewClient(g.t, g.cluster, kgo.DefaultProduceTopic(g.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ctx, cancel := context.WithCancel(g.t.Context())
	produced := make(map[string]int64)
	var running sync.WaitGroup
	g.t.Cleanup(running.Wait)
	running.Go(func() {
		for ticks := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-ticks {
			var records []*kgo.Record
			for number := range int32(standbyPartitions) {
				records = append(records, &kgo.Record{Partition: number, Key: fmt.Append(nil, "key-", number)})
				produced[g.partition(number)]++
			}
			if err := client.ProduceSync(g.t.Context(), records...).FirstErr(); err != nil {
				g.t.Errorf("producing: %v", err)
			}
		}
	})
	return func() map[string]int64 {
		cancel()
		running.Wait()
		return produced
	}
}
