// Package session is what a command gets from one invocation of groupctl: the environment, the global
// flags, connections, messages on stderr and the exit code.
//
// Most commands describe their request and table in a [Query] and call [Run], which handles the
// timeout, the output format, warnings and the exit code. A command that returns an error exits with
// [exit.Usage] for a usage error and [exit.Failure] otherwise.
package session

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/settings"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/shell"
)

// DefaultTimeout leaves enough time to print a result within ten seconds.
const DefaultTimeout = 8 * time.Second

// Environment is the outside world of an invocation. Tests replace it.
type Environment struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Getenv         func(string) string
	// Dial connects to brokers; nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Browse opens a URL in the user's browser; nil does nothing.
	Browse func(url string)
}

// Session is one invocation of groupctl. Flag values are valid only once a command runs. It is not
// safe for concurrent use.
type Session struct {
	Environment
	settings  *settings.Settings
	connector *connection.Connector
	format    string
	timeout   time.Duration
	exitCode  int
	warned    map[string]bool

	maxProblems int // see LimitProblems

	// seeds and clusterID identify the cluster in the audit line. clusterID is nil if it is unknown.
	seeds     []string
	clusterID *string
}

// New returns a session. Call [Session.AddFlags] before the command line is parsed.
func New(env Environment) *Session {
	s := &Session{Environment: env, settings: settings.New(env.Getenv), warned: map[string]bool{}, maxProblems: 20}
	s.connector = connection.New(connection.Config{Dial: env.Dial, Getenv: env.Getenv, Stderr: env.Stderr, Settings: s.settings, Warn: s.Warn})
	return s
}

// AddFlags adds the global flags.
func (s *Session) AddFlags(flags *pflag.FlagSet) {
	flags.StringVarP(&s.format, "output", "o", output.FormatTable, "output format: table, wide or json; for watch, table or jsonl")
	flags.DurationVar(&s.timeout, "timeout", DefaultTimeout, "how long to wait for the cluster, such as 8s")
	s.settings.AddFlags(flags)
	s.connector.AddFlags(flags)
}

// Settings returns the component that applies environment variables and profiles.
func (s *Session) Settings() *settings.Settings { return s.settings }

// Connector returns the component that holds the connection flags.
func (s *Session) Connector() *connection.Connector { return s.connector }

// Format returns the value of --output.
func (s *Session) Format() string { return s.format }

// Timeout returns the value of --timeout.
func (s *Session) Timeout() time.Duration { return s.timeout }

// SetTimeout overrides --timeout.
func (s *Session) SetTimeout(timeout time.Duration) { s.timeout = timeout }

// ExitCode returns the exit code that applies if the command returns no error.
func (s *Session) ExitCode() int { return s.exitCode }

// SetExitCode overrides the exit code.
func (s *Session) SetExitCode(code int) { s.exitCode = code }

// HasResult reports whether the exit code indicates a complete or partial result.
func (s *Session) HasResult() bool { return s.exitCode == exit.OK || s.exitCode == exit.Partial }

// CheckFlags returns a usage error if --output or --timeout is invalid.
func (s *Session) CheckFlags() error {
	switch s.format {
	case output.FormatTable, output.FormatWide, output.FormatJSON:
	default:
		return exit.Usagef("unknown output format %q; use -o table, -o wide or -o json", s.format)
	}
	if s.timeout <= 0 {
		return exit.Usagef("invalid --timeout %v: use a positive duration, such as 8s", s.timeout)
	}
	return nil
}

// Stream validates --output for a command that prints events until it is interrupted, and reports
// whether it selects JSON Lines. Call it before [Session.CheckFlags] or [Session.Connect].
func (s *Session) Stream() (asLines bool, err error) {
	switch s.format {
	case output.FormatTable:
		return false, nil
	case output.FormatJSON:
		return false, exit.Usagef("a watch is a stream, not one JSON object; use -o jsonl for one object per line")
	case output.FormatJSONLines:
		s.format = output.FormatTable // CheckFlags rejects jsonl
		return true, nil
	}
	return false, exit.Usagef("unknown output format %q; use -o table or -o jsonl", s.format)
}

// Connect checks the global flags and returns a client, which the caller must close.
func (s *Session) Connect(ctx context.Context) (*kgo.Client, error) {
	if err := s.CheckFlags(); err != nil {
		return nil, err
	}
	client, err := s.connector.Connect(ctx, s.timeout)
	if err != nil {
		return nil, err
	}
	s.seeds = kgox.Value[[]string](client, kgo.SeedBrokers)
	return client, nil
}

// Actor returns an actor whose suggested commands connect to the same cluster.
func (s *Session) Actor(client *kgo.Client) *act.Actor {
	return act.New(client).WithCommands(s.commandPrefix()...)
}

// GroupCommand returns a shell-quoted 'groupctl group' command that connects to the same cluster.
func (s *Session) GroupCommand(name, group string, flags ...string) string {
	return shell.Join(s.commandPrefix()...) + " " + shell.OfGroup(name, group, flags...)
}

func (s *Session) commandPrefix() []string {
	return append([]string{"groupctl"}, s.connector.Args()...)
}
