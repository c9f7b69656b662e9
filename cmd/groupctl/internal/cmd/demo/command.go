package demo

import (
	"context"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// Runner executes a groupctl command line and returns its exit code.
type Runner func(ctx context.Context, args []string, env session.Environment) int

// NewCommand returns the demo command.
func NewCommand(s *session.Session, run Runner) *cobra.Command {
	var brokers []string
	var inBrowser bool
	command := &cobra.Command{
		Use:   "demo",
		Short: "Run a custom assignor and a leader hook, and inspect each election",
		Long: `Start three consumers with a custom assignor and a Lead function, and print the output of
'group coordinator', 'cluster controller', 'topic leaders' and 'group describe'. Then stop
the controller, a partition leader, the group coordinator and the group leader in turn, and
show the rows that change. The last steps show an idle member, a second group and an
unclean leader election.

By default the demo takes about 10 seconds on an embedded five-broker cluster, which is an
emulation. It ignores ` + connection.BootstrapVariable + `.

With -b or --brokers it uses a real cluster, in plaintext. It creates a topic and two groups
whose names start with groupctl-demo-, and deletes them at the end. It stops only its own
members, never a broker. If __consumer_offsets does not exist yet, the brokers create it,
and it is not deleted.

With --web it serves an interactive page on 127.0.0.1 until Ctrl-C, and opens it in your
browser. The page has the same steps, and buttons to stop any broker or member.

The exit code is 0 only if every step had its expected effect. Output to a terminal is
colored unless NO_COLOR is set.

On a real cluster it needs CREATE, DELETE, READ, WRITE and DESCRIBE on those topics, and
READ, DELETE and DESCRIBE on those groups. The demo prints a warning or an error for
anything else that you are not authorized to see.`,
		Example: `  groupctl demo
  groupctl demo --web
  groupctl demo --brokers localhost:9092`,
		Args: cmdline.NoArguments,
	}
	command.Flags().StringSliceVar(&brokers, "brokers", nil, "use a real cluster: host:port,host:port (same as -b)")
	command.Flags().BoolVar(&inBrowser, "web", false, "serve an interactive page and open it in the browser")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if s.Format() != output.FormatTable {
			return exit.Usagef("'groupctl demo' prints text only; remove --output")
		}
		if s.Timeout() <= 0 {
			return exit.Usagef("invalid --timeout %v: use a positive duration, such as 8s", s.Timeout())
		}
		if s.Connector().HasSecurityFlags() {
			return exit.Usagef("'groupctl demo' connects in plaintext only; remove --config and the TLS and SASL flags")
		}
		given := command.Flags().Changed("brokers")
		if command.Flags().Changed("bootstrap-server") {
			if given {
				return exit.Usagef("use --brokers or --bootstrap-server, not both")
			}
			brokers, given = strings.Split(s.Connector().Bootstrap(), ","), true
		}
		if inBrowser && given {
			return exit.Usagef("--web always uses the embedded cluster; remove --brokers")
		}
		if inBrowser {
			return runInBrowser(command.Context(), s)
		}
		seeds, err := connection.ParseAddresses(brokers)
		if err != nil {
			return err
		}
		if given && len(seeds) == 0 {
			return exit.Usagef("--brokers is empty; use --brokers host:port, or omit it for the embedded cluster")
		}
		return runInTerminal(command.Context(), s, run, seeds)
	}
	return command
}

func runInTerminal(ctx context.Context, s *session.Session, run Runner, brokers []string) error {
	dial, err := s.Connector().Dialer(3 * time.Second)
	if err != nil && len(brokers) > 0 { // the embedded cluster needs no dialer
		return err
	}
	// A closed pipe, as with head, must not prevent the cleanup on a real cluster.
	signal.Ignore(syscall.SIGPIPE)
	seen, err := runTour(ctx, tourOptions{
		Brokers:  brokers,
		Reach:    s.Timeout(),
		Dial:     dial,
		Groupctl: inProcess(run, s),
		Out:      s.Stdout,
		Colour:   output.IsTerminal(s.Stdout) && s.Getenv("NO_COLOR") == "" && s.Getenv("TERM") != "dumb",
	})
	if !seen {
		s.SetExitCode(exit.Failure)
	}
	return err
}

// inProcess returns a function that runs other commands in this process. It hides the environment, so
// that the user's profile and credentials do not apply.
func inProcess(run Runner, s *session.Session) groupctlFunc {
	flags := []string{"--timeout", s.Timeout().String()}
	if s.Connector().SkipsTopicConfigs() {
		flags = append(flags, "--skip-topic-configs")
	}
	return func(ctx context.Context, seeds []string, dial playground.Dialer, args ...string) (stdout, stderr string) {
		var out, errs strings.Builder
		args = slices.Concat([]string{"-b", strings.Join(seeds, ",")}, flags, args)
		run(ctx, args, session.Environment{Stdout: &out, Stderr: &errs, Getenv: func(string) string { return "" }, Dial: dial})
		return out.String(), errs.String()
	}
}
