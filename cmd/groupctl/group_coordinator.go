package main

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/inspect"
)

func newGroupCoordinatorCommand(s *session) *cobra.Command {
	var create, transactional, share bool
	command := &cobra.Command{
		Use:   "coordinator GROUP...",
		Short: "Show which broker coordinates each group, and why",
		Long: `Show which broker coordinates each group: the hash of its name, the partition of
__consumer_offsets that follows from it, the leader of that partition, and the broker
that the cluster names. AGREES says whether these two are the same, on all brokers.

OF is the partition count with which the brokers hash names. If partitions were added to
the topic while they ran, it is the former count, and a warning says so.

With --transactional-id the names are transactional ids, which are placed in
__transaction_state. With --share they are partitions of share groups, as
GROUP:TOPIC:PARTITION with the topic's name or id, in __share_group_state.

Every name has a coordinator, even if there is no such group. If the topic does not exist
yet, only the hash is shown, because the question for the coordinator would create the
topic; --create-internal-topic allows that.

The exit code is 5 if a coordinator cannot work: it does not respond, or its partition has
no leader or fewer in-sync replicas than min.insync.replicas.

Needs DESCRIBE on each group or transactional id, or CLUSTER_ACTION on the cluster
with --share, and DESCRIBE on the topic. Without DESCRIBE_CONFIGS on the topic,
min.insync.replicas is not checked.`,
		Example: `  groupctl -b localhost:9092 group coordinator orders billing
  groupctl -b localhost:9092 group coordinator --transactional-id payments-writer-1
  groupctl -b localhost:9092 group coordinator --share jobs:orders:0
  groupctl -b localhost:9092 group coordinator -o json -- -a-name-with-a-dash`,
		Annotations: map[string]string{schemaAnnotation: "group-coordinator"},
		Args:        needArguments("group"),
	}
	flags := command.Flags()
	flags.BoolVar(&transactional, "transactional-id", false, "the names are transactional ids")
	flags.BoolVar(&share, "share", false, "the names are partitions of share groups: GROUP:TOPIC:PARTITION")
	flags.BoolVar(&create, "create-internal-topic", false, "allow the brokers to create the internal topic if it does not exist yet")
	command.RunE = func(command *cobra.Command, names []string) error {
		if transactional && share {
			return &usageError{"give --transactional-id or --share, not both"}
		}
		q := question[[]inspect.Coordinator]{
			options: []inspect.Option{inspect.CheckLiveness()},
			ask: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Coordinator], error) {
				switch {
				case transactional:
					return in.TransactionCoordinators(ctx, names...)
				case share:
					return in.ShareCoordinators(ctx, names...)
				}
				return in.Coordinators(ctx, names...)
			},
			hasData: func(rows []inspect.Coordinator) bool { return len(rows) > 0 },
			table: func(t *table, rows []inspect.Coordinator) {
				what := "GROUP"
				switch {
				case transactional:
					what = "TRANSACTIONAL-ID"
				case share:
					what = "SHARE-KEY"
				}
				t.row(what, "HASH", "PARTITION", "OF", "LEADER", "EPOCH", "ISR", "COORDINATOR", "AGREES")
				for _, r := range rows {
					t.row(name(r.Name), strconv.Itoa(int(r.Hash)), number(r.Partition), number(r.Modulus),
						number(r.Leader), number(r.LeaderEpoch), numbers(r.ISR), number(r.Coordinator), yesNo(r.Agrees))
				}
			},
		}
		if create {
			q.options = append(q.options, inspect.CreateInternalTopics())
		}
		return answer(command, s, q)
	}
	return command
}
