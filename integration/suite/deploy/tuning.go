package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/suite/internal/peers"
	"github.com/groupkit/groupkit/member"
)

// A Member's defaults, which all peers get too.
const (
	fetchWait        = 500 * time.Millisecond
	commitInterval   = time.Second
	sessionTimeout   = 45 * time.Second
	defaultHeartbeat = 3 * time.Second
)

// A tuning configures each client in the same way. The zero value is a dynamic member of a classic group.
type tuning struct {
	heartbeat time.Duration // or defaultHeartbeat
	static    bool
	kip848    bool // the broker sets the session and the heartbeat; not for sarama
}

func (t tuning) heartbeatInterval() time.Duration { return cmp.Or(t.heartbeat, defaultHeartbeat) }

// clientOptions returns the options that groupkit and kgo share.
func (t tuning) clientOptions(s seat) []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(s.Seeds...)}
	if t.heartbeat != 0 {
		opts = append(opts, kgo.HeartbeatInterval(t.heartbeat))
	}
	if t.static {
		opts = append(opts, kgo.InstanceID(s.Name))
	}
	return opts
}

func (t tuning) groupkit(features ...func(seat, *member.Config)) func(context.Context, seat) error {
	return func(ctx context.Context, s seat) error {
		config := member.Config{Group: s.Group, Topics: []string{s.Topic}, Client: t.clientOptions(s)}
		if t.kip848 {
			config.GroupProtocol = member.ConsumerProtocol
		}
		for _, enable := range features {
			enable(s, &config)
		}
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

// kgo marks each handled record, so that a revocation or a shutdown commits the last poll too.
func (t tuning) kgo(ctx context.Context, s seat) error {
	opts := append(t.clientOptions(s), kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Topic),
		kgo.FetchMaxWait(fetchWait), kgo.AutoCommitInterval(commitInterval), kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll())
	if t.kip848 {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			handle(record.Partition, record.Offset)
			client.MarkCommitRecords(record)
		})
		client.AllowRebalance()
	}
	return nil
}

func (t tuning) sarama(ctx context.Context, s seat) error {
	config := peers.SaramaConfig()
	config.Consumer.MaxWaitTime = fetchWait
	config.Consumer.Offsets.AutoCommit.Interval = commitInterval
	config.Consumer.Group.Session.Timeout = sessionTimeout
	config.Consumer.Group.Heartbeat.Interval = t.heartbeatInterval()
	config.Metadata.Retry.Max = int(sessionTimeout / config.Metadata.Retry.Backoff) // so that heartbeats outlast a failover
	config.Consumer.Group.Rebalance.Retry.Max = config.Metadata.Retry.Max
	config.Consumer.Group.Rebalance.Retry.Backoff = config.Metadata.Retry.Backoff
	config.Net.ReadTimeout += config.Consumer.Group.Rebalance.Timeout // a JoinGroup waits for a crashed member's session
	if t.static {
		config.Consumer.Group.InstanceId = s.Name
	}
	return peers.RunSarama(ctx, config, s.Seeds, s.Group, s.Topic, func(m *sarama.ConsumerMessage) { handle(m.Partition, m.Offset) })
}

func (t tuning) java(s seat) []string {
	properties := []string{
		fmt.Sprint("fetch.max.wait.ms=", fetchWait.Milliseconds()),
		fmt.Sprint("auto.commit.interval.ms=", commitInterval.Milliseconds()),
	}
	if t.static {
		properties = append(properties, "group.instance.id="+s.Name)
	}
	if t.kip848 {
		return append(properties, "group.protocol=consumer")
	}
	return append(properties,
		"partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
		fmt.Sprint("heartbeat.interval.ms=", t.heartbeatInterval().Milliseconds()))
}
