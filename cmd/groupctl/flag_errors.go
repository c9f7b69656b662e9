package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagError says what is wrong with a flag, and what to give instead.
func flagError(command *cobra.Command, err error) *usageError {
	help := fmt.Sprintf("; see '%s --help'", command.CommandPath())
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		flag, large := invalid.GetFlag(), ""
		if errors.Is(err, strconv.ErrRange) {
			large = " (out of range)"
		}
		return &usageError{fmt.Sprintf("invalid --%s %q%s: use %s%s", flag.Name, invalid.GetValue(), large, valuesOf(flag), help)}
	}
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		flag := missing.GetFlag()
		if strings.HasPrefix(flag.Value.Type(), "string") {
			return &usageError{fmt.Sprintf("--%s needs a value: %s%s", flag.Name, flag.Usage, help)}
		}
		return &usageError{fmt.Sprintf("--%s needs a value; use %s%s", flag.Name, valuesOf(flag), help)}
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := "--" + unknown.GetSpecifiedName()
		if root := command.Root().Name(); name == "--version" {
			return &usageError{fmt.Sprintf("--version takes no command: '%s --version'; see '%s --help'", root, root)}
		}
		if letters := unknown.GetSpecifiedShortnames(); letters != "" {
			if name = "-" + unknown.GetSpecifiedName(); "-"+letters != name {
				name += " in -" + letters
			}
		}
		if near := flagsLike(command, unknown.GetSpecifiedName()); len(near) > 0 && unknown.GetSpecifiedShortnames() == "" {
			return &usageError{fmt.Sprintf("unknown flag %s; did you mean %s? See '%s --help'", name, strings.Join(near, " or "), command.CommandPath())}
		}
		return &usageError{fmt.Sprintf("unknown flag %s; put -- before a name that begins with a dash%s", name, help)}
	}
	return &usageError{fmt.Sprintf("%v%s", err, help)}
}

// flagsLike returns the command's flags whose names are like one that it does not have, as cobra
// finds commands. If there are none, it returns those that the name begins with: Kafka's own tools
// have --to-earliest and --to-offset where groupctl has --to.
func flagsLike(command *cobra.Command, name string) []string {
	names := &cobra.Command{SuggestionsMinimumDistance: 2}
	command.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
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

// valuesOf says what a flag takes.
func valuesOf(flag *pflag.Flag) string {
	switch flag.Value.Type() {
	case "int32Slice":
		return "integers, such as 2,3"
	case "int", "int32", "int64":
		return "an integer"
	case "float64":
		return "a number"
	case "duration":
		return "a duration with a unit, such as 500ms, 30s or 5m"
	case "bool":
		return "true or false, or no value for true"
	case "stringSlice":
		return "comma-separated values, such as a,b, with balanced quotes"
	}
	return "a valid value"
}
