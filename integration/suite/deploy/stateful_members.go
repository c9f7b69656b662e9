package main

import (
	"context"
	"log"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

const (
	// loadTime is how long the state of one partition takes to load.
	loadTime = 20 * time.Second
	// switchTime is how long a partition takes to start after loading, and to close.
	switchTime = 50 * time.Millisecond
	// warmUp is the Config.WarmUp of the stateful setup.
	warmUp = time.Minute
)

// runWarmUp loads each partition's state while its previous owner still consumes.
func runWarmUp(ctx context.Context, s seat) error {
	m, err := member.New(member.Config{
		Group: s.Group, Topics: []string{s.Topic},
		WarmUp: warmUp, HandOver: true,
		Client: []kgo.Opt{kgo.SeedBrokers(s.Seeds...)},
	})
	if err != nil {
		return err
	}
	return m.RunPartitions(ctx, func(ctx context.Context, _ member.Partition) (member.PartitionHandler, error) {
		if err := pause(ctx, loadTime); err != nil {
			return nil, err
		}
		return loadedPartition{}, nil
	})
}

// loadedPartition implements member.PartitionHandler.
type loadedPartition struct{}

func (loadedPartition) Start(ctx context.Context, _ member.FencingToken) (int64, error) {
	return member.Committed, pause(ctx, switchTime)
}

func (loadedPartition) Handle(_ context.Context, records []*kgo.Record) error {
	for _, record := range records {
		handle(record.Partition, record.Offset)
	}
	return nil
}

func (loadedPartition) Close(context.Context, error) error {
	time.Sleep(switchTime)
	return nil
}

// A loader keeps each new partition of a kgo client paused while its state loads.
// It needs no lock, because kgo never runs rebalance callbacks concurrently.
type loader struct {
	topic string
	loads map[int32]*time.Timer
}

func (l *loader) start(_ context.Context, client *kgo.Client, assigned map[string][]int32) {
	client.PauseFetchPartitions(assigned)
	for _, partition := range assigned[l.topic] {
		l.loads[partition] = time.AfterFunc(loadTime+switchTime, func() {
			client.ResumeFetchPartitions(map[string][]int32{l.topic: {partition}})
		})
	}
}

func (l *loader) cancel(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	for _, partition := range removed[l.topic] {
		if load := l.loads[partition]; load != nil {
			load.Stop()
		}
	}
}

// runLoadingClient loads state in the background, so that a load delays no rebalance. Like a Member, it loads,
// handles and closes partitions in parallel.
func runLoadingClient(ctx context.Context, s seat) error {
	state := &loader{topic: s.Topic, loads: make(map[int32]*time.Timer)}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(s.Seeds...), kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Topic),
		kgo.FetchMaxWait(fetchWait), kgo.AutoCommitInterval(commitInterval),
		kgo.OnPartitionsAssigned(state.start),
		kgo.OnPartitionsLost(state.cancel),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, revoked map[string][]int32) {
			state.cancel(ctx, client, revoked)
			if len(revoked[s.Topic]) == 0 {
				return
			}
			time.Sleep(switchTime)
			if err := client.CommitUncommittedOffsets(ctx); err != nil {
				log.Printf("commit revoked partitions: %v", err)
			}
		}),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		var handling sync.WaitGroup
		client.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			handling.Go(func() { p.EachRecord(func(record *kgo.Record) { handle(record.Partition, record.Offset) }) })
		})
		handling.Wait()
	}
	return nil
}
