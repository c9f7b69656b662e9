package features

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

func TestPreferKeepsACanaryThroughADeploy(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	f := startRuledFleet(t, assign.Prefer("canary", func(c assign.Candidate) bool {
		return (c.Member.Labels["track"] == "canary") == (c.Partition%8 == 0)
	}), "canary", "stable", "stable", "stable")
	f.deploy(3, 7, 7, 7)
	for _, p := range f.members[0].Partitions() {
		if p.Partition%8 != 0 {
			t.Errorf("got partition %d on the canary, want multiples of 8", p.Partition)
		}
	}
	f.finish()
}

func TestPreferSwitchesFromBlueToGreen(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	var active atomic.Value
	active.Store("blue")
	f := startRuledFleet(t, assign.Prefer("blue-green", func(c assign.Candidate) bool {
		return c.Member.Labels["track"] == active.Load()
	}), "blue", "blue", "green", "green")
	f.deploy(12, 12, 0, 0)
	if n := f.byTrack.Count("green"); n > 0 {
		t.Errorf("got %d records on green before the switch, want 0", n)
	}
	active.Store("green")
	f.members[0].Replan("green is active")
	f.deploy(0, 0, 12, 12)
	f.finish()
}

// A ruledFleet is a group with the production checklist's settings, a placement rule and live traffic.
type ruledFleet struct {
	t            *testing.T
	kafka        *cluster.Cluster
	group, topic string
	assignor     assign.Assignor

	tracks  []string
	members []*member.Member
	stops   []func()

	stopTraffic      func() (produced int)
	byValue, byTrack capture.Counter[string]
}

func startRuledFleet(t *testing.T, a assign.Assignor, tracks ...string) *ruledFleet {
	f := &ruledFleet{t: t, kafka: cluster.Shared(t), group: harness.UniqueName(t, "group"), assignor: a, tracks: tracks}
	f.topic = harness.NewTopic(t, f.kafka, 24)
	f.members = make([]*member.Member, len(tracks))
	f.stops = make([]func(), len(tracks))
	for slot := range tracks {
		f.start(slot)
		harness.WaitStable(t, f.kafka, f.group, f.topic, slot+1, 24)
	}
	f.startTraffic()
	return f
}

func (f *ruledFleet) startTraffic() {
	client := harness.NewClient(f.t, f.kafka, kgo.DefaultProduceTopic(f.topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx, cancel := context.WithCancel(f.t.Context())
	produced := make(chan int, 1)
	go func() {
		n := 0
		for ; ctx.Err() == nil; n++ {
			client.Produce(f.t.Context(), kgo.StringRecord(strconv.Itoa(n)), nil)
			time.Sleep(10 * time.Millisecond)
		}
		produced <- n
	}()
	f.stopTraffic = func() int {
		cancel()
		return <-produced
	}
}

func (f *ruledFleet) start(slot int) {
	config := member.Config{Group: f.group, Topics: []string{f.topic}, HandOver: true, StallTimeout: 5 * time.Minute}
	config.Client = []kgo.Opt{kgo.SeedBrokers(f.kafka.Seeds()...), kgo.InstanceID(fmt.Sprint("pod-", slot)), kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	config.Announce = true
	config.Logger = slog.New(slog.NewTextHandler(f.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	config.Protocols = []member.Protocol{{Assignor: f.assignor}}
	config.Traits.Labels = map[string]string{"track": f.tracks[slot]}
	m, err := member.New(config)
	if err != nil {
		f.t.Fatal(err)
	}
	handler := member.Each(func(_ context.Context, r *kgo.Record) error {
		time.Sleep(20 * time.Millisecond)
		f.byValue.Add(string(r.Value))
		f.byTrack.Add(f.tracks[slot])
		return nil
	})
	ctx, cancel := context.WithCancel(f.t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- m.RunUntil(ctx, handler) }()
	f.members[slot] = m
	f.stops[slot] = sync.OnceFunc(func() {
		cancel()
		if err := <-stopped; err != nil {
			f.t.Error(err)
		}
	})
	f.t.Cleanup(f.stops[slot])
}

// deploy restarts each member in turn. Before and after each restart, the members must reach the partition counts.
func (f *ruledFleet) deploy(want ...int) {
	settled := func() (bool, string) {
		for slot, m := range f.members {
			if got := len(m.Partitions()); got != want[slot] || !m.Health().Ready() {
				return false, fmt.Sprintf("member %d has %d partitions, and is %s", slot, got, m.Health())
			}
		}
		return true, ""
	}
	what := fmt.Sprint("the partition counts are ", want)
	harness.Eventually(f.t, what, settled)
	for slot := range f.members {
		f.stops[slot]()
		f.start(slot)
		harness.Eventually(f.t, what, settled)
	}
}

// finish stops the traffic, and requires that each record was handled once.
func (f *ruledFleet) finish() {
	produced := f.stopTraffic()
	harness.Eventually(f.t, "all records are handled", func() (bool, string) {
		return f.byValue.Distinct() == produced, fmt.Sprint(f.byValue.Distinct(), " of ", produced)
	})
	for value, n := range f.byValue.Counts() {
		if n != 1 {
			f.t.Fatalf("got record %s %d times, want once", value, n)
		}
	}
	f.t.Logf("%d records; by track: %v", produced, f.byTrack.Counts())
}
