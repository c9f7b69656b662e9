package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/inspect"
)

// environment is what a run sees of the world, and all that tests replace.
type environment struct {
	stdout, stderr io.Writer
	getenv         func(string) string
	// dial connects to brokers; nil means over the network of this machine.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
	// browse opens a page in the user's browser; nil does nothing.
	browse func(url string)
}

// session is one run: the environment and the flags that every command has.
type session struct {
	environment
	bootstrap string
	output    string
	timeout   time.Duration
	security  securityFlags
	exit      int

	running   bool // a command has begun: its flags and arguments make sense
	flagError bool // the flags were not parsed to the end
	warned    []string
	hint      string // what to say if the brokers refuse the login

	profile  string
	readOnly bool
	sources  map[string]source // of the flags that have a value
}

const (
	outputTable = "table"
	outputWide  = "wide" // a table with all columns, and nothing shortened
	outputJSON  = "json"

	// defaultTimeout leaves time to print within ten seconds.
	defaultTimeout = 8 * time.Second

	bootstrapVariable = "GROUPCTL_BOOTSTRAP_SERVER"
)

// run is the whole program: it returns the exit code.
func run(ctx context.Context, args []string, env environment) int {
	s := &session{environment: env}
	help := &watchedWriter{out: s.stdout}
	root := newRootCommand(s)
	root.SetOut(help)
	strict(s, root)
	root.SetArgs(args)
	command, err := root.ExecuteContextC(ctx)
	if err == nil && help.err != nil {
		err = fmt.Errorf("cannot write the output: %w", help.err)
	}
	if err == nil {
		return s.exit
	}
	usage, ok := errors.AsType[*usageError](err)
	if !ok && !s.running && help.err == nil {
		usage, ok = &usageError{fmt.Sprintf("%v; see '%s --help'", err, command.CommandPath())}, true
	}
	if ok {
		asJSON := s.output == outputJSON
		if s.flagError {
			asJSON = wantsJSON(command, args)
		}
		return s.reportUsage(command, usage, asJSON)
	}
	if login, ok := errors.AsType[*loginError](err); ok && s.output == outputJSON {
		s.writeError(command, inspect.Problem{Code: "LOGIN_FAILED", Target: "cluster", Message: login.Error()})
	}
	fmt.Fprintf(s.stderr, "groupctl: %s\n", printable(err.Error()))
	return exitFailed
}

// watchedWriter remembers that it could not write, for those who write through
// cobra, which forgets it.
type watchedWriter struct {
	out io.Writer
	err error
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	w.err = cmp.Or(w.err, err)
	return n, err
}

// strict holds the commands that cobra adds to the rules of the others, and notes
// when a command begins: errors before that are about the command line.
func strict(s *session, root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, command := range root.Commands() {
		switch command.Name() {
		case "help":
			command.Run, command.RunE = nil, helpOn
		case "completion":
			command.Args, command.RunE = cobra.ArbitraryArgs, needCommand
			for _, shell := range command.Commands() {
				shell.Args = noArguments
			}
		}
	}
	var note func(*cobra.Command)
	note = func(command *cobra.Command) {
		if begin := command.RunE; begin != nil {
			command.RunE = func(command *cobra.Command, args []string) error {
				s.running = true
				return begin(command, args)
			}
		}
		for _, child := range command.Commands() {
			note(child)
		}
	}
	note(root)
	out, show := root.OutOrStdout(), root.HelpFunc()
	root.SetHelpFunc(func(command *cobra.Command, args []string) {
		var text bytes.Buffer
		command.SetOut(&text)
		show(command, args)
		command.SetOut(out)
		_, _ = text.WriteTo(out) // run looks at the error
	})
}

// helpOn shows the help of the command named.
func helpOn(command *cobra.Command, args []string) error {
	about, rest, err := command.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return &usageError{fmt.Sprintf("unknown command %q; see '%s --help'", strings.Join(args, " "), command.Root().Name())}
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}

func newRootCommand(s *session) *cobra.Command {
	root := newParentCommand("groupctl", "Inspect the leaders, elections and consumer groups of a Kafka cluster")
	root.Long = `groupctl inspects the leaders, elections and consumer groups of a Kafka cluster:

  cluster, topic  show the controller quorum, the brokers and the partition leaders
  group, offsets  show a group's coordinator, leader, members, lag and history; reset its
                  offsets; diagnose its rebalances with 'group explain'
  dead-letters    inspect and replay dead-letter topics
  watch           stream elections and rebalances, with their causes
  exporter        serve consumer group metrics for Prometheus
  impact, elect   predict the effect of broker failures, and run leader elections
  plan            preview a partition assignment, for a live group or from a file
  demo            run a custom assignor and a leader hook, and trigger each kind of election

groupctl is read-only, except for commands run with --execute, 'group coordinator' with
--create-internal-topic, and 'demo' on a real cluster, which cleans up after itself.

Data goes to stdout and everything else to stderr. Times are UTC. Tables show - for unknown
or inapplicable values, omit empty columns, and shorten member ids and partition lists.
Use -o wide to see everything, and -o json in scripts.

Exit codes:
  0  success
  1  Kafka or local failure
  2  invalid usage
  3  nothing that was requested exists
  4  a group exceeds --max-lag or --max-age
  5  partial result, or an unhealthy cluster

Connections are plaintext unless you pass --tls. Use --sasl to authenticate, or --config to
reuse the properties file that Kafka's tools take as --command-config. Passwords come from
a file or the environment, never from a flag.

Flags can also be set in the environment (GROUPCTL_TIMEOUT for --timeout) or in a profile
(--profile).

'groupctl completion bash' (or zsh, fish, powershell) prints a shell completion script for
commands, flags, groups and topics.`
	root.Example = `  groupctl -b localhost:9092 group describe orders
  groupctl -b localhost:9092 -o json cluster controller
  groupctl -b broker:9093 --tls-ca ca.pem --tls --sasl scram-sha-512 --user ops --password-file secret topic leaders
  groupctl --config client.properties cluster brokers`
	root.Version = versionLine(debug.ReadBuildInfo())
	root.Flags().Bool("version", false, "print the version, commit and Go version")
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetErr(s.stderr)
	root.SetFlagErrorFunc(func(command *cobra.Command, err error) error {
		s.flagError = true
		return flagError(command, err)
	})
	flags := root.PersistentFlags()
	flags.StringVarP(&s.bootstrap, "bootstrap-server", "b", "", "bootstrap brokers: host:port,host:port (default: the environment variable "+bootstrapVariable+")")
	flags.StringVarP(&s.output, "output", "o", outputTable, "output format: table, wide or json; for watch, table or jsonl")
	flags.DurationVar(&s.timeout, "timeout", defaultTimeout, "how long to wait for the cluster, such as 8s")
	flags.StringVar(&s.profile, "profile", "", "read default flag values from this profile, such as prod")
	flags.BoolVar(&s.readOnly, "read-only", false, "reject commands that would change the cluster")
	s.security.addTo(root)
	root.PersistentPreRunE = func(command *cobra.Command, _ []string) error {
		if name := command.Name(); name == "help" || name == "man" || strings.HasPrefix(name, cobra.ShellCompRequestCmd) || command.Parent() != nil && command.Parent().Name() == "completion" {
			return nil // they work whatever is set
		}
		if err := s.fill(command); err != nil {
			return err
		}
		return s.forbid(command)
	}

	root.AddCommand(
		newDemoCommand(s),
		newParentCommand("group", "Inspect consumer groups, and change their offsets and members",
			newGroupCoordinatorCommand(s),
			newGroupDescribeCommand(s),
			newGroupListCommand(s),
			newGroupExplainCommand(s),
			newGroupResetCommand(s),
			newGroupDeleteCommand(s),
			newGroupDeleteOffsetsCommand(s),
			newGroupRemoveMemberCommand(s),
		),
		newParentCommand("dead-letters", "Inspect and replay dead-letter topics",
			newDeadLettersListCommand(s),
			newDeadLettersShowCommand(s),
			newDeadLettersReplayCommand(s),
		),
		newParentCommand("cluster", "Show brokers and the controller",
			newClusterBrokersCommand(s),
			newClusterControllerCommand(s),
		),
		newParentCommand("topic", "Show partition leaders and replicas",
			newTopicLeadersCommand(s),
		),
		newParentCommand("offsets", "Read the __consumer_offsets log",
			newOffsetsDumpCommand(s),
		),
		newImpactCommand(s),
		newElectCommand(s),
		newWatchCommand(s),
		newExporterCommand(s),
		newPlanCommand(s),
		newManCommand(),
	)
	addCompletions(s, root)
	return root
}

// newParentCommand makes a command that only holds others. Cobra would print
// help and succeed when such a command is called alone or with a name that it
// does not know.
func newParentCommand(use, short string, children ...*cobra.Command) *cobra.Command {
	parent := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.ArbitraryArgs,
		RunE:  needCommand,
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

// needCommand refuses a command line that ends at a command that only holds others.
func needCommand(command *cobra.Command, args []string) error {
	help := fmt.Sprintf("see '%s --help'", command.CommandPath())
	if len(args) == 0 {
		return &usageError{fmt.Sprintf("'%s' needs a command; %s", command.CommandPath(), help)}
	}
	message := fmt.Sprintf("'%s' has no command %q; %s", command.CommandPath(), args[0], help)
	if near := command.SuggestionsFor(args[0]); len(near) > 0 {
		message = fmt.Sprintf("'%s' has no command %q; did you mean %s?", command.CommandPath(), args[0], strings.Join(near, " or "))
	}
	return &usageError{message}
}

// needArguments refuses a command line that names nothing.
func needArguments(what string) cobra.PositionalArgs {
	return func(command *cobra.Command, args []string) error {
		if len(args) == 0 {
			return &usageError{fmt.Sprintf("'%s' needs at least one %s; see '%s --help'", command.CommandPath(), what, command.CommandPath())}
		}
		return nil
	}
}

// oneGroup refuses a command line that does not name exactly one group.
func oneGroup(command *cobra.Command, args []string) error {
	return needOne("group", command, args)
}

// needOne refuses a command line that names nothing, or more than one of what it needs.
func needOne(what string, command *cobra.Command, args []string) error {
	if len(args) == 1 {
		return nil
	}
	more := ""
	if len(args) > 1 {
		more = fmt.Sprintf("; remove %q", strings.Join(args[1:], " "))
	}
	return &usageError{fmt.Sprintf("'%s' needs one %s%s; see '%s --help'", command.CommandPath(), what, more, command.CommandPath())}
}

// noArguments refuses a command line that names anything.
func noArguments(command *cobra.Command, args []string) error {
	if len(args) > 0 {
		return &usageError{fmt.Sprintf("'%s' takes no arguments; remove %q; see '%s --help'", command.CommandPath(), args[0], command.CommandPath())}
	}
	return nil
}
