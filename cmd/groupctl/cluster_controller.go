package main

import (
	"context"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/zk"
)

func newClusterControllerCommand(s *session) *cobra.Command {
	var zookeeper string
	var watch bool
	command := &cobra.Command{
		Use:   "controller",
		Short: "Show the active controller and the metadata quorum",
		Long: `Show the active controller, its epoch, and the voters and observers of the metadata quorum.
LAG is a node's lag in records. CAUGHT-UP is when it last had the whole metadata log, by the
controller's clock.

The data comes from DescribeQuorum. Under KRaft, the controller id in a Metadata response,
which many tools show, is a random broker.

Brokers in ZooKeeper mode (before Kafka 4.0) do not expose the controller, so use --zookeeper
to read the znode /controller. During a migration, HELD-BY shows whether the controller is a
ZooKeeper broker or a KRaft node. Add --watch to print each election until interrupted, as
text or with -o jsonl as one JSON object per line.

With --zookeeper, the TLS flags apply to ZooKeeper, and --user (without --sasl) uses digest
authentication.

Needs DESCRIBE on the cluster. With --zookeeper, no ACL is needed.`,
		Example: `  groupctl -b localhost:9092 cluster controller
  groupctl -b localhost:9092 -o json cluster controller | jq .data.node
  groupctl cluster controller --zookeeper zk1:2181,zk2:2181/kafka --watch
  groupctl cluster controller --zookeeper zk1:2182 --tls --tls-ca ca.pem --tls-cert me.pem --tls-key me.key`,
		Annotations: map[string]string{schemaAnnotation: "cluster-controller"},
		Args:        noArguments,
	}
	flags := command.Flags()
	flags.StringVar(&zookeeper, "zookeeper", "", "query ZooKeeper instead of the brokers: host:port,host:port/chroot, as in zookeeper.connect")
	flags.BoolVar(&watch, "watch", false, "with --zookeeper, print each election until interrupted")
	command.RunE = func(command *cobra.Command, _ []string) error {
		q := question[inspect.Controller]{
			ask: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[inspect.Controller], error) {
				return in.Controller(ctx)
			},
			hasData: func(c inspect.Controller) bool { return c.Mode != nil },
			table:   controllerTables,
		}
		switch {
		case zookeeper == "" && watch:
			return &usageError{"--watch needs --zookeeper; for a KRaft cluster, use 'groupctl watch elections'"}
		case zookeeper == "":
			return answer(command, s, q)
		case s.bootstrap != "":
			return &usageError{"use --bootstrap-server or --zookeeper, not both"}
		}
		asLines := false
		if watch {
			var err error
			if asLines, err = s.endless(); err != nil {
				return err
			}
		}
		if err := s.check(); err != nil {
			return err
		}
		options, err := s.zooKeeperOptions()
		if err != nil {
			return err
		}
		if watch {
			return s.watchZooKeeper(command.Context(), zookeeper, options, schemaOf(command)+"-watch", asLines)
		}
		ctx, cancel := context.WithTimeout(command.Context(), s.timeout)
		defer cancel()
		reply, err := zk.Controller(ctx, zookeeper, options...)
		return conclude(command, s, q, reply, err)
	}
	return command
}

func controllerTables(t *table, c inspect.Controller) {
	if c.ZooKeeper != nil {
		zooKeeperTables(t, c)
		return
	}
	t.row("CONTROLLER", "EPOCH", "MODE", "VOTERS", "HIGH-WATERMARK", "SOURCE")
	t.row(number(c.Node), number(c.Epoch), nameOr(c.Mode), voterKind(c.Dynamic), number(c.HighWatermark), nameOr(c.Source))
	if len(c.Voters)+len(c.Observers) == 0 {
		return
	}
	var now *time.Time // by the clock that the others' times are of
	for _, n := range c.Voters {
		if c.Node != nil && n.Node == *c.Node {
			now = n.LastCaughtUp
		}
	}
	t.gap()
	t.row("NODE", "ROLE", "LOG-END", "LAG", "CAUGHT-UP", "ENDPOINTS", "DIRECTORY")
	row := func(n inspect.QuorumNode, role string) {
		t.row(strconv.Itoa(int(n.Node)), role, number(n.LogEndOffset), number(n.Lag), age(n.LastCaughtUp, now), endpoints(n.Endpoints), nameOr(n.Directory))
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
		return unknown
	case *dynamic:
		return "dynamic"
	}
	return "static"
}

// age is how long ago a time was at another of the same clock.
func age(at, now *time.Time) string {
	switch {
	case at == nil, now == nil:
		return unknown
	case !at.Before(*now):
		return "now"
	}
	return now.Sub(*at).Round(time.Millisecond).String() + " ago"
}

func endpoints(all []inspect.Endpoint) string {
	if len(all) == 0 {
		return unknown
	}
	var texts []string
	for _, e := range all {
		texts = append(texts, name(e.Listener)+"://"+printable(net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))))
	}
	return strings.Join(texts, ",")
}
