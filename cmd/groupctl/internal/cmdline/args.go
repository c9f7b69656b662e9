package cmdline

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
)

// NewParent returns a command that only groups subcommands. A missing or unknown subcommand is a
// usage error, whereas cobra would print the help and succeed.
func NewParent(use, short string, children ...*cobra.Command) *cobra.Command {
	parent := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.ArbitraryArgs,
		RunE:  NeedCommand,
	}
	parent.SuggestionsMinimumDistance = 2
	for _, child := range children {
		parent.AddCommand(child)
	}
	var examples []string
	for _, child := range children {
		example, _, _ := strings.Cut(child.Example, "\n")
		examples = append(examples, example)
	}
	parent.Example = strings.Join(examples, "\n")
	return parent
}

// NeedArguments requires at least one argument. what names it in the error.
func NeedArguments(what string) cobra.PositionalArgs {
	return func(command *cobra.Command, args []string) error {
		if len(args) == 0 {
			return exit.Usagef("'%s' needs at least one %s; see '%s --help'", command.CommandPath(), what, command.CommandPath())
		}
		return nil
	}
}

// OneGroup requires exactly one group argument.
func OneGroup(command *cobra.Command, args []string) error {
	if len(args) == 0 {
		return exit.Usagef("'%s' needs one group; %s; see '%[1]s --help'", command.CommandPath(), findGroups)
	}
	return NeedOne("group", command, args)
}

// NeedOne requires exactly one argument. what names it in the error.
func NeedOne(what string, command *cobra.Command, args []string) error {
	if len(args) == 1 {
		return nil
	}
	more := ""
	if len(args) > 1 {
		more = fmt.Sprintf("; remove %q", strings.Join(args[1:], " "))
	}
	return exit.Usagef("'%s' needs one %s%s; see '%s --help'", command.CommandPath(), what, more, command.CommandPath())
}

// NoArguments rejects all arguments.
func NoArguments(command *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exit.Usagef("'%s' takes no arguments; remove %q; see '%s --help'", command.CommandPath(), args[0], command.CommandPath())
	}
	return nil
}
