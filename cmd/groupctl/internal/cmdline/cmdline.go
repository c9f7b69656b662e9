// Package cmdline holds the flags, argument checks and value parsers that several commands share.
// All of its errors are usage errors.
package cmdline

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// DataLossFlag is the flag that confirms an unclean election.
const DataLossFlag = "records-may-be-lost"

// mutatingFlags make a command change the cluster.
var mutatingFlags = []string{"execute", DataLossFlag, "create-internal-topic"}

const commandLineOnlyAnnotation = "command line only"

// ExecuteFlag adds --execute, without which a command is a dry run.
func ExecuteFlag(command *cobra.Command, execute *bool, usage string) {
	command.Flags().BoolVar(execute, "execute", false, usage+" (default: dry run)")
}

// Mutates reports whether a flag is set that makes the command change the cluster.
func Mutates(command *cobra.Command) bool {
	return slices.ContainsFunc(mutatingFlags, func(name string) bool {
		flag := command.Flags().Lookup(name)
		return flag != nil && flag.Value.String() == "true"
	})
}

// CommandLineOnly marks flags that select what a command changes, so that a forgotten environment
// variable or profile cannot set them.
func CommandLineOnly(command *cobra.Command, flags ...string) {
	for _, name := range flags {
		_ = command.Flags().SetAnnotation(name, commandLineOnlyAnnotation, []string{"true"}) // the flag exists
	}
}

// IsCommandLineOnly reports whether a flag is mutating or was marked by [CommandLineOnly].
func IsCommandLineOnly(flag *pflag.Flag) bool {
	return slices.Contains(mutatingFlags, flag.Name) || flag.Annotations[commandLineOnlyAnnotation] != nil
}

// CompleteValues registers a fixed list of shell completions for a flag.
func CompleteValues(command *cobra.Command, flag string, values ...string) {
	_ = command.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
}
