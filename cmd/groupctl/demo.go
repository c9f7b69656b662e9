package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/demo"
	"github.com/groupkit/groupkit/internal/playground"
)

func newDemoCommand(s *session) *cobra.Command {
	var brokers []string
	var onPage bool
	command := &cobra.Command{
		Use:   "demo",
		Short: "Run a custom assignor and a leader hook, and inspect each election",
		Long: `Start three consumers with a custom assignor and a Lead function, and print the output of
'group coordinator', 'cluster controller', 'topic leaders' and 'group describe'. Then stop
the controller, a partition leader, the group coordinator and the group leader in turn, and
show the rows that change. The last steps show an idle member, a second group and an
unclean leader election.

By default the demo takes about 10 seconds on an embedded five-broker cluster, which is an
emulation. It ignores ` + bootstrapVariable + `.

With -b or --brokers it uses a real cluster, in plaintext. It creates a topic and two groups
whose names start with groupctl-demo-, and deletes them at the end. It stops only its own
members, never a broker. If __consumer_offsets does not exist yet, the brokers create it,
and it is not deleted.

With --web it serves an interactive page on 127.0.0.1 until Ctrl-C, and opens it in your
browser. The page has the same steps, and buttons to stop any broker or member.

The exit code is 0 only if every step had its expected effect. Output to a terminal is
colored unless NO_COLOR is set.

On a real cluster it needs CREATE, DELETE, READ, WRITE and DESCRIBE on those topics, and
READ, DELETE and DESCRIBE on those groups. The four commands print a warning or an error
for anything that you are not authorized to see.`,
		Example: `  groupctl demo
  groupctl demo --web
  groupctl demo --brokers localhost:9092`,
		Args: noArguments,
	}
	command.Flags().StringSliceVar(&brokers, "brokers", nil, "use a real cluster: host:port,host:port (same as -b)")
	command.Flags().BoolVar(&onPage, "web", false, "serve an interactive page and open it in the browser")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if s.output != outputTable {
			return &usageError{"'groupctl demo' prints text only; remove --output"}
		}
		if s.timeout <= 0 {
			return &usageError{fmt.Sprintf("invalid --timeout %v: use a positive duration, such as 8s", s.timeout)}
		}
		if s.security != (securityFlags{}) {
			return &usageError{"'groupctl demo' connects in plaintext only; remove --config and the TLS and SASL flags"}
		}
		given := command.Flags().Changed("brokers")
		if command.Flags().Changed("bootstrap-server") {
			if given {
				return &usageError{"use --brokers or --bootstrap-server, not both"}
			}
			brokers, given = strings.Split(s.bootstrap, ","), true
		}
		if onPage && given {
			return &usageError{"--web always uses the embedded cluster; remove --brokers"}
		}
		if onPage {
			return s.demoOnPage(command.Context())
		}
		seeds, err := addresses(brokers)
		if err != nil {
			return err
		}
		if given && len(seeds) == 0 {
			return &usageError{"--brokers is empty; use --brokers host:port, or omit it for the embedded cluster"}
		}
		return s.demo(command.Context(), seeds)
	}
	return command
}

func (s *session) demo(ctx context.Context, brokers []string) error {
	// A reader that goes away, such as head, must not keep the demo from
	// removing what it made on a real cluster.
	signal.Ignore(syscall.SIGPIPE)
	seen, err := demo.Run(ctx, demo.Options{
		Brokers:  brokers,
		Reach:    s.timeout,
		Dial:     s.dial,
		Groupctl: s.runForDemo,
		Out:      s.stdout,
		Colour:   isTerminal(s.stdout) && s.getenv("NO_COLOR") == "" && s.getenv("TERM") != "dumb",
	})
	if !seen {
		s.exit = exitFailed
	}
	return err
}

// runForDemo runs another command in this process. It hides the environment, so that the user's
// profile and credentials do not apply.
func (s *session) runForDemo(ctx context.Context, seeds []string, dial playground.Dialer, args ...string) (stdout, stderr string) {
	var out, errs strings.Builder
	args = append([]string{"-b", strings.Join(seeds, ","), "--timeout", s.timeout.String()}, args...)
	run(ctx, args, environment{stdout: &out, stderr: &errs, getenv: func(string) string { return "" }, dial: dial})
	return out.String(), errs.String()
}

func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
