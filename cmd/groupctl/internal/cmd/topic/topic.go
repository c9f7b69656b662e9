// Package topic implements 'groupctl topic': partition leaders and replicas.
package topic

import (
	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// NewCommand returns the topic command and its subcommands.
func NewCommand(s *session.Session) *cobra.Command {
	return cmdline.NewParent("topic", "Show partition leaders and replicas",
		newLeadersCommand(s),
	)
}
