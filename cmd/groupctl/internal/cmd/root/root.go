// Package root assembles the command tree and runs a command line. It maps errors to messages and
// exit codes, and provides help, shell completion, man pages and --version.
package root

import (
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/cluster"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/deadletters"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/demo"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/elect"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/exporter"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/group"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/impact"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/offsets"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/plan"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/topic"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/watch"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// NewCommand returns the root command with all subcommands. Use [Run] to execute it.
func NewCommand(s *session.Session) *cobra.Command {
	root := cmdline.NewParent("groupctl", "Inspect the leaders, elections and consumer groups of a Kafka cluster")
	root.Long = `groupctl inspects the leaders, elections and consumer groups of a Kafka cluster. Start with:

  groupctl -b HOST:PORT cluster brokers       are all brokers up?
  groupctl -b HOST:PORT group list --lag      which groups are behind, empty or rebalancing?
  groupctl -b HOST:PORT group explain GROUP   what is wrong with this group?

The commands, by purpose:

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
  4  a group exceeds --max-lag or --max-age, is still behind after group wait, or impact
     finds a change unsafe
  5  a result with errors: data is missing, or a check of the cluster failed, as when a
     broker does not respond. Listing a fenced broker or an offline partition is not an error.

Connections are plaintext unless you pass --tls. Use --sasl to authenticate, or --config to
reuse the properties file that Kafka's tools take as --command-config. Kafka's passwords come
from a file or the environment, never from a flag. To reach a private cluster, run
'ssh -D 1080 HOST' and pass --proxy socks5://localhost:1080.

Durations are written as 90s, 2d12h or PT2H. Times are written as 2026-01-31T12:00:00+05:30, as
a date, or as a duration ago, and are UTC unless they have a zone.

Flags can also be set in the environment (GROUPCTL_TIMEOUT for --timeout) or in a profile
(--profile). --brokers, --command-config and --format are accepted for -b, --config and -o.

'groupctl completion bash' (or zsh, fish, powershell) prints a shell completion script for
commands, flags, groups and topics.`
	root.Example = `  groupctl -b localhost:9092 group list --lag
  groupctl -b localhost:9092 group describe orders
  groupctl -b localhost:9092 -o json cluster controller
  groupctl -b broker:9093 --tls-ca ca.pem --tls --sasl scram-sha-512 --user ops --password-file secret topic leaders
  groupctl --config client.properties cluster brokers`
	root.Version = versionLine(debug.ReadBuildInfo())
	root.Flags().Bool("version", false, "print the version, commit and Go version")
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetErr(s.Stderr)
	s.AddFlags(root.PersistentFlags())
	cmdline.AddAlias(root.PersistentFlags(), "brokers", "bootstrap-server")
	cmdline.AddAlias(root.PersistentFlags(), "command-config", "config")
	cmdline.AddAlias(root.PersistentFlags(), "format", "output")
	root.PersistentPreRunE = func(command *cobra.Command, _ []string) error {
		if isHelpOrCompletion(command) {
			return nil // these must work even with invalid settings
		}
		if err := s.Settings().Fill(command); err != nil {
			return err
		}
		if cmdline.Mutates(command) {
			// A closed pipe must not end the process during a change, or before its audit line.
			signal.Ignore(syscall.SIGPIPE)
		}
		return s.Settings().CheckReadOnly(command)
	}

	root.AddCommand(
		demo.NewCommand(s, Run),
		group.NewCommand(s),
		deadletters.NewCommand(s),
		cluster.NewCommand(s),
		topic.NewCommand(s),
		offsets.NewCommand(s),
		impact.NewCommand(s),
		elect.NewCommand(s),
		watch.NewCommand(s),
		exporter.NewCommand(s),
		plan.NewCommand(s),
		newManCommand(),
	)
	cmdline.UseSharedParsers(root)
	addCompletions(s, root)
	return root
}

func isHelpOrCompletion(command *cobra.Command) bool {
	name := command.Name()
	if name == "help" || name == "man" || strings.HasPrefix(name, cobra.ShellCompRequestCmd) {
		return true
	}
	return command.HasParent() && command.Parent().Name() == "completion"
}
