package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/internal/peers"
	"github.com/groupkit/groupkit/member"
)

// A setup is one client and configuration in the comparison.
type setup struct {
	Name string // for the table and -setups
	run  func(context.Context, seat) error
	java func(seat) []string // name=value properties of the Java consumer, which is used instead of run

	stateful bool // it loads state for each partition, and runs in the stateful scenario
}

const javaCooperative = "partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"

// trials lists the setups without state. Those of one trial run concurrently, so that comparable setups see the
// same machine noise. Java runs alone, because a starting JVM delays every other process on two cores. So do the
// setups whose waits are so short that the noise would dominate them.
var trials = [][]setup{
	{
		{Name: "groupkit", run: runGroupkit(func(seat, *member.Config) {})},
		{Name: "kgo", run: runClient()},
		{Name: "sarama", run: func(ctx context.Context, s seat) error { return runSarama(ctx, s, peers.SaramaConfig()) }},
	},
	{{Name: "Java", java: func(seat) []string { return []string{javaCooperative} }}},
	{{Name: "groupkit HandOver", run: runGroupkit(func(s seat, config *member.Config) {
		config.HandOver = true
		config.Client = append(config.Client, kgo.InstanceID(s.Name))
	})}},
	{{Name: "kgo tuned", run: tuning{}.runClient}},
	{{Name: "sarama tuned", run: tuning{}.runSarama}},
	{{Name: "Java tuned", java: tuning{}.java}},
	{
		{Name: "groupkit static", run: runGroupkit(func(s seat, config *member.Config) {
			config.Client = append(config.Client, kgo.InstanceID(s.Name))
		})},
		{Name: "kgo tuned static", run: tuning{static: true}.runClient},
		{Name: "sarama tuned static", run: tuning{static: true}.runSarama},
	},
	{{Name: "Java tuned static", java: tuning{static: true}.java}},
	{
		{Name: "groupkit Hold", run: runGroupkit(func(s seat, config *member.Config) {
			config.Hold = member.Hold{For: time.Minute, Label: "pod"}
			config.Traits = member.Traits{Labels: map[string]string{"pod": s.Name}}
		})},
		{Name: "groupkit KIP-848", run: runGroupkit(func(_ seat, config *member.Config) {
			config.GroupProtocol = member.ConsumerProtocol
		})},
		{Name: "kgo KIP-848", run: runClient(kgo.ServerSideBalancer())},
	},
	{{Name: "Java KIP-848", java: func(seat) []string { return []string{"group.protocol=consumer"} }}},
}

var setups = append(slices.Concat(trials...),
	setup{Name: "groupkit WarmUp", run: runWarmUp, stateful: true},
	setup{Name: "kgo stateful", run: runLoadingClient, stateful: true},
)

// choose returns the setups with the given comma-separated names, or all.
func choose(names string) ([]setup, error) {
	if names == "" {
		return setups, nil
	}
	var chosen []setup
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(setups, func(s setup) bool { return s.Name == strings.TrimSpace(name) })
		if i < 0 {
			var all []string
			for _, s := range setups {
				all = append(all, s.Name)
			}
			return nil, fmt.Errorf("unknown setup %q: use one of %s", name, strings.Join(all, ", "))
		}
		chosen = append(chosen, setups[i])
	}
	return chosen, nil
}

// command returns the command that starts a member in this seat.
func (setup setup) command(s seat) (*exec.Cmd, error) {
	if setup.java != nil {
		args := []string{s.Topic, strconv.FormatInt(s.Begin.UnixMilli(), 10), "bootstrap.servers=" + strings.Join(s.Seeds, ","), "group.id=" + s.Group}
		return peers.JavaCommand("Consume", append(args, setup.java(s)...)...), nil
	}
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.Command(self)
	command.Env = append(os.Environ(), memberVariable+"="+string(text))
	return command, nil
}

func runGroupkit(configure func(seat, *member.Config)) func(context.Context, seat) error {
	return func(ctx context.Context, s seat) error {
		config := member.Config{
			Group: s.Group, Topics: []string{s.Topic},
			Client: []kgo.Opt{kgo.SeedBrokers(s.Seeds...)},
		}
		configure(s, &config)
		m, err := member.New(config)
		if err != nil {
			return err
		}
		return m.RunUntil(ctx, member.Each(func(_ context.Context, record *kgo.Record) error {
			handle(record.Partition, record.Offset)
			return nil
		}))
	}
}

// runClient consumes with a kgo client and its defaults: cooperative-sticky, and commits every 5 s,
// when partitions are revoked, and when it leaves.
func runClient(more ...kgo.Opt) func(context.Context, seat) error {
	return func(ctx context.Context, s seat) error {
		client, err := kgo.NewClient(append([]kgo.Opt{
			kgo.SeedBrokers(s.Seeds...), kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Topic),
		}, more...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(record *kgo.Record) { handle(record.Partition, record.Offset) })
		}
		return nil
	}
}

func runSarama(ctx context.Context, s seat, config *sarama.Config) error {
	return peers.RunSarama(ctx, config, s.Seeds, s.Group, s.Topic, func(m *sarama.ConsumerMessage) { handle(m.Partition, m.Offset) })
}
