// Package cluster implements 'groupctl cluster': the brokers, and the controller of a KRaft or
// ZooKeeper cluster.
package cluster

import (
	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// NewCommand returns the cluster command and its subcommands.
func NewCommand(s *session.Session) *cobra.Command {
	return cmdline.NewParent("cluster", "Show brokers and the controller",
		newBrokersCommand(s),
		newControllerCommand(s),
	)
}
