package member

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/assignors"
)

// defaultProtocols returns the protocols of a classic member that sets none.
func (cfg *Config) defaultProtocols() (protocols []Protocol) {
	balanced := assign.Balanced{RacksFirst: cfg.balancesRacks()}
	if len(cfg.RetryDelays) > 0 { // other clients count all partitions alike, so a member might get only retry topics
		protocols = append(protocols, Protocol{Assignor: balanced})
	}
	sticky := cfg.stickyAssignor()
	if cfg.AutoBalance {
		balanced.ProtocolName = sticky.Name()
		sticky = balanced
	}
	return append(protocols, Protocol{Assignor: sticky})
}

func (cfg *Config) stickyAssignor() assign.Assignor { return assignors.Default(cfg.balancesRacks()) }

func (cfg *Config) balancesRacks() bool { return cfg.hasOption("BalanceRacks") }

// warnAboutIgnoredSettings logs each setting of a config with defaults that nothing can read.
func (cfg *Config) warnAboutIgnoredSettings() {
	if len(cfg.Protocols) == 0 || cfg.OnPlan != nil {
		return
	}
	for _, setting := range []struct {
		name  string
		isSet bool
		input assignors.Input
	}{
		{"Traits.MaxPartitions", cfg.Traits.MaxPartitions != 0, assignors.Caps},
		{"Traits.MaxWeight", cfg.Traits.MaxWeight != 0, assignors.Caps},
		{"Traits.Capacity", cfg.Traits.Capacity != 0, assignors.Capacity},
		{"Weights", cfg.Weights != nil, assignors.Weights},
		{"ReplanOnLoad", cfg.ReplanOnLoad != LoadPolicy{}, assignors.Weights},
		{"kgo.BalanceRacks", cfg.balancesRacks(), assignors.Racks},
	} {
		mayRead := func(p Protocol) bool { return !assignors.Ignores(p.Assignor, setting.input) }
		if !setting.isSet || slices.ContainsFunc(cfg.Protocols, mayRead) {
			continue
		}
		fix := "use assign.Balanced in Protocols"
		if setting.input == assignors.Racks {
			fix = "set RacksFirst on an assign.Balanced or assign.Prefer in Protocols"
		}
		cfg.Logger.Warn("the member's assignors ignore a setting; remove it, or "+fix, "group", cfg.Group, "setting", setting.name)
	}
}
