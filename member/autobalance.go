package member

import (
	"errors"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/assignors"
)

// A Load is what a member with Config.AutoBalance has measured about itself.
type Load struct {
	// Demand is the number of handler calls that must run at once to keep up: 200 records per second
	// at 25 ms each are a demand of 5. It is the sum of [PartitionStatus.Demand]. Waiting inside the
	// handler, for example for a pooled connection, inflates Demand until the member detects that
	// bottleneck. For a [Sink], writes take the place of handler calls, and Capacity is 1. A partition
	// whose handler calls [Defer] itself has no measured demand.
	Demand float64

	// Capacity is the number of handler calls that the member can serve at once. It is
	// [Config.Concurrency], unless the member detects a tighter bottleneck inside the handler, such
	// as a connection pool. It is 0 if no limit is known. The member falls behind if Demand exceeds
	// a nonzero Capacity.
	Capacity float64
}

// Load returns the member's measured load, which is zero without Config.AutoBalance. It sends no
// requests, and is safe for concurrent use.
func (m *Member) Load() Load {
	if m.meter == nil {
		return Load{}
	}
	var load Load
	for _, p := range m.consumer.Status() {
		load.Demand += p.Demand
	}
	load.Capacity = float64(m.meter.Capacity())
	return load
}

// A LoadChange is a member's utilization before a rebalance, and the predicted utilization after
// it. Utilization is [Load.Demand] divided by [Load.Capacity]; above 1, the member falls behind.
type LoadChange struct {
	Member        string
	Before, After float64
}

// A LoadMove is a partition that AutoBalance moves from one member to another.
type LoadMove struct {
	Topic     string
	Partition int32
	From, To  string  // member IDs
	Weight    float64 // the fraction of a typical member that the partition keeps busy
}

// SetObserveOnly changes [Config.ObserveOnly] at run time. It has no effect without
// Config.AutoBalance.
//
// Only the leader's setting counts, and members do not share it. On a follower, it takes effect
// when that member becomes the leader, so call SetObserveOnly on every member. Change
// Config.ObserveOnly too, because it applies again after a restart.
//
// The call triggers no rebalance. After SetObserveOnly(true), partitions stay where they are until
// the next rebalance, which assigns them by count; call [Member.Replan] on the leader to trigger it.
// After SetObserveOnly(false), the leader acts on the measurements that it already has.
func (m *Member) SetObserveOnly(on bool) { m.observeOnly.Store(on) }

// unmeasuredAssignor returns the default assignor that AutoBalance replaces, or nil if Protocols is set.
func (cfg *Config) unmeasuredAssignor() assign.Assignor {
	if len(cfg.Protocols) > 0 {
		return nil
	}
	return cfg.stickyAssignor()
}

// checkAutoBalance rejects the options that contradict AutoBalance.
func (cfg *Config) checkAutoBalance() error {
	if !cfg.AutoBalance && cfg.ObserveOnly {
		return errors.New("Config.ObserveOnly has no effect without AutoBalance: set Config.AutoBalance")
	}
	if !cfg.AutoBalance {
		return nil
	}
	var errs []error
	if cfg.Weights != nil {
		errs = append(errs, errors.New("the config has both AutoBalance and Weights, but AutoBalance measures the weights: remove one of them"))
	}
	if cfg.ReplanOnLoad != (LoadPolicy{}) {
		errs = append(errs, errors.New("the config has both AutoBalance and ReplanOnLoad, but AutoBalance decides when to rebalance: remove one of them"))
	}
	if len(cfg.Protocols) > 0 && assignors.Ignores(cfg.Protocols[0].Assignor, assignors.Weights) {
		errs = append(errs, errors.New("AutoBalance has no effect, because the group prefers the first assignor in Protocols, and that assignor ignores weights: remove Protocols, or list assign.Balanced first"))
	}
	return errors.Join(errs...)
}
