package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// sweepInterval is the time between checks for copies to load or to drop.
const sweepInterval = 5 * time.Second

// A consumer is a group member with standbys.
type consumer struct {
	member *member.Member
	cache  *cache
	topics []string
	limit  int
	logger *slog.Logger
	joined bool // only onAssigned uses it

	// replans carries the hooks' reasons for a rebalance to the member. A hook can run before member is set.
	replans chan string
}

// newConsumer creates a member whose topics are all joined: partitions with the same number have the same
// owner and the same standby. If you set config.Protocols, your assignor must keep them together too.
//
// limit is the most standbys that one member gets, up to maxStandbys. newState returns an empty state, and
// must not block.
func newConsumer(config member.Config, limit int, newState func(key) state) (*consumer, error) {
	switch {
	case config.WarmUp <= 0:
		return nil, errors.New("standbys need Config.WarmUp: set it to about twice the time of a load")
	case config.JoinData != nil || config.OnPlan != nil:
		return nil, errors.New("standbys use Config.JoinData and Config.OnPlan: leave them unset")
	case config.Hold.For > 0:
		return nil, errors.New("standbys cannot take over partitions that Config.Hold reserves: leave it unset")
	case limit < 0 || limit > maxStandbys:
		return nil, fmt.Errorf("invalid limit of %d standbys per member: use 0 to %d", limit, maxStandbys)
	}
	c := &consumer{topics: config.Topics, limit: limit, logger: cmp.Or(config.Logger, slog.Default())}
	c.cache = newCache(newState, config.WarmUp, c.logger)
	c.replans = make(chan string, 1)

	if len(config.Protocols) == 0 {
		// With the default assignor's name, a rolling deploy can add standbys to a running group.
		assignor := assign.Balanced{ProtocolName: "cooperative-sticky", CoPartition: [][]string{config.Topics}}
		config.Protocols = []member.Protocol{{Assignor: assignor}}
	}
	config.Logger = c.logger
	config.JoinData = func() []byte { return c.cache.report().encode() }
	config.OnPlan = c.onPlan
	onEvent := config.OnEvent
	config.OnEvent = func(e member.Event) {
		if e.Kind == member.EventAssigned {
			c.onAssigned(e)
		}
		if onEvent != nil {
			onEvent(e)
		}
	}
	var err error
	if c.member, err = member.New(config); err != nil {
		return nil, err
	}
	if patterns, _ := c.member.Client().OptValue(kgo.ConsumeRegex).(bool); patterns {
		err := errors.New("standbys cannot be used with kgo.ConsumeRegex: list the topics in Config.Topics")
		return nil, errors.Join(err, c.member.Close(context.Background()))
	}
	return c, nil
}

// run consumes until ctx is canceled, and then shuts down gracefully.
func (c *consumer) run(ctx context.Context) error {
	// The cache outlasts ctx, because the member still consumes during a handover.
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { c.forwardReplans(background) })
	running.Go(func() {
		for background.Err() == nil {
			c.updateTopics(background)
			c.cache.sweep()
			c.checkReplacements()
			_ = sleep(background, sweepInterval) // the loop checks the context
		}
	})
	err := c.member.RunPartitions(ctx, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
		return c.cache.open(ctx, key{p, member.TopicID(ctx)})
	})
	cancel()
	running.Wait()
	c.cache.close()
	return err
}

// updateTopics looks up the topics' IDs, which member.TopicID provides only to handlers.
func (c *consumer) updateTopics(ctx context.Context) {
	request, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	details, err := kadm.NewClient(c.member.Client()).ListTopics(request, c.topics...)
	for name, detail := range details {
		if detail.Err == nil || errors.Is(detail.Err, kerr.UnknownTopicOrPartition) {
			c.cache.setTopic(name, topic{id: detail.ID, partitions: int32(len(detail.Partitions))})
		} else {
			err = errors.Join(err, fmt.Errorf("topic %s: %w", name, detail.Err))
		}
	}
	if err != nil && ctx.Err() == nil {
		c.logger.Warn("cannot look up the topics of standbys; retrying", "err", err)
	}
}

// checkReplacements requests a rebalance for kept copies, because only then does the leader learn what is loaded.
func (c *consumer) checkReplacements() {
	if numbers := c.cache.takeOverdue(); len(numbers) > 0 {
		c.logger.Info("keeping copies until their replacements are loaded", "partitions", numbers)
		c.requestReplan("checking whether new standbys are loaded")
	}
}

func (c *consumer) onAssigned(e member.Event) {
	planned, err := decodeReport(e.Data)
	if err != nil {
		c.logger.Warn("the leader assigned no standbys; deploy this version on all members", "err", err)
	}
	c.cache.setKept(planned.Kept)
	c.cache.setStandbys(planned.Standbys)

	// A restarted static member gets its partitions back without a rebalance, but has lost their state.
	if !c.joined && len(e.Assigned) > 0 {
		c.requestReplan("a standby may be ready before the new process")
	}
	c.joined = true
}

func (c *consumer) onPlan(_ context.Context, rebalance member.Rebalance) (assign.Plan, error) {
	plan, uncovered := place(rebalance.Problem, rebalance.Proposed, c.limit)
	if uncovered > 0 && c.limit > 0 {
		c.logger.Warn("some partitions have no standby; add members", "partitions", uncovered, "limit_per_member", c.limit)
	}
	// The leader continues postponed moves by itself only after a plan that moves something.
	postponed := plan.Postponed > rebalance.Proposed.Postponed
	if postponed && plan.Assignment.Equal(rebalance.Problem.Ownership()) {
		c.requestReplan("balancing once the promoted standbys have started")
	}
	return plan, nil
}

func (c *consumer) requestReplan(reason string) {
	select {
	case c.replans <- reason:
	default: // the pending request covers this one
	}
}

func (c *consumer) forwardReplans(ctx context.Context) {
	for {
		select {
		case reason := <-c.replans:
			c.member.Replan(reason)
		case <-ctx.Done():
			return
		}
	}
}
