package connection

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/settings"
)

// seeds returns the bootstrap brokers, from --bootstrap-server or from the client configuration.
func (c *Connector) seeds(config clientfile.Config) ([]string, error) {
	sourceOf := c.deps.Settings.Source
	bootstrap, source, variable := c.bootstrap, sourceOf("bootstrap-server"), BootstrapVariable
	configOverrides := config.Brokers != "" && sourceOf("config") > source
	if bootstrap == "" || configOverrides {
		bootstrap, source, variable = config.Brokers, sourceOf("config"), configVariable
	}
	seeds, err := ParseAddresses(strings.Split(bootstrap, ","))
	switch {
	case err != nil && bootstrap == config.Brokers:
		return nil, exit.Usagef("bootstrap.servers in the client configuration has an entry that is not host:port; check that line, and whether it ends in a backslash")
	case err != nil:
		return nil, err
	case len(seeds) == 0:
		return nil, exit.Usagef("no bootstrap broker; pass -b host:port or set " + BootstrapVariable)
	case source == settings.FromEnvironment && c.profileDisagrees(seeds, config):
		return nil, exit.Usagef("%s and the profile %s select different brokers; unset that variable, or choose the brokers with -b", variable, c.deps.Settings.Profile())
	}
	return seeds, nil
}

// profileDisagrees reports whether the selected profile may name other brokers than seeds.
func (c *Connector) profileDisagrees(seeds []string, config clientfile.Config) bool {
	bootstrap := c.deps.Settings.InProfile("bootstrap-server")
	if path := c.deps.Settings.InProfile("config"); bootstrap == "" && path != "" {
		if filepath.Clean(path) != filepath.Clean(c.security.config) {
			return true // the profile's file is overridden, and was not read
		}
		bootstrap = config.Brokers
	}
	if bootstrap == "" {
		return false
	}
	own, _ := ParseAddresses(strings.Split(bootstrap, ",")) // an invalid list differs too
	return slices.ContainsFunc(seeds, func(seed string) bool { return !slices.Contains(own, seed) })
}
