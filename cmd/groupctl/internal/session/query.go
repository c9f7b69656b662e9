package session

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
)

// Query describes a command's request and how to print its data, which has type T.
type Query[T any] struct {
	// Inspect sends the request through an Inspector that is created with Options.
	Inspect func(context.Context, *inspect.Inspector) (inspect.Answer[T], error)
	Options []inspect.Option
	// Request replaces Inspect for commands that need the client itself.
	Request func(context.Context, *kgo.Client) (inspect.Answer[T], error)
	// HasData reports whether anything that was requested was found.
	HasData func(T) bool
	// ExplainsFailure reports whether data without a result says why there is none. It may be nil.
	ExplainsFailure func(T) bool
	// Table prints the data for -o table and -o wide. It is called only for a result or such an explanation.
	Table func(*output.Table, T)
}

// Run connects, sends the query's request within the timeout, and calls [Report].
func Run[T any](command *cobra.Command, s *Session, q Query[T]) error {
	client, err := s.Connect(command.Context())
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(command.Context(), s.timeout)
	defer cancel()

	var reply inspect.Answer[T]
	if q.Request != nil {
		reply, err = q.Request(ctx, client)
	} else {
		reply, err = q.Inspect(ctx, inspect.New(client, q.Options...))
	}
	return Report(command, s, q, reply, err)
}

// Report prints a reply with its warnings and errors, and sets the exit code. err is the error of the
// request. Report itself returns an error only for an invalid name or a failed write.
func Report[T any](command *cobra.Command, s *Session, q Query[T], reply inspect.Answer[T], err error) error {
	if problem, ok := errors.AsType[inspect.Problem](err); ok && problem.Code == inspect.CodeInvalidName {
		return exit.Usagef("%s", problem.Message)
	}
	s.clusterID = reply.ClusterID
	failed := err != nil
	s.exitCode = exit.Failure
	if !failed {
		s.exitCode = exitCode(q.HasData(reply.Data), reply.Errors)
	}

	isExplained := !failed && q.ExplainsFailure != nil && q.ExplainsFailure(reply.Data)
	err = nil
	switch {
	case s.format == output.FormatJSON:
		err = output.WriteJSON(s.Stdout, output.Schema(command), reply, failed)
	case s.HasResult(), isExplained:
		err = output.WriteTable(s.Stdout, s.format == output.FormatWide, func(t *output.Table) { q.Table(t, reply.Data) })
	}
	s.printProblems("warning", reply.Warnings)
	s.printProblems("error", reply.Errors)
	if err != nil {
		return fmt.Errorf("cannot write the output: %w", err)
	}
	return nil
}

// exitCode derives the exit code from whether a result has any data, and from its errors.
func exitCode(hasData bool, missing []inspect.Problem) int {
	switch {
	case len(missing) == 0:
		return exit.OK
	case hasData:
		return exit.Partial
	case slices.ContainsFunc(missing, func(p inspect.Problem) bool { return !isNotFound(p) }):
		return exit.Failure
	}
	return exit.NotFound
}

func isNotFound(p inspect.Problem) bool {
	return p.Code == inspect.CodeGroupNotFound || p.Code == inspect.CodeTopicNotFound || p.Code == inspect.CodeNodeNotFound ||
		p.Code == act.CodeMemberNotFound || p.Code == act.CodeNotCommitted ||
		p.Code == inspect.CodeOffsetsTopicAbsent || p.Code == inspect.CodeStateTopicAbsent
}
