package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
)

// question is what a command asks, and how its answer is shown. T is the type
// of the data.
type question[T any] struct {
	options []inspect.Option
	ask     func(context.Context, *inspect.Inspector) (inspect.Answer[T], error)
	// askClient is for what an Inspector cannot do, in place of ask.
	askClient func(context.Context, *kgo.Client) (inspect.Answer[T], error)
	// hasData is whether anything of what was asked for was found.
	hasData func(T) bool
	table   func(*table, T)
}

// answer runs a question: it connects, asks, prints and sets the exit code.
func answer[T any](command *cobra.Command, s *session, q question[T]) error {
	client, err := s.connect(command.Context())
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(command.Context(), s.timeout)
	defer cancel()

	var reply inspect.Answer[T]
	if q.askClient != nil {
		reply, err = q.askClient(ctx, client)
	} else {
		reply, err = q.ask(ctx, inspect.New(client, q.options...))
	}
	return conclude(command, s, q, reply, err)
}

// conclude prints what was answered and sets the exit code.
func conclude[T any](command *cobra.Command, s *session, q question[T], reply inspect.Answer[T], err error) error {
	if problem, ok := errors.AsType[inspect.Problem](err); ok && problem.Code == inspect.CodeInvalidName {
		return &usageError{problem.Message}
	}
	failed := err != nil
	s.exit = exitFailed
	if !failed {
		s.exit = exitCode(q.hasData(reply.Data), reply.Errors)
	}
	err = nil
	switch {
	case s.output == outputJSON:
		err = writeEnvelope(s.stdout, envelopeOf(schemaOf(command), reply, failed))
	case s.exit == exitFound, s.exit == exitPartial:
		err = writeTable(s.stdout, s.output == outputWide, func(t *table) { q.table(t, reply.Data) })
	}
	s.note("warning", reply.Warnings)
	s.note("error", reply.Errors)
	if err != nil {
		return fmt.Errorf("cannot write the output: %w", err)
	}
	return nil
}

// note prints problems for people, also if the JSON has them for programs.
func (s *session) note(kind string, problems []inspect.Problem) {
	const most = 20
	problems = slices.DeleteFunc(slices.Clone(problems), func(p inspect.Problem) bool { return kind == "warning" && slices.Contains(s.warned, p.Message) })
	for i, p := range problems {
		if i == most {
			all := "; -o json shows all"
			if s.output == outputJSON {
				all = " in the JSON output"
			}
			fmt.Fprintf(s.stderr, "groupctl: and %d more%s\n", len(problems)-most, all)
			return
		}
		fmt.Fprintf(s.stderr, "groupctl: %s: %s\n", kind, printable(p.Message))
		if errors.Is(p.Cause, kerr.SaslAuthenticationFailed) && s.hint != "" {
			s.say(s.hint)
			s.hint = ""
		}
	}
}

// say prints what is not in the data.
func (s *session) say(text string) { fmt.Fprintln(s.stderr, "groupctl: "+text) }

// warn says something once in a run.
func (s *session) warn(text string) {
	if !slices.Contains(s.warned, text) {
		s.warned = append(s.warned, text)
		s.say("warning: " + printable(text))
	}
}

// check checks the flags that every command has.
func (s *session) check() error {
	switch s.output {
	case outputTable, outputWide, outputJSON:
	default:
		return &usageError{fmt.Sprintf("unknown output format %q; use -o table, -o wide or -o json", s.output)}
	}
	if s.timeout <= 0 {
		return &usageError{fmt.Sprintf("invalid --timeout %v: use a positive duration, such as 8s", s.timeout)}
	}
	return nil
}

// wantsJSON finds -o json where the flags were not parsed to the end.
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
		if known.Name == "output" {
			wants = value == outputJSON
		}
	}
	return wants
}
