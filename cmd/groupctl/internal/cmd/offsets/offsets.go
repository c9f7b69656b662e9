// Package offsets implements 'groupctl offsets': a group's history in __consumer_offsets, and the load on that topic.
package offsets

import (
	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// NewCommand returns the offsets command and its subcommands.
func NewCommand(s *session.Session) *cobra.Command {
	return cmdline.NewParent("offsets", "Read the __consumer_offsets log",
		newDumpCommand(s),
		newLoadCommand(s),
	)
}
