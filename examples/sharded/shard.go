package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A store holds the shards of this member.
type store struct {
	admin  *kadm.Client
	shards sync.Map // *shard by decimal partition number
}

func (s *store) open(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
	return &shard{store: s, partition: p.Number, counts: make(map[string]int)}, nil
}

// ServeHTTP never forwards, so members with stale owners cannot pass a request in a circle.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if found, ok := s.shards.Load(r.PathValue("partition")); ok {
		if count, current := found.(*shard).count(r.FormValue("key")); current {
			fmt.Fprintln(w, count)
			return
		}
	}
	http.Error(w, "the partition has moved or is loading", http.StatusMisdirectedRequest)
}

// A shard is the state of one partition, which each owner rebuilds from the log.
type shard struct {
	store     *store
	partition int32
	owned     context.Context // canceled before another member can own the partition
	loadedAt  int64           // the end offset at Start

	mu     sync.Mutex
	next   int64
	counts map[string]int
}

func (s *shard) Start(ctx context.Context, _ member.FencingToken) (int64, error) {
	starts, startErr := s.store.admin.ListStartOffsets(ctx, *topic)
	ends, endErr := s.store.admin.ListEndOffsets(ctx, *topic)
	start, hasStart := starts.Lookup(*topic, s.partition)
	end, hasEnd := ends.Lookup(*topic, s.partition)
	if err := errors.Join(start.Err, end.Err); err != nil || !hasStart || !hasEnd { // other partitions may be offline
		return 0, fmt.Errorf("cannot list the offsets: %w", errors.Join(err, startErr, endErr))
	}
	s.owned = ctx
	s.next = start.Offset
	s.loadedAt = end.Offset
	s.store.shards.Store(fmt.Sprint(s.partition), s)
	return s.next, nil
}

func (s *shard) Handle(_ context.Context, records []*kgo.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		s.counts[string(r.Key)]++
		s.next = r.Offset + 1
	}
	return nil
}

func (s *shard) Close(context.Context, error) error {
	s.store.shards.CompareAndDelete(fmt.Sprint(s.partition), s)
	return nil
}

func (s *shard) count(key string) (count int, current bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[key], s.owned.Err() == nil && s.next >= s.loadedAt
}
