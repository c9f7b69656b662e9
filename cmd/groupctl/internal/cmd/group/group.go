// Package group implements 'groupctl group': finding coordinators, describing, listing and diagnosing
// groups, waiting for them, resetting offsets, and removing groups, offsets and members.
package group

import (
	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// NewCommand returns the group command and its subcommands.
func NewCommand(s *session.Session) *cobra.Command {
	return cmdline.NewParent("group", "Inspect consumer groups, and change their offsets and members",
		newCoordinatorCommand(s),
		newDescribeCommand(s),
		newListCommand(s),
		newExplainCommand(s),
		newWaitCommand(s),
		newResetCommand(s),
		newDeleteCommand(s),
		newDeleteOffsetsCommand(s),
		newRemoveMemberCommand(s),
	)
}
