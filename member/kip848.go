package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A GroupProtocol selects the rebalance protocol, like Kafka's group.protocol
// setting.
type GroupProtocol int

const (
	// ClassicProtocol uses client-side assignment: the coordinator picks a
	// member as leader, which runs the assignor.
	ClassicProtocol GroupProtocol = iota
	// ConsumerProtocol uses server-side assignment (KIP-848), so the group has
	// no leader. It needs Kafka 4.0 or later; franz-go recommends 4.3. The
	// brokers set the session timeout, and use their uniform assignor, or range
	// if Config.RetryDelays is set.
	//
	// With older brokers, the client falls back to the classic protocol with
	// franz-go's cooperative-sticky assignor. All members are then in
	// StateFollowing, and Lead never runs.
	ConsumerProtocol
)

// String returns Kafka's name for the protocol.
func (p GroupProtocol) String() string {
	switch p {
	case ClassicProtocol:
		return "classic"
	case ConsumerProtocol:
		return "consumer"
	}
	return fmt.Sprintf("GroupProtocol(%d)", int(p))
}

// checkGroupProtocol refuses what KIP-848 has no place for.
func (cfg *Config) checkGroupProtocol() error {
	switch cfg.GroupProtocol {
	case ClassicProtocol:
		return nil
	case ConsumerProtocol:
	default:
		return fmt.Errorf("invalid Config.GroupProtocol %d: use ClassicProtocol or ConsumerProtocol", cfg.GroupProtocol)
	}
	var errs []error
	for _, field := range []struct {
		name string
		set  bool
	}{
		{"Protocols", len(cfg.Protocols) > 0}, {"Traits", !cfg.Traits.zero()}, {"Classes", len(cfg.Classes) > 0},
		{"Weights", cfg.Weights != nil}, {"OnPlan", cfg.OnPlan != nil}, {"Lead", cfg.Lead != nil}, {"PlanTimeout", cfg.PlanTimeout != 0},
		{"TakeoverDelay", cfg.TakeoverDelay != 0}, {"Hold", cfg.Hold != Hold{}}, {"ReplanOnLoad", cfg.ReplanOnLoad != LoadPolicy{}}, {"ReplanInterval", cfg.ReplanInterval != 0},
		{"Announce", cfg.Announce}, {"HandOver", cfg.HandOver},
	} {
		if field.set {
			errs = append(errs, fmt.Errorf("the config has both ConsumerProtocol and %s, but KIP-848 has no group leader: remove %s, or use ClassicProtocol", field.name, field.name))
		}
	}
	if cfg.OnStall == StallRelease {
		errs = append(errs, errors.New("the config has both ConsumerProtocol and StallRelease, but a KIP-848 member cannot release a single partition: use StallLeave or ClassicProtocol"))
	}
	return errors.Join(errs...)
}

// newObserver returns Hooks that bring nothing to a client and only report events, for
// a member that no assignor or leader belongs to.
func newObserver(cfg HooksConfig) *Hooks {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	h := &Hooks{cfg: cfg, machine: newMachine()}
	h.machine.hosted = true // by the broker
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	return h
}

// observe gives h the client whose events it reports.
func (h *Hooks) observe(client *kgo.Client, s settings) {
	h.mu.Lock()
	h.client, h.settings = client, s
	h.mu.Unlock()
	go h.coordinator.run(client, s)
	h.emit(Event{Kind: EventJoining})
}

// observed: the client was assigned something, by the broker or, if that does not know
// KIP-848, by a member that leads.
func (h *Hooks) observed(byBroker bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.machine.hosted, h.membership.refusal = byBroker, reminder{}
}
