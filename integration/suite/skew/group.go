package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
	"github.com/groupkit/groupkit/internal/xtime"
)

// A group is one setup with one load and size.
type group struct {
	key
	name      string
	topic     *topic
	handlings *ledger.Handlings

	mu     sync.Mutex
	owners map[int32]int // the member that last handled each partition
	moves  []time.Time
}

// note records that a member starts to handle a record.
func (g *group) note(member int, partition int32, offset int64, at time.Time) {
	g.handlings.Note(partition, offset, at)
	g.mu.Lock()
	defer g.mu.Unlock()
	if previous, ok := g.owners[partition]; ok && previous != member {
		g.moves = append(g.moves, at)
	}
	g.owners[partition] = member
}

// stable reports whether all members have joined, and all partitions are assigned.
func (g *group) stable(ctx context.Context, admin *kadm.Client) bool {
	if described, err := admin.DescribeConsumerGroups(ctx, g.name); err == nil && described[g.name].State == "Stable" {
		return len(described[g.name].Members) == g.size
	}
	described, err := admin.DescribeGroups(ctx, g.name)
	return err == nil && described[g.name].State == "Stable" && len(described[g.name].Members) == g.size &&
		len(described.AssignedPartitions()[g.topic.name]) == partitions
}

// A seat is one member of a group.
type seat struct {
	*environment
	group *group
	index int
	busy  sync.Mutex // held while a record is handled
}

func (s *seat) name() string   { return fmt.Sprintf("%s-%d", s.group.name, s.index) }
func (s *seat) speed() float64 { return s.group.topic.load.speed(s.index) }

// handle waits until the member is free, and sleeps for the nanoseconds in the record's value. Once ctx is
// canceled, it returns immediately and the record stays unhandled.
func (s *seat) handle(ctx context.Context, partition int32, offset int64, value []byte) {
	s.busy.Lock()
	defer s.busy.Unlock()
	if ctx.Err() == nil {
		s.group.note(s.index, partition, offset, time.Now())
		xtime.Sleep(ctx, time.Duration(float64(binary.BigEndian.Uint64(value))/s.speed()))
	}
}
