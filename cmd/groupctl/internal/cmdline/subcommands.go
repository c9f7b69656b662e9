package cmdline

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
)

const (
	// listGroups is the first command to run in an incident.
	listGroups = "'groupctl group list --lag'"
	findGroups = listGroups + " shows all groups and their lag"
)

// NeedCommand is the RunE of a parent command. It always returns a usage error.
func NeedCommand(command *cobra.Command, args []string) error {
	path := command.CommandPath()
	if len(args) == 0 {
		return exit.Usagef("'%s' needs a command; %s", path, commandChoices(command))
	}
	if near := suggestCommands(command, args[0]); len(near) > 0 {
		return exit.Usagef("'%s' has no command %q; did you mean %s?", path, args[0], strings.Join(near, " or "))
	}
	return exit.Usagef("'%s' has no command %q; %s", path, args[0], commandChoices(command))
}

// commandChoices lists the subcommands of parent, in one line like every usage error.
func commandChoices(parent *cobra.Command) string {
	var names []string
	for _, child := range parent.Commands() {
		if child.IsAvailableCommand() {
			names = append(names, child.Name())
		}
	}
	text := "available: " + strings.Join(names, ", ")
	if !parent.HasParent() {
		text += "; " + findGroups
	}
	return fmt.Sprintf("%s; see '%s --help'", text, parent.CommandPath())
}

// suggestCommands returns the commands that an unknown subcommand of parent may stand for. Meaning
// comes before spelling, by which "lag" is close to "plan".
func suggestCommands(parent *cobra.Command, name string) []string {
	isHealthCheck := name == "status" || name == "health"
	switch {
	case isHealthCheck && parent.Name() == "cluster":
		return []string{listGroups, "'groupctl cluster brokers'"}
	case isHealthCheck && parent.Name() == "topic":
		return []string{"'groupctl topic leaders'"}
	case isHealthCheck, name == "lag":
		return []string{listGroups}
	}
	var nested []string
	for _, child := range parent.Commands() {
		for _, grandchild := range child.Commands() {
			if grandchild.Name() == name {
				nested = append(nested, "'"+grandchild.CommandPath()+"'")
			}
		}
	}
	if len(nested) > 0 {
		return nested
	}
	return parent.SuggestionsFor(name)
}
