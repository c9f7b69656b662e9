package group

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

// defaultWait replaces the default of --timeout, which is meant for single requests.
const defaultWait = 10 * time.Minute

func newWaitCommand(s *session.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "wait GROUP",
		Short: "Wait until a group has committed the records that its topics hold now",
		Long: `Note the high watermarks of the group's topics once, and wait until the group has committed all
records before them. Later records do not prolong the wait, so it also ends under traffic.

--timeout limits the wait, and is 10m for this command unless you set it. The exit code is 0 once
the group has caught up. After the timeout, the table lists the other partitions, and the code is
4 if one of them is behind, 3 if the group does not exist, and 5 if the command could not tell.

The topics are those that the members consume, or in which an empty group has committed. To know
them, the command first waits until the group exists and has finished its rebalance. It ignores
retry and replay topics that have the default names of groupkit or Spring Kafka. The group need
not commit past transaction markers or aborted records, but open transactions must end.

For Kafka Streams, it also waits until those records have passed the repartition topics. Under
traffic, each of these topics can add one commit.interval.ms.

Needs DESCRIBE on the group and its topics. To recognize transaction markers and aborted records,
which many clients do not commit, it also needs READ on the topics.`,
		Example: `  groupctl -b localhost:9092 group wait orders
  groupctl -b localhost:9092 group wait orders --timeout 30m`,
		Annotations: map[string]string{output.SchemaAnnotation: "group-wait"},
		Args:        cmdline.OneGroup,
	}
	command.RunE = func(command *cobra.Command, args []string) error {
		if !command.Flags().Changed("timeout") {
			s.SetTimeout(defaultWait)
		}
		var last inspect.CatchUp
		var timedOut, isMissing bool
		err := session.Run(command, s, session.Query[inspect.CatchUp]{
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[inspect.CatchUp], error) {
				status := output.NewStatus(s.Stderr)
				defer status.Clear()
				answer, err := in.WaitCaughtUp(ctx, args[0], func(c inspect.CatchUp) { status.Show(waitStatus(c)) })
				last = answer.Data
				isMissing = slices.ContainsFunc(answer.Errors, func(p inspect.Problem) bool { return p.Code == inspect.CodeGroupNotFound })
				timedOut = err != nil && ctx.Err() != nil
				if timedOut { // the answer has the verdict
					err = nil
				}
				return answer, err
			},
			HasData: func(c inspect.CatchUp) bool { return len(c.Partitions) > 0 },
			Table:   waitTable,
		})
		switch {
		case !timedOut:
		case slices.ContainsFunc(last.Partitions, isBehind):
			s.SetExitCode(exit.LimitExceeded)
		case !isMissing:
			s.SetExitCode(exit.Partial)
		}
		return err
	}
	return command
}

func isBehind(p inspect.PartitionCatchUp) bool { return p.CaughtUp != nil && !*p.CaughtUp }

func pendingIn(c inspect.CatchUp) []inspect.PartitionCatchUp {
	return slices.DeleteFunc(slices.Clone(c.Partitions), func(p inspect.PartitionCatchUp) bool { return p.CaughtUp != nil && *p.CaughtUp })
}

func waitStatus(c inspect.CatchUp) string {
	if len(c.Partitions) == 0 {
		return "groupctl: waiting until the group's topics are known"
	}
	pending := pendingIn(c)
	var offsets int64
	for _, p := range pending {
		if p.End != nil && p.Committed != nil {
			offsets += max(*p.End-*p.Committed, 0)
		}
	}
	text := fmt.Sprintf("groupctl: waiting for %d of %s", len(pending), output.Count(len(c.Partitions), "partition"))
	if offsets > 0 {
		text += fmt.Sprintf(", %d offsets to go", offsets)
	}
	return text
}

func waitTable(t *output.Table, c inspect.CatchUp) {
	pending := pendingIn(c)
	caughtUp := "no"
	if c.CaughtUp {
		caughtUp = "yes"
	} else if !slices.ContainsFunc(pending, isBehind) {
		caughtUp = "unknown"
	}
	t.OmitIfAll("", "IGNORED-TOPICS")
	t.Row("GROUP", "CAUGHT-UP", "PARTITIONS", "PENDING", "IGNORED-TOPICS")
	t.Row(output.Name(c.Group), caughtUp, strconv.Itoa(len(c.Partitions)), strconv.Itoa(len(pending)), output.Names(c.IgnoredTopics))
	if len(pending) == 0 {
		return
	}
	t.Gap()
	t.Row("TOPIC", "PARTITION", "COMMITTED", "END", "REASON")
	for _, p := range pending {
		t.Row(output.Name(p.Topic), strconv.Itoa(int(p.Partition)), output.Number(p.Committed), output.Number(p.End), output.Printable(p.Reason))
	}
}
