package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/integration/suite/internal/peers"
	"github.com/groupkit/groupkit/member"
)

const (
	// fetchWait is longer than a tick, so that hundreds of members send no empty fetches. It delays only
	// a partition that has just moved.
	fetchWait = 2 * time.Second
	// maxBatch keeps a partition with a backlog from occupying a member's only slot for long.
	maxBatch  = 5
	javaSetup = "Java"
)

// A setup is one client and configuration in the comparison.
type setup struct {
	name    string
	byCount bool // it balances partition counts
	color   string
	// run runs a member in each seat until ctx is canceled or a member fails.
	run func(ctx context.Context, seats []*seat) error
}

func (s setup) String() string { return s.name }

// The colors have a contrast of at least 3:1 on both white and near-black.
var setups = []setup{
	{name: "AutoBalance", color: "#009e73", run: each(runGroupkit(autoBalance))},
	{name: "AutoBalance pool", color: "#1a8fa8", run: each(runGroupkit(production))},
	{name: "Rate weights", color: "#4f7fe0", run: each(runGroupkit(byRate))},
	{name: "kgo", byCount: true, color: "#d55e00", run: each(runClient())},
	{name: "kgo KIP-848", byCount: true, color: "#b08000", run: each(runClient(kgo.ServerSideBalancer()))},
	{name: "sarama", byCount: true, color: "#c0609a", run: each(runSarama)},
	{name: javaSetup, byCount: true, color: "#e0474c", run: runJava},
}

// each runs every member on its own goroutine.
func each(run func(context.Context, *seat) error) func(context.Context, []*seat) error {
	return func(ctx context.Context, seats []*seat) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		var running sync.WaitGroup
		for _, s := range seats {
			running.Go(func() { cancel(run(ctx, s)) })
		}
		running.Wait()
		return context.Cause(ctx)
	}
}

func autoBalance(_ *seat, config *member.Config) {
	config.AutoBalance = true
	config.Concurrency = 1
	config.MaxBatch = maxBatch
}

// production is the tuned configuration of docs/start/production-checklist.md with AutoBalance. Concurrency is
// the default, so the only limit is the mutex inside the handler.
func production(s *seat, config *member.Config) {
	config.AutoBalance, config.HandOver = true, true
	config.StallTimeout, config.DeadLetterTopic = 5*time.Minute, s.deadLetters
	config.OnFailure = func(_ context.Context, f member.Failure) member.Decision {
		switch {
		case errors.Is(f.Err, member.ErrDeadLetter):
			return member.StopPartition
		case errors.Is(f.Err, member.ErrPermanent):
			return member.DeadLetter
		default:
			return member.Retry
		}
	}
	config.Logger = slog.New(slog.DiscardHandler)
	config.Client = append(config.Client, kgo.InstanceID(s.name()))
}

// byRate weighs partitions by arrival rate alone. It checks as often as AutoBalance does, and tolerates
// little imbalance, so that it also keeps up at high utilization.
func byRate(s *seat, config *member.Config) {
	config.Concurrency, config.MaxBatch = 1, maxBatch
	config.Protocols = []member.Protocol{{Assignor: assign.Balanced{Tolerance: 0.04}}}
	config.ReplanOnLoad = member.LoadPolicy{Every: 5 * time.Second, Imbalance: 1.05, Looks: 3}
	var recent arrivals
	config.Weights = func(ctx context.Context, _ []assign.Topic) (map[string][]float64, error) {
		topic := s.group.topic.name
		listed, err := s.admin.ListEndOffsets(ctx, topic)
		if err = errors.Join(err, listed.Error()); err != nil {
			return nil, err
		}
		sample := endOffsets{at: time.Now()}
		for partition, end := range listed[topic] {
			sample.offsets[partition] = end.Offset
		}
		return map[string][]float64{topic: recent.add(sample)}, nil
	}
}

func runGroupkit(configure func(*seat, *member.Config)) func(context.Context, *seat) error {
	return func(ctx context.Context, s *seat) error {
		config := member.Config{
			Group: s.group.name, Topics: []string{s.group.topic.name},
			Client: []kgo.Opt{kgo.SeedBrokers(s.seeds...), kgo.FetchMaxWait(fetchWait)},
		}
		config.OnEvent = func(e member.Event) {
			if e.Kind == member.EventLoadRebalance {
				log.Printf("%s, %s, %d members: %s", s.group.setup, s.group.load, s.group.size, e.Reason)
			}
		}
		configure(s, &config)
		m, err := member.New(config)
		if err != nil {
			return err
		}
		return m.RunUntil(ctx, member.Each(func(_ context.Context, r *kgo.Record) error {
			s.handle(ctx, r.Partition, r.Offset, r.Value)
			return nil
		}))
	}
}

// runClient consumes with a kgo poll loop. It handles the oldest record first, which minimizes the longest
// wait of a member that is behind.
func runClient(more ...kgo.Opt) func(context.Context, *seat) error {
	return func(ctx context.Context, s *seat) error {
		client, err := kgo.NewClient(append([]kgo.Opt{
			kgo.SeedBrokers(s.seeds...), kgo.ConsumerGroup(s.group.name), kgo.ConsumeTopics(s.group.topic.name), kgo.FetchMaxWait(fetchWait),
		}, more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil {
			records := client.PollFetches(ctx).Records()
			slices.SortStableFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
			for _, r := range records {
				s.handle(ctx, r.Partition, r.Offset, r.Value)
			}
		}
		return nil
	}
}

// runSarama consumes with a goroutine per partition; the goroutines take turns at the seat's mutex.
func runSarama(ctx context.Context, s *seat) error {
	config := peers.SaramaConfig()
	config.Consumer.MaxWaitTime = fetchWait
	config.Consumer.Group.Session.Timeout = 45 * time.Second      // as kgo and Java
	config.Consumer.Offsets.AutoCommit.Interval = 5 * time.Second // likewise
	config.ChannelBufferSize = 4096                               // a full channel delays the fetches of all partitions
	return peers.RunSarama(ctx, config, s.seeds, s.group.name, s.group.topic.name, func(m *sarama.ConsumerMessage) {
		s.handle(ctx, m.Partition, m.Offset, m.Value)
	})
}

// runJava runs all members in one JVM; see Skew.java.
func runJava(ctx context.Context, seats []*seat) error {
	args := []string{strings.Join(seats[0].seeds, ","), fmt.Sprint(fetchWait.Milliseconds())}
	for _, s := range seats {
		args = append(args, fmt.Sprintf("%s,%s,%g", s.group.name, s.group.topic.name, s.speed()))
	}
	command := peers.JavaCommand("Skew", args...)
	command.Stderr = os.Stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the parent
	stdin, stdout, err := subprocess.Open(command)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = stdin.Close() })()
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		var i int
		var partition int32
		var offset, millis int64
		if _, err := fmt.Sscan(lines.Text(), &i, &partition, &offset, &millis); err == nil {
			seats[i].group.note(seats[i].index, partition, offset, time.UnixMilli(millis))
		}
	}
	return command.Wait()
}
