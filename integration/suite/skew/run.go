package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
	"github.com/groupkit/groupkit/internal/xtime"
)

// readyTimeout limits the wait for a topic to be created, and for a group to become stable.
const readyTimeout = 3 * time.Minute

// An environment is shared by all members.
type environment struct {
	seeds       []string
	admin       *kadm.Client
	deadLetters string // a topic
}

// A topic carries one load.
type topic struct {
	name    string
	load    load
	streams []stream
	writes  *ledger.Writes
}

// ready reports whether all partitions have a leader that serves them.
func (t *topic) ready(ctx context.Context, admin *kadm.Client) bool {
	listed, err := admin.ListEndOffsets(ctx, t.name)
	return err == nil && listed.Error() == nil && len(listed[t.name]) == partitions
}

// measure runs all groups of the plan side by side.
func measure(ctx context.Context, p plan, seeds []string) (results, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	prefix := fmt.Sprintf("skew-%d-", time.Now().UnixMilli())
	env := &environment{seeds: seeds, admin: kadm.NewClient(client), deadLetters: prefix + "dead"}
	if _, err := env.admin.CreateTopic(ctx, 1, -1, nil, env.deadLetters); err != nil {
		return nil, fmt.Errorf("create topic %s: %w", env.deadLetters, err)
	}
	var topics []*topic
	var groups []*group
	for _, l := range p.loads {
		t := &topic{name: prefix + l.name, load: l, streams: l.streams(p.seed), writes: ledger.NewWrites(partitions)}
		if _, err := env.admin.CreateTopic(ctx, partitions, -1, nil, t.name); err != nil {
			return nil, fmt.Errorf("create topic %s: %w", t.name, err)
		}
		topics = append(topics, t)
		groups = append(groups, newGroups(p, t)...)
	}

	for _, t := range topics {
		if err := await(ctx, "topic "+t.name, func() bool { return t.ready(ctx, env.admin) }); err != nil {
			return nil, err
		}
	}

	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel(nil)
	for _, s := range p.setups {
		var seats []*seat
		for _, g := range groups {
			for i := 0; g.setup == s.name && i < g.size; i++ {
				seats = append(seats, &seat{environment: env, group: g, index: i})
			}
		}
		running.Go(func() { cancel(fmt.Errorf("%s stopped early: %w", s.name, s.run(ctx, seats))) })
	}
	for _, g := range groups {
		if err := await(ctx, "group "+g.name, func() bool { return g.stable(ctx, env.admin) }); err != nil {
			return nil, err
		}
	}
	log.Printf("%d groups are stable; writing for %s", len(groups), p.length)
	began := time.Now()
	if err := write(ctx, client, topics, began, p.length); err != nil {
		return nil, err
	}
	measured := make(results)
	for _, g := range groups {
		measured[g.key] = g.result(began, p.settle, p.length)
	}
	return measured, nil
}

// newGroups returns the groups that read a topic.
func newGroups(p plan, t *topic) (groups []*group) {
	for _, s := range p.setups {
		for _, size := range p.sizes {
			if size == members || t.load == p.featured {
				groups = append(groups, &group{
					key: key{t.load.name, s.name, size}, name: fmt.Sprintf("%s-%s-%d", t.name, strings.ReplaceAll(s.name, " ", "-"), size),
					topic: t, handlings: ledger.NewHandlings(partitions), owners: make(map[int32]int),
				})
			}
		}
	}
	return groups
}

func await(ctx context.Context, name string, ready func() bool) error {
	for deadline := time.Now().Add(readyTimeout); !ready(); {
		if time.Now().After(deadline) {
			return fmt.Errorf("%s is not ready after %s: retry on an idle machine", name, readyTimeout)
		}
		if !xtime.Sleep(ctx, time.Second) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// write writes the records that are due every tick, until length has passed. The topics take turns within a
// tick, so that not all members wake up at once. A record's value is its cost in nanoseconds. Its wait
// counts from when it was due, so that a slow writer or broker shows in the control.
func write(ctx context.Context, client *kgo.Client, topics []*topic, began time.Time, length time.Duration) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for elapsed := time.Duration(0); elapsed < length; elapsed += tick {
		for i, t := range topics {
			due := began.Add(elapsed + tick*time.Duration(i)/time.Duration(len(topics)))
			if !xtime.Sleep(ctx, time.Until(due)) {
				return context.Cause(ctx)
			}
			for partition, s := range t.streams {
				for range s.due(elapsed+tick) - s.due(elapsed) {
					record := &kgo.Record{Topic: t.name, Partition: int32(partition), Timestamp: due, Value: binary.BigEndian.AppendUint64(nil, uint64(s.cost))}
					client.Produce(ctx, record, func(r *kgo.Record, err error) {
						if err != nil {
							cancel(fmt.Errorf("produce: %w", err))
							return
						}
						t.writes.Note(r.Partition, r.Offset, r.Timestamp)
					})
				}
			}
		}
	}
	xtime.Sleep(ctx, time.Until(began.Add(length)))
	_ = client.Flush(ctx) // fails only if ctx is canceled
	return context.Cause(ctx)
}
