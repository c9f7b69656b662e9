package offsets

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

// logKinds are the values of --kind.
var logKinds = []inspect.LogKind{
	inspect.LogGeneration, inspect.LogCommit, inspect.LogTransactionEnd, inspect.LogEpoch, inspect.LogMember,
	inspect.LogTargetEpoch, inspect.LogTarget, inspect.LogCurrent, inspect.LogTopics, inspect.LogPattern,
	inspect.LogShareState, inspect.LogTopology,
}

func newDumpCommand(s *session.Session) *cobra.Command {
	var within inspect.LogRange
	var since string
	var kinds []string
	var records int64
	command := &cobra.Command{
		Use:   "dump GROUP",
		Short: "Show the history of a group from __consumer_offsets",
		Long: `Show a group's records in __consumer_offsets, oldest first:

  - classic groups: each generation, with its leader, the members that joined and left, the
    reason that a groupkit leader announced, and the winner of a groupkit election
  - consumer, share and streams groups: epochs, members, and target and current assignments
  - all groups: offset commits with their transaction outcome, and deletions

Records of a type that Kafka 4.4 does not define are counted, but not decoded.

The log is read backwards from its end until --limit, --since or --records is reached. Kafka
compacts the topic, so older history has only the latest record for each key.

Values for --kind:
` + kindsInHelp() + `

Needs DESCRIBE and READ on the topic __consumer_offsets.`,
		Example: `  groupctl -b localhost:9092 offsets dump orders
  groupctl -b localhost:9092 offsets dump orders --kind generation --since 2h
  groupctl -b localhost:9092 -o json offsets dump orders --kind generation | jq '.data.entries[].generation.leader'`,
		Annotations: map[string]string{output.SchemaAnnotation: "offsets-dump"},
		Args:        cmdline.OneGroup,
	}
	flags := command.Flags()
	flags.IntVar(&within.Limit, "limit", 100, "show this many of the newest entries; 0 means 10000")
	flags.StringVar(&since, "since", "", "start of the history: a duration such as 30m, or a time such as 2026-01-31T12:00:00Z")
	flags.Int64Var(&within.From, "from", 0, "skip entries before this offset")
	flags.StringSliceVar(&kinds, "kind", nil, "only entries of these kinds, such as generation,member")
	flags.Int64Var(&records, "records", 0, "maximum number of records to read, including those of other groups (default 500000, or 64 MiB)")
	cmdline.CompleteValues(command, "kind", kindNames()...)
	command.RunE = func(command *cobra.Command, args []string) error {
		now := time.Now()
		from, err := cmdline.ParseTime("since", since, now, s.Warn)
		if err != nil {
			return err
		}
		within.Since = from.At
		if from.At.After(now) {
			return cmdline.NotPast(since)
		}
		if within.Limit < 0 || within.From < 0 || records < 0 {
			return exit.Usagef("--limit, --from and --records cannot be negative")
		}
		for _, kind := range kinds {
			if !slices.Contains(logKinds, inspect.LogKind(kind)) {
				return exit.Usagef("unknown --kind %q; use one or more of %s", kind, strings.Join(kindNames(), ", "))
			}
			within.Kinds = append(within.Kinds, inspect.LogKind(kind))
		}
		var maxBytes int64
		if records > 0 {
			maxBytes = math.MaxInt64 // --records replaces both default limits
		}
		return session.Run(command, s, session.Query[*inspect.OffsetsHistory]{
			Options: []inspect.Option{inspect.LogBudget(records, maxBytes, s.Timeout())},
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[*inspect.OffsetsHistory], error) {
				return in.OffsetsLog(ctx, args[0], within)
			},
			HasData: func(h *inspect.OffsetsHistory) bool { return h != nil && len(h.Entries) > 0 },
			Table:   historyTable,
		})
	}
	return command
}

func kindsInHelp() string {
	var lines []string
	for names := range slices.Chunk(kindNames(), 6) {
		lines = append(lines, "  "+strings.Join(names, ", "))
	}
	return strings.Join(lines, "\n")
}

func kindNames() []string {
	names := make([]string, len(logKinds))
	for i, kind := range logKinds {
		names[i] = string(kind)
	}
	return names
}
