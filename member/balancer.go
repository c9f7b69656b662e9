package member

import (
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/assignors"
	"github.com/groupkit/groupkit/member/internal/classic"
	"github.com/groupkit/groupkit/member/internal/events"
)

// A BalancerOption configures [Balancer].
type BalancerOption func(*balancerConfig)

type balancerConfig struct {
	eager  bool
	logger *slog.Logger
}

// BalancerLogger makes a [Balancer] log each assignment that it computes, each
// failure of the assignor, and each member with unreadable metadata. By
// default, only the failures are logged, to [slog.Default].
func BalancerLogger(logger *slog.Logger) BalancerOption {
	return func(cfg *balancerConfig) { cfg.logger = logger }
}

// BalancerEager selects eager rebalancing; see Protocol.Eager.
func BalancerEager() BalancerOption { return func(cfg *balancerConfig) { cfg.eager = true } }

// Balancer turns an assignor into a balancer for one kgo client:
//
//	kgo.Balancers(member.Balancer(assignor), kgo.CooperativeStickyBalancer())
//
// The second balancer lets the client join a group that uses kgo's default.
//
// Unlike [Hooks], a Balancer needs no Attach or Close. The client can share a
// group with any client that offers a protocol with the assignor's name,
// including Hooks and [Member]. It rebalances cooperatively, unless you pass
// [BalancerEager] or the assignor's name is always eager; see [Protocol].
//
// When the client is the group leader, the Balancer runs the assignor and
// validates its plan. It withholds each moving partition until the current
// owner has revoked it, and sends [assign.Plan.Data] to the members. If the
// assignor fails, panics, returns an invalid plan or takes more than 5 s,
// members keep their partitions. If that leaves the group without any, polls
// return the error, and the client rejoins after kgo.RetryBackoffFn. Otherwise a
// partial assignor's unowned partitions await a rebalance. A member with
// unreadable metadata gets no partitions. With a non-standard assignor, it keeps
// KIP-848 members out of the group; see [HooksConfig.Announce].
//
// Use Hooks instead in these cases:
//
//   - You need [Hooks.Replan], or any feature of [HooksConfig], such as
//     Lead.
//   - The assignor can fail or limits its moves. A Balancer cannot trigger
//     rebalances in a consuming group, so it ignores [assign.LimitMoves] and
//     [assign.Balanced.MaxMoves], with a warning.
//   - Other members of the group set [Config.WarmUp], and this client may
//     become their leader.
//   - A partition must never have two owners. With a Balancer, as with kgo's
//     own balancers, it can have two while a member's metadata is unreadable,
//     while the group switches to an eager protocol, or while a deploy changes
//     BalancerEager.
//
// Balancer panics if the assignor is nil or has no name, or if you pass
// BalancerEager with an assignor named "cooperative-sticky".
func Balancer(assignor assign.Assignor, opts ...BalancerOption) kgo.GroupBalancer {
	var cfg balancerConfig
	for _, opt := range opts {
		opt(&cfg)
	}
	protocol := Protocol{Assignor: assignor, Eager: cfg.eager}
	if err := checkProtocols([]Protocol{protocol}); err != nil {
		panic(fmt.Errorf("member.Balancer: %w", err))
	}
	emitter := newEmitter(events.Config{Name: logName, Logger: cfg.logger}, nil)
	if unlimited, wasLimited := assignors.WithoutMoveLimits(assignor); wasLimited {
		protocol.Assignor = unlimited
		emitter.Warn("a Balancer ignores LimitMoves and MaxMoves, because it cannot trigger the rebalances for postponed moves; remove the limit, or use Hooks",
			slog.String("assignor", assignor.Name()))
	}
	return classic.NewPlain(protocol.resolve(), emitter, panicked)
}
