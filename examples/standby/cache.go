package main

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/member"
)

// A key identifies a partition's state. The ID keeps a recreated topic from using its predecessor's state.
type key struct {
	member.Partition
	topicID [16]byte
}

type topic struct {
	id         [16]byte
	partitions int32
}

// A cache holds a member's copies: those of its handlers, its standbys, and those that it needed recently.
// It is safe for concurrent use.
type cache struct {
	newState func(key) state
	// retention is how long a loaded copy stays, and is refreshed, after it was last needed, because its
	// partition may return. A kept copy stays until the leader releases it.
	retention time.Duration
	logger    *slog.Logger

	mu       sync.Mutex
	topics   map[string]topic
	standbys []int32
	kept     []int32
	keptAt   time.Time // when kept was last set or found overdue
	overdue  int       // how often the same copies were found overdue
	entries  map[key]*entry
	closed   bool
}

// The cache's lock covers both borrowing and expiry, so a handler never has a discarded state.
type entry struct {
	replica  *replica
	borrowed bool
	needed   time.Time // when it was last borrowed or a standby
}

func newCache(newState func(key) state, retention time.Duration, logger *slog.Logger) *cache {
	return &cache{
		newState: newState, retention: retention, logger: logger,
		topics: make(map[string]topic), entries: make(map[key]*entry),
	}
}

func (c *cache) setTopic(name string, t topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics[name] = t
}

// setStandbys starts to load the new standbys. It does not block.
func (c *cache) setStandbys(numbers []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.standbys = numbers
	c.renewStandbysLocked(time.Now())
}

// setKept exempts loaded copies from expiry, until the next call.
func (c *cache) setKept(numbers []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(numbers, c.kept) {
		c.overdue = 0
	}
	c.kept = numbers
	c.keptAt = time.Now()
}

// takeOverdue returns the kept numbers after a retention period without a new plan. That wait doubles while they
// stay the same, so that a stuck rollout causes few rebalances.
func (c *cache) takeOverdue() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	const maxDoublings = 4
	wait := c.retention << min(c.overdue, maxDoublings)
	if time.Since(c.keptAt) < wait {
		return nil
	}
	c.overdue++
	c.keptAt = time.Now()
	return c.kept
}

// open lends a partition's state to a handler, once it is loaded. RunPartitions has at most one handler per
// partition at a time.
func (c *cache) open(ctx context.Context, k key) (member.PartitionHandler, error) {
	e := c.borrow(k)
	if err := e.replica.awaitLoad(ctx); err != nil {
		c.release(e)
		return nil, err
	}
	return handler{replica: e.replica, release: func() { c.release(e) }}, nil
}

func (c *cache) borrow(k key) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entryLocked(k)
	e.borrowed = true
	return e
}

func (c *cache) release(e *entry) {
	c.mu.Lock()
	e.borrowed = false
	e.needed = time.Now()
	closed := c.closed
	c.mu.Unlock()
	if closed { // the member abandoned this handler in its shutdown
		c.close()
	}
}

// sweep loads the standbys of changed topics, cancels loads that are no longer needed, and drops expired copies.
func (c *cache) sweep() {
	now := time.Now()
	c.mu.Lock()
	c.renewStandbysLocked(now)
	c.mu.Unlock()

	c.drop(func(k key, e *entry) bool {
		if e.replica.currentStage() == loading {
			return e.needed.Before(now)
		}
		return now.Sub(e.needed) > c.retention && !slices.Contains(c.kept, k.Number)
	})
}

// close drops all copies, and borrowed ones when they are released. Call it after the member has closed.
func (c *cache) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.drop(func(key, *entry) bool { return true })
}

// drop calls expired with the lock held.
func (c *cache) drop(expired func(key, *entry) bool) {
	var dropped []*replica
	c.mu.Lock()
	for k, e := range c.entries {
		if !e.borrowed && expired(k, e) {
			delete(c.entries, k)
			dropped = append(dropped, e.replica)
		}
	}
	c.mu.Unlock()
	for _, r := range dropped {
		r.discard() // outside the lock, because it waits for the state
	}
}

// report describes the copies to the leader. A number counts as loaded only if it is loaded in every topic.
func (c *cache) report() report {
	c.mu.Lock()
	defer c.mu.Unlock()
	stages := make(map[key]stage)
	consumed := make(map[int32]bool)
	for k, e := range c.entries {
		stages[k] = e.replica.currentStage()
		consumed[k.Number] = consumed[k.Number] || stages[k] == active
	}
	r := report{Standbys: c.standbys, Kept: c.kept}
	for _, number := range slices.Sorted(maps.Keys(consumed)) {
		keys := c.keysLocked(number)
		incomplete := len(keys) == 0 || slices.ContainsFunc(keys, func(k key) bool { return stages[k] != loaded })
		if consumed[number] {
			r.Active = append(r.Active, number)
		} else if !incomplete {
			r.Loaded = append(r.Loaded, number)
		}
	}
	return r
}

func (c *cache) renewStandbysLocked(now time.Time) {
	for _, number := range c.standbys {
		for _, k := range c.keysLocked(number) {
			c.entryLocked(k).needed = now
		}
	}
}

// keysLocked returns the existing partitions with a number.
func (c *cache) keysLocked(number int32) (keys []key) {
	for name, t := range c.topics {
		if 0 <= number && number < t.partitions {
			keys = append(keys, key{member.Partition{Topic: name, Number: number}, t.id})
		}
	}
	return keys
}

// entryLocked returns a partition's entry. A new one starts to load.
func (c *cache) entryLocked(k key) *entry {
	if c.entries[k] == nil {
		c.entries[k] = &entry{replica: newReplica(c.newState(k), c.logger.With("partition", k.String()))}
	}
	return c.entries[k]
}
