package cmdline

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
)

// FlagError converts an error from pflag to a usage error that says what to pass instead. args
// is the whole command line.
func FlagError(command *cobra.Command, args []string, err error) error {
	if name := unknownCommand(command, args); name != "" {
		return NeedCommand(command, []string{name}) // the flag may be valid for the command that was meant
	}
	help := fmt.Sprintf("; see '%s --help'", command.CommandPath())
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return exit.Usagef("invalid --%s %q: %s%s", invalid.GetFlag().Name, invalid.GetValue(), Advice(invalid.GetFlag(), err), help)
	}
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		flag := missing.GetFlag()
		if strings.HasPrefix(flag.Value.Type(), "string") {
			return exit.Usagef("--%s needs a value: %s%s", flag.Name, flag.Usage, help)
		}
		return exit.Usagef("--%s needs a value; use %s%s", flag.Name, expectedValue(flag), help)
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := "--" + unknown.GetSpecifiedName()
		if root := command.Root().Name(); name == "--version" {
			return exit.Usagef("--version takes no command: '%s --version'; see '%s --help'", root, root)
		}
		if name == "--dry-run" && command.Flags().Lookup("execute") != nil {
			return exit.Usagef("unknown flag --dry-run; a dry run is the default, so remove it and --execute%s", help)
		}
		if name == "--group" {
			return exit.Usagef("unknown flag --group; pass the group as an argument: '%s GROUP'%s", commandForGroup(command), help)
		}
		if letters := unknown.GetSpecifiedShortnames(); letters != "" {
			letters, _, _ = strings.Cut(letters, "=") // the value of -proxy=… can have a password
			if name = "-" + unknown.GetSpecifiedName(); "-"+letters != name {
				name += " in -" + letters
			}
		}
		if near := similarFlags(command, unknown.GetSpecifiedName()); len(near) > 0 && unknown.GetSpecifiedShortnames() == "" {
			return exit.Usagef("unknown flag %s; did you mean %s? See '%s --help'", name, strings.Join(near, " or "), command.CommandPath())
		}
		return exit.Usagef("unknown flag %s; put -- before a name that begins with a dash%s", name, help)
	}
	return exit.Usagef("%v%s", err, help)
}

// unknownCommand returns the word that stands where parent expects a subcommand, or "" if that word is
// valid or missing. It skips the flags of all subcommands, so that a flag's value is not taken for the word.
func unknownCommand(parent *cobra.Command, args []string) string {
	if !parent.HasSubCommands() {
		return ""
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	addAllFlags(flags, parent)
	// Both errors are harmless: Find has already led to parent, and the words before a bad flag are kept.
	_, rest, _ := parent.Root().Find(args)
	_ = flags.ParseAll(rest, func(*pflag.Flag, string) error { return nil })

	name := flags.Arg(0)
	if found, _, _ := parent.Find([]string{name}); found != parent {
		return ""
	}
	return name
}

// addAllFlags adds the flags of command and its descendants. The first flag with a name or shorthand wins.
func addAllFlags(flags *pflag.FlagSet, command *cobra.Command) {
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		if flags.Lookup(flag.Name) == nil && flags.ShorthandLookup(flag.Shorthand) == nil {
			flags.AddFlag(flag)
		}
	})
	for _, child := range command.Commands() {
		addAllFlags(flags, child)
	}
}

// commandForGroup returns the words to type before a group id: those of command if it takes groups, and
// otherwise those of 'group describe'.
func commandForGroup(command *cobra.Command) string {
	switch {
	case strings.Contains(command.Use, "groups [GROUP"):
		return command.CommandPath() + " groups"
	case strings.Contains(command.Use, "GROUP"):
		return command.CommandPath()
	}
	return command.Root().Name() + " group describe"
}

// similarFlags suggests flags for an unknown name, using cobra's rules for commands. As a fallback it
// suggests flags that are a prefix of the name: Kafka's tools have --to-earliest and --to-offset
// where groupctl has --to.
func similarFlags(command *cobra.Command, name string) []string {
	names := &cobra.Command{SuggestionsMinimumDistance: 2}
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		isAlias := CanonicalName(flag) != flag.Name
		if !flag.Hidden || isAlias {
			names.AddCommand(&cobra.Command{Use: flag.Name, Run: func(*cobra.Command, []string) {}})
		}
	})
	near := names.SuggestionsFor(name)
	if len(near) == 0 {
		for _, flag := range names.Commands() {
			if strings.HasPrefix(name, flag.Name()+"-") {
				near = append(near, flag.Name())
			}
		}
	}
	for i := range near {
		near[i] = "--" + near[i]
	}
	return near
}

// Advice says why a flag rejected a value with err, and what to use instead. It does not include the
// value.
func Advice(flag *pflag.Flag, err error) string {
	if cause, ok := errors.AsType[parseError](err); ok {
		return cause.Error()
	}
	if errors.Is(err, strconv.ErrRange) {
		return "it is out of range; use " + expectedValue(flag)
	}
	return "use " + expectedValue(flag)
}

// expectedValue describes the values that a flag accepts, such as "an integer".
func expectedValue(flag *pflag.Flag) string {
	switch flag.Value.Type() {
	case "int32Slice":
		return "integers, such as 2,3"
	case "int", "int32", "int64":
		return "an integer"
	case "float64":
		return "a number"
	case "duration":
		return "a duration with a unit, such as 500ms, 30s, 5m or 2d"
	case "stringSlice":
		return "comma-separated values, such as a,b, with balanced quotes"
	}
	return "a valid value"
}
