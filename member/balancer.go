package member

import (
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/classic"
	"github.com/groupkit/groupkit/member/internal/events"
)

// A BalancerOption configures [Balancer].
type BalancerOption func(*balancerConfig)

type balancerConfig struct {
	eager  bool
	logger *slog.Logger
}

// BalancerLogger logs each plan, each fallback with its cause, and each member
// with unreadable metadata. The default is no logging.
func BalancerLogger(logger *slog.Logger) BalancerOption {
	return func(cfg *balancerConfig) { cfg.logger = logger }
}

// BalancerEager selects eager rebalancing; see Protocol.Eager.
func BalancerEager() BalancerOption { return func(cfg *balancerConfig) { cfg.eager = true } }

// Balancer turns an assignor into a balancer for one kgo client:
//
//	kgo.Balancers(member.Balancer(assignor))
//
// It needs no Attach or Close, and shares a group with [Hooks], [Member] and
// any other client that offers the assignor's name. It rebalances
// cooperatively, unless you pass [BalancerEager] or the assignor is named
// "range", "roundrobin" or "sticky"; see [Protocol].
//
// As the leader, it validates the plan, withholds partitions until their owners
// have revoked them, and sends assign.Plan.Data. If the assignor fails, panics,
// returns an invalid plan or takes more than 5 s, members keep their partitions.
// A member with unreadable metadata gets no partitions.
//
// A Balancer has no client, so it cannot trigger a rebalance, and never
// withholds a partition that would need one. Like kgo's own balancers, it may
// therefore assign a partition that an unreadable member, or a member of a
// group that is switching to an eager protocol, has not revoked yet. Use
// [Hooks] to prevent that. Also use Hooks for [Hooks.Replan], for the features
// of [HooksConfig] (traits, JoinData, weights, OnPlan, Lead, Hold and events),
// and on any client that may become the leader of a group whose members set
// Config.WarmUp.
//
// Balancer panics if the assignor is nil or has no name, or if "cooperative-sticky"
// is made eager.
func Balancer(assignor assign.Assignor, opts ...BalancerOption) kgo.GroupBalancer {
	var cfg balancerConfig
	for _, opt := range opts {
		opt(&cfg)
	}
	protocol := Protocol{Assignor: assignor, Eager: cfg.eager}
	if err := checkProtocols([]Protocol{protocol}); err != nil {
		panic(fmt.Errorf("member.Balancer: %w", err))
	}
	return classic.NewPlain(protocol.resolve(), newEmitter(events.Config{Name: logName, Logger: cfg.logger}, nil), panicked)
}
