package group

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

func newCoordinatorCommand(s *session.Session) *cobra.Command {
	var create, transactional, share bool
	command := &cobra.Command{
		Use:   "coordinator GROUP...",
		Short: "Show which broker coordinates each group, and why",
		Long: `Show which broker coordinates each group. The group id's HASH selects a PARTITION of
__consumer_offsets, and that partition's LEADER should be the COORDINATOR that the cluster
reports. AGREES is yes if they match and all brokers report the same coordinator.

The OF column is the partition count of __consumer_offsets. If that topic gains partitions,
running brokers keep hashing with the old count. OF then shows the old count, with a warning.
To detect this, groupctl sends FindCoordinator for made-up names, and brokers may log those
requests as ACL denials.

With --transactional-id, the arguments are transactional ids, and the topic is
__transaction_state. With --share, they are share partitions (GROUP:TOPIC:PARTITION, with a
topic name or id), and the topic is __share_group_state.

Every name has a coordinator, even if the group does not exist. If the internal topic does
not exist yet, only the hash is shown, because FindCoordinator would create the topic. Pass
--create-internal-topic to allow that. If a service has groups but hides the topic, only HASH
and COORDINATOR are shown, with a warning. The same holds on Redpanda, which uses another hash.

The exit code is 5 if a coordinator is unavailable: it does not respond, or its partition has
no leader or fewer in-sync replicas than min.insync.replicas.

Needs DESCRIBE on each group, which a consumer's READ implies. Without DESCRIBE on
__consumer_offsets, only HASH and COORDINATOR are shown, with a warning. --transactional-id
needs DESCRIBE on the internal topic and on each id. --share needs DESCRIBE on the internal
topic and CLUSTER_ACTION on the cluster. Without DESCRIBE_CONFIGS on the topic,
min.insync.replicas is not checked, with a warning. With ZooKeeper, it is checked only with
--skip-topic-configs=false.`,
		Example: `  groupctl -b localhost:9092 group coordinator orders billing
  groupctl -b localhost:9092 group coordinator --transactional-id payments-writer-1
  groupctl -b localhost:9092 group coordinator --share jobs:orders:0
  groupctl -b localhost:9092 group coordinator -o json -- -a-name-with-a-dash`,
		Annotations: map[string]string{output.SchemaAnnotation: "group-coordinator"},
		Args:        cmdline.NeedArguments("group"),
	}
	flags := command.Flags()
	flags.BoolVar(&transactional, "transactional-id", false, "treat the arguments as transactional ids")
	flags.BoolVar(&share, "share", false, "treat the arguments as share partitions: GROUP:TOPIC:PARTITION")
	flags.BoolVar(&create, "create-internal-topic", false, "allow the brokers to create the internal topic if it does not exist yet")
	command.RunE = func(command *cobra.Command, names []string) error {
		if transactional && share {
			return exit.Usagef("use --transactional-id or --share, not both")
		}
		q := session.Query[[]inspect.Coordinator]{
			Options: []inspect.Option{inspect.CheckLiveness()},
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Coordinator], error) {
				switch {
				case transactional:
					return in.TransactionCoordinators(ctx, names...)
				case share:
					return in.ShareCoordinators(ctx, names...)
				}
				return in.Coordinators(ctx, names...)
			},
			HasData: func(rows []inspect.Coordinator) bool { return len(rows) > 0 },
			Table: func(t *output.Table, rows []inspect.Coordinator) {
				what := "GROUP"
				switch {
				case transactional:
					what = "TRANSACTIONAL-ID"
				case share:
					what = "SHARE-KEY"
				}
				t.Row(what, "HASH", "PARTITION", "OF", "LEADER", "EPOCH", "ISR", "COORDINATOR", "AGREES")
				for _, r := range rows {
					t.Row(output.Name(r.Name), strconv.Itoa(int(r.Hash)), output.Number(r.Partition), output.Number(r.Modulus),
						output.Number(r.Leader), output.Number(r.LeaderEpoch), output.Numbers(r.ISR), output.Number(r.Coordinator), output.YesNo(r.Agrees))
				}
			},
		}
		if create {
			q.Options = append(q.Options, inspect.CreateInternalTopics())
		}
		return session.Run(command, s, q)
	}
	return command
}
