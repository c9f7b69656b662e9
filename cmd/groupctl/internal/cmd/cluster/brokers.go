package cluster

import (
	"context"
	"fmt"
	"math"
	"net"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

func newBrokersCommand(s *session.Session) *cobra.Command {
	command := &cobra.Command{
		Use:   "brokers",
		Short: "Show the brokers and their share of partition leadership",
		Long: `Show each broker's status, address and rack, and its partition counts, including internal
topics:

  LEADS      partitions that the broker leads
  PREFERRED  partitions that it would lead after a preferred election of all partitions
  REPLICAS   replicas that it hosts
  SKEW       LEADS relative to the average of the live brokers; +50% is 1.5 times that

UP says whether the controller considers the broker alive. The exit code is 5 if a broker that
is shown as up does not respond, or if the cluster is not seen to have a controller.

Needs DESCRIBE on the cluster, and on each topic; unauthorized topics are not counted.`,
		Example: `  groupctl -b localhost:9092 cluster brokers
  groupctl -b localhost:9092 -o json cluster brokers | jq '.data[] | select(.up | not).id'`,
		Annotations: map[string]string{output.SchemaAnnotation: "cluster-brokers"},
		Args:        cmdline.NoArguments,
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		return session.Run(command, s, session.Query[[]inspect.Broker]{
			Options: []inspect.Option{inspect.CheckLiveness()},
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Broker], error) {
				return in.Brokers(ctx)
			},
			HasData: func(rows []inspect.Broker) bool { return len(rows) > 0 },
			Table: func(t *output.Table, rows []inspect.Broker) {
				t.Row("BROKER", "UP", "ADDRESS", "RACK", "LEADS", "PREFERRED", "REPLICAS", "SKEW")
				for _, b := range rows {
					t.Row(strconv.Itoa(int(b.ID)), output.YesNo(&b.Up), brokerAddress(b), output.OptionalName(b.Rack), count(b.Leads), count(b.Preferred), count(b.Replicas), percent(b.Skew))
				}
			},
		})
	}
	return command
}

func brokerAddress(b inspect.Broker) string {
	if b.Host == nil || b.Port == nil {
		return output.Unknown
	}
	return output.Printable(net.JoinHostPort(*b.Host, strconv.Itoa(int(*b.Port))))
}

func count(n *int) string {
	if n == nil {
		return output.Unknown
	}
	return strconv.Itoa(*n)
}

func percent(share *float64) string {
	if share == nil {
		return output.Unknown
	}
	rounded := math.Round(100 * *share)
	if rounded == 0 {
		return "0%"
	}
	return fmt.Sprintf("%+.0f%%", rounded)
}
