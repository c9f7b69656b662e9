package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/internal/peers"
)

// Tuned peers have a Member's fetch wait and commit interval, and a heartbeat that notices a rebalance quickly.
const (
	tunedFetchWait = 500 * time.Millisecond
	tunedCommit    = time.Second
	tunedHeartbeat = 100 * time.Millisecond
)

// A tuning configures a peer for short rebalances. Instance IDs shorten the wait after a crash, but make
// partitions wait for the replacement in a deploy, so each peer is measured with and without them.
type tuning struct{ static bool }

func (t tuning) runClient(ctx context.Context, s seat) error {
	opts := []kgo.Opt{kgo.FetchMaxWait(tunedFetchWait), kgo.AutoCommitInterval(tunedCommit), kgo.HeartbeatInterval(tunedHeartbeat)}
	if t.static {
		opts = append(opts, kgo.InstanceID(s.Name))
	}
	return runClient(opts...)(ctx, s)
}

func (t tuning) runSarama(ctx context.Context, s seat) error {
	config := peers.SaramaConfig()
	config.Consumer.MaxWaitTime = tunedFetchWait
	config.Consumer.Offsets.AutoCommit.Interval = tunedCommit
	config.Consumer.Group.Heartbeat.Interval = tunedHeartbeat
	if t.static {
		config.Consumer.Group.InstanceId = s.Name
	}
	return runSarama(ctx, s, config)
}

func (t tuning) java(s seat) []string {
	properties := []string{
		javaCooperative,
		fmt.Sprint("fetch.max.wait.ms=", tunedFetchWait.Milliseconds()),
		fmt.Sprint("auto.commit.interval.ms=", tunedCommit.Milliseconds()),
		fmt.Sprint("heartbeat.interval.ms=", tunedHeartbeat.Milliseconds()),
	}
	if t.static {
		properties = append(properties, "group.instance.id="+s.Name)
	}
	return properties
}
