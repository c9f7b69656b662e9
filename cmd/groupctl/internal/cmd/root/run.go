package root

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

// Run executes a command line and returns the exit code.
func Run(ctx context.Context, args []string, env session.Environment) int {
	s := session.New(env)
	help := &errorWriter{out: env.Stdout}
	root := NewCommand(s)
	root.SetOut(help)
	state := checkUsage(root, args)
	root.SetArgs(args)
	command, err := root.ExecuteContextC(ctx)
	if err == nil && help.err != nil {
		err = fmt.Errorf("cannot write the output: %w", help.err)
	}
	if err == nil {
		return s.ExitCode()
	}

	asJSON := s.Format() == output.FormatJSON
	if state.flagError {
		asJSON = wantsJSON(command, args)
	}
	_, isUsage := errors.AsType[*exit.UsageError](err)
	if !isUsage && !state.started && help.err == nil {
		err, isUsage = exit.Usagef("%v; see '%s --help'", err, command.CommandPath()), true
	}
	code := exit.Failure
	if isUsage {
		code = exit.Usage
	}
	switch login, isLogin := errors.AsType[*connection.LoginError](err); {
	case asJSON && isUsage:
		writeError(s, command, inspect.Problem{Code: "USAGE", Target: "command line", Message: err.Error()})
	case asJSON && isLogin:
		writeError(s, command, inspect.Problem{Code: "LOGIN_FAILED", Target: "cluster", Message: login.Error()})
	}
	s.Say(output.Printable(err.Error()))
	return code
}

// writeError prints the JSON envelope of a command that failed before it contacted a broker.
func writeError(s *session.Session, command *cobra.Command, problem inspect.Problem) {
	reply := inspect.Answer[struct{}]{ObservedAt: time.Now().UTC(), Warnings: []inspect.Problem{}, Errors: []inspect.Problem{problem}}
	if err := output.WriteJSON(s.Stdout, output.Schema(command), reply, true); err != nil {
		s.Say(fmt.Sprintf("cannot write the output: %v", err))
	}
}

// errorWriter records the first write error, because cobra discards it.
type errorWriter struct {
	out io.Writer
	err error
}

func (w *errorWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	w.err = cmp.Or(w.err, err)
	return n, err
}

// parseState records how far cobra got with a command line.
type parseState struct {
	flagError bool // the flags were not parsed completely
	started   bool // the flags and arguments were accepted
}

// checkUsage adds argument validation to cobra's built-in commands. It also records when a command
// starts, because any error before that is a usage error.
func checkUsage(root *cobra.Command, args []string) *parseState {
	state := &parseState{}
	root.SetFlagErrorFunc(func(command *cobra.Command, err error) error {
		state.flagError = true
		return cmdline.FlagError(command, args, err)
	})
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, command := range root.Commands() {
		switch command.Name() {
		case "help":
			command.Run, command.RunE = nil, runHelp
		case "completion":
			command.Args, command.RunE = cobra.ArbitraryArgs, cmdline.NeedCommand
			for _, shell := range command.Commands() {
				shell.Args = cmdline.NoArguments
			}
		}
	}
	var note func(*cobra.Command)
	note = func(command *cobra.Command) {
		if begin := command.RunE; begin != nil {
			command.RunE = func(command *cobra.Command, args []string) error {
				state.started = true
				return begin(command, args)
			}
		}
		for _, child := range command.Commands() {
			note(child)
		}
	}
	note(root)
	// wrapHelp recognizes a list by a gap of two spaces.
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), " {{.Short}}", "  {{.Short}}"))
	out, show := root.OutOrStdout(), root.HelpFunc()
	root.SetHelpFunc(func(command *cobra.Command, args []string) {
		var text bytes.Buffer
		command.SetOut(&text)
		show(command, args)
		command.SetOut(out)
		_, _ = io.WriteString(out, wrapHelp(flagNoise.Replace(text.String()))) // Run checks errorWriter
	})
	return state
}

// runHelp replaces cobra's help command, which succeeds for unknown commands.
func runHelp(command *cobra.Command, args []string) error {
	about, rest, err := command.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return exit.Usagef("unknown command %q; see '%s --help'", strings.Join(args, " "), command.Root().Name())
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}

// wantsJSON looks for -o json in a command line that pflag did not parse completely.
func wantsJSON(command *cobra.Command, args []string) bool {
	wants := false
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		long, isLong := strings.CutPrefix(args[i], "--")
		name, value, hasValue := strings.Cut(long, "=")
		known := command.Flag(name)
		if !isLong {
			known = nil
			if short, isShort := strings.CutPrefix(args[i], "-"); isShort && short != "" {
				known = command.Flags().ShorthandLookup(short[:1])
				value, hasValue = strings.TrimPrefix(short[1:], "="), len(short) > 1
			}
		}
		if known == nil {
			continue
		}
		if !hasValue && known.NoOptDefVal == "" && i+1 < len(args) {
			i++
			value = args[i]
		}
		if cmdline.CanonicalName(known) == "output" {
			wants = value == output.FormatJSON
		}
	}
	return wants
}
