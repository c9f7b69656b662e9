package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A GroupProtocol is the protocol between members and coordinator, Kafka's group.protocol.
type GroupProtocol int

const (
	// ClassicProtocol: the coordinator elects a member that plans with an assignor.
	ClassicProtocol GroupProtocol = iota
	// ConsumerProtocol is KIP-848 (Kafka 4.0 and later; franz-go recommends 4.3): the brokers plan
	// with their uniform assignor, or with range if Config.RetryDelays is set, and no member leads.
	// They also set the session timeout. On older
	// brokers the client falls back to the classic protocol with franz-go's cooperative-sticky. The
	// state is then StateFollowing in all members, and Lead never runs.
	ConsumerProtocol
)

// String returns Kafka's name of the protocol.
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
		return fmt.Errorf("the member's GroupProtocol is %d; use ClassicProtocol or ConsumerProtocol", cfg.GroupProtocol)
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
			errs = append(errs, fmt.Errorf("the member's config has both ConsumerProtocol and %s, but in that protocol (KIP-848) the brokers assign partitions and no member leads; leave out %s, or use ClassicProtocol", field.name, field.name))
		}
	}
	if cfg.OnStall == StallRelease {
		errs = append(errs, errors.New("the member's config has both ConsumerProtocol and StallRelease, but in that protocol (KIP-848) a member cannot ask the brokers to move one partition; use StallLeave, or ClassicProtocol"))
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
