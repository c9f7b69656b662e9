// Package elect implements 'groupctl elect', which previews and runs partition leader elections.
package elect

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
)

// NewCommand returns the elect command.
func NewCommand(s *session.Session) *cobra.Command {
	return cmdline.NewParent("elect", "Run a partition leader election (dry run without --execute)",
		newPreferredCommand(s),
		newUncleanCommand(s),
	)
}

func newPreferredCommand(s *session.Session) *cobra.Command {
	var execute bool
	command := &cobra.Command{
		Use:   "preferred [TOPIC[:PARTITION,...]...]",
		Short: "Move partition leadership back to the preferred replicas",
		Long: `Preview a preferred leader election, which moves leadership to a partition's first replica if
that replica is live and in sync. Add --execute to run it. No records are lost.

Without a topic, it covers all partitions that need an election, including internal topics.

  OUTCOME                         MEANING
  ELECTED                         the broker shown becomes the leader
  ELECTION_NOT_NEEDED             the preferred replica is already the leader
  PREFERRED_LEADER_NOT_AVAILABLE  the preferred replica is down or out of sync
  UNKNOWN                         the controller did not respond

A preview shows the outcome in the EXPECTED column, and --execute in the RESULT column;
partitions that need no election are left out of the request. -o json uses the same values.

The exit code is 5 if the election is rejected for some partitions, for example because
their preferred replica is down.

Needs DESCRIBE on the cluster and the topics, and DESCRIBE_CONFIGS on the topics. --execute
also needs ALTER on the cluster.`,
		Example: `  groupctl -b localhost:9092 elect preferred
  groupctl -b localhost:9092 elect preferred orders:0,3 payments --execute`,
		Annotations: map[string]string{output.SchemaAnnotation: "elect-preferred"},
		Args:        cobra.ArbitraryArgs,
	}
	command.Flags().BoolVar(&execute, "execute", false, "run the election (default: dry run)")
	command.RunE = func(command *cobra.Command, args []string) error {
		return elect(command, s, act.Preferred(), execute, args)
	}
	return command
}

func newUncleanCommand(s *session.Session) *cobra.Command {
	var execute, loss bool
	command := &cobra.Command{
		Use:   "unclean [TOPIC[:PARTITION,...]...]",
		Short: "Elect leaders for offline partitions, even from out-of-sync replicas",
		Long: `Preview an unclean leader election, which brings an offline partition back online even if no
in-sync replica is available. Add --execute and --records-may-be-lost to run it.

Records that the new leader has not replicated are lost permanently. If you can, restart the
broker of an in-sync or eligible replica instead: 'topic leaders --offline' shows ISR and ELR.

Without a topic, it covers all offline partitions.

  OUTCOME                         MEANING
  ELECTED                         the broker shown becomes the leader
  ELECTION_NOT_NEEDED             the partition already has a leader
  ELIGIBLE_LEADERS_NOT_AVAILABLE  all replicas are down, so the partition stays offline
  UNKNOWN                         the controller did not respond

A preview shows the outcome in the EXPECTED column, and --execute in the RESULT column;
partitions that need no election are left out of the request. -o json uses the same values.

Needs DESCRIBE on the cluster and the topics, and DESCRIBE_CONFIGS on the topics. --execute
also needs ALTER on the cluster.`,
		Example: `  groupctl -b localhost:9092 elect unclean
  groupctl -b localhost:9092 elect unclean orders:3 --execute --records-may-be-lost`,
		Annotations: map[string]string{output.SchemaAnnotation: "elect-unclean"},
		Args:        cobra.ArbitraryArgs,
	}
	command.Flags().BoolVar(&execute, "execute", false, "run the election (default: dry run)")
	command.Flags().BoolVar(&loss, cmdline.DataLossFlag, false, "confirm that you accept data loss")
	command.RunE = func(command *cobra.Command, args []string) error {
		if execute && !loss {
			return exit.Usagef("an unclean election loses the records that the new leader has not replicated; to accept that, add --" + cmdline.DataLossFlag)
		}
		consent := act.Consent("")
		if loss {
			consent = act.RecordsMayBeLost
		}
		return elect(command, s, act.Unclean(consent), execute, args)
	}
	return command
}

func elect(command *cobra.Command, s *session.Session, kind act.Kind, execute bool, args []string) error {
	partitions, err := cmdline.ParsePartitions(args)
	if err != nil {
		return err
	}
	shown, acted := false, ""
	err = session.Run(command, s, session.Query[[]act.Election]{
		Request: func(ctx context.Context, client *kgo.Client) (inspect.Answer[[]act.Election], error) {
			if execute {
				reply, err := s.Actor(client).Elect(ctx, kind, partitions...)
				held, unknown := 0, 0
				for _, row := range reply.Data {
					if row.Done && row.Result == predict.ElectionDone {
						held++
					} else if row.Result == act.ResultUnknown {
						unknown++
					}
				}
				if held > 0 {
					acted = fmt.Sprintf("ran the %v election for %s", kind, output.Count(held, "partition"))
				}
				if unknown > 0 {
					acted = fmt.Sprintf("requested the %v election for %s; the outcome is unknown for %s", kind, output.Count(held+unknown, "partition"), output.Count(unknown, "partition"))
				}
				return reply, err
			}
			return s.Actor(client).Preview(ctx, kind, partitions...)
		},
		HasData: func(rows []act.Election) bool { return len(rows) > 0 },
		Table: func(t *output.Table, rows []act.Election) {
			if len(rows) == 0 {
				s.Say(fmt.Sprintf("no partition needs the %v election", kind))
				return
			}
			electTable(t, rows, execute)
			shown = true
		},
	})
	if acted != "" {
		s.LogAction(acted)
	}
	if err == nil && shown && !execute {
		how := "add --execute to run the election"
		if kind.String() == "unclean" {
			how = "add --execute --" + cmdline.DataLossFlag + " to run the election"
		}
		s.Say("nothing was changed; " + how)
	}
	return err
}

func electTable(t *output.Table, rows []act.Election, executed bool) {
	head := []string{"TOPIC", "PARTITION", "FROM", "WOULD-LEAD", "REASON", "EXPECTED"}
	if executed {
		head[3], head[5] = "LEADS", "RESULT"
	}
	t.Row(head...)
	for _, r := range rows {
		to, reason := r.Predicted, string(r.Reason)
		if executed && (r.Done || r.Result != predict.ElectionNotNeeded) {
			to = r.To
		}
		if reason == "" {
			reason = output.Unknown
		}
		t.Row(output.Name(r.Topic), strconv.Itoa(int(r.Partition)), output.Number(r.From), output.Number(to), reason, string(r.Result))
	}
}
