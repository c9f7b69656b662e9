package cluster

import (
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/zk"
)

func newControllerCommand(s *session.Session) *cobra.Command {
	var zookeeper string
	var watch bool
	command := &cobra.Command{
		Use:   "controller",
		Short: "Show the active controller and the metadata quorum",
		Long: `Show the active controller, its epoch, and the voters and observers of the metadata quorum.
LAG is a node's lag in records. CAUGHT-UP is when it last had the whole metadata log, by the
controller's clock.

The data comes from DescribeQuorum. Other tools may show a different controller, because they
use the id in the Metadata response. Under KRaft, that id is a random broker.

Redpanda and brokers in ZooKeeper mode (before Kafka 4.0) have no DescribeQuorum, but their
Metadata names the real controller. It is shown if all brokers agree, with the SOURCE Metadata.

For the controller's epoch and election time in ZooKeeper mode, use --zookeeper
to read the znode /controller. During a migration to KRaft, HELD-BY shows whether the
controller is a ZooKeeper-mode broker or a KRaft node. Add --watch to print each election until
interrupted; -o jsonl prints one JSON object per election.

With --zookeeper, the TLS flags apply to ZooKeeper, and --user (without --sasl) uses digest
authentication. A bootstrap server from the environment or a profile is ignored.

Needs DESCRIBE on the cluster. With --zookeeper, no ACL is needed.`,
		Example: `  groupctl -b localhost:9092 cluster controller
  groupctl -b localhost:9092 -o json cluster controller | jq .data.node
  groupctl cluster controller --zookeeper zk1:2181,zk2:2181/kafka --watch
  groupctl cluster controller --zookeeper zk1:2182 --tls --tls-ca ca.pem --tls-cert me.pem --tls-key me.key`,
		Annotations: map[string]string{output.SchemaAnnotation: "cluster-controller"},
		Args:        cmdline.NoArguments,
	}
	flags := command.Flags()
	flags.StringVar(&zookeeper, "zookeeper", "", "query ZooKeeper instead of the brokers: host:port,host:port/chroot, as in zookeeper.connect")
	flags.BoolVar(&watch, "watch", false, "with --zookeeper, print each election until interrupted")
	command.RunE = func(command *cobra.Command, _ []string) error {
		q := session.Query[inspect.Controller]{
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[inspect.Controller], error) {
				return in.Controller(ctx)
			},
			HasData: func(c inspect.Controller) bool { return c.Source != nil || c.Mode != nil },
			Table:   controllerTables,
		}
		switch {
		case zookeeper == "" && watch:
			return exit.Usagef("--watch needs --zookeeper; for a KRaft cluster, use 'groupctl watch elections'")
		case zookeeper == "":
			return session.Run(command, s, q)
		case s.Connector().Bootstrap() != "":
			return exit.Usagef("use --bootstrap-server or --zookeeper, not both")
		}
		asLines := false
		if watch {
			var err error
			if asLines, err = s.Stream(); err != nil {
				return err
			}
		}
		if err := s.CheckFlags(); err != nil {
			return err
		}
		options, err := s.Connector().ZooKeeperOptions()
		if err != nil {
			return err
		}
		if watch {
			return watchZooKeeper(command.Context(), s, zookeeper, options, output.Schema(command)+"-watch", asLines)
		}
		ctx, cancel := context.WithTimeout(command.Context(), s.Timeout())
		defer cancel()
		reply, err := zk.Controller(ctx, zookeeper, options...)
		return session.Report(command, s, q, reply, err)
	}
	return command
}

func controllerTables(t *output.Table, c inspect.Controller) {
	if c.ZooKeeper != nil {
		zooKeeperTables(t, c)
		return
	}
	if c.Mode == nil {
		t.OmitIfAll(output.Unknown, "EPOCH", "MODE", "VOTERS", "HIGH-WATERMARK")
	}
	t.Row("CONTROLLER", "EPOCH", "MODE", "VOTERS", "HIGH-WATERMARK", "SOURCE")
	t.Row(output.Number(c.Node), output.Number(c.Epoch), output.OptionalName(c.Mode), voterKind(c.Dynamic), output.Number(c.HighWatermark), output.OptionalName(c.Source))
	if len(c.Voters)+len(c.Observers) == 0 {
		return
	}
	var now *time.Time // on the controller's clock, like the other timestamps
	for _, n := range c.Voters {
		if c.Node != nil && n.Node == *c.Node {
			now = n.LastCaughtUp
		}
	}
	t.Gap()
	t.Row("NODE", "ROLE", "LOG-END", "LAG", "CAUGHT-UP", "ENDPOINTS", "DIRECTORY")
	row := func(n inspect.QuorumNode, role string) {
		t.Row(strconv.Itoa(int(n.Node)), role, output.Number(n.LogEndOffset), output.Number(n.Lag), age(n.LastCaughtUp, now), endpoints(n.Endpoints), output.OptionalName(n.Directory))
	}
	for _, n := range c.Voters {
		role := "voter"
		if c.Node != nil && n.Node == *c.Node {
			role = "leader"
		}
		row(n, role)
	}
	for _, n := range c.Observers {
		row(n, "observer")
	}
}

func voterKind(dynamic *bool) string {
	switch {
	case dynamic == nil:
		return output.Unknown
	case *dynamic:
		return "dynamic"
	}
	return "static"
}

// age formats the time from at to now. Both must come from the same clock.
func age(at, now *time.Time) string {
	switch {
	case at == nil, now == nil:
		return output.Unknown
	case !at.Before(*now):
		return "now"
	}
	return now.Sub(*at).Round(time.Millisecond).String() + " ago"
}

func endpoints(all []inspect.Endpoint) string {
	if len(all) == 0 {
		return output.Unknown
	}
	var texts []string
	for _, e := range all {
		texts = append(texts, output.Name(e.Listener)+"://"+output.Printable(net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))))
	}
	return strings.Join(texts, ",")
}
