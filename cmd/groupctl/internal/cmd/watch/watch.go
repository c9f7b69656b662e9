// Package watch implements 'groupctl watch', which streams elections and rebalances.
package watch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

type watchFlags struct {
	duration    time.Duration
	rate        float64
	stallAfter  time.Duration
	controllers string
}

// NewCommand returns the watch command.
func NewCommand(s *session.Session) *cobra.Command {
	var flags watchFlags
	command := &cobra.Command{
		Use:   "watch [elections [TOPIC...] | groups [GROUP...]]",
		Short: "Stream elections and rebalances, with their causes",
		Long: `Print a snapshot of the cluster, and then one line per change:

  - controller changes, and brokers that start or stop
  - partition leader elections with their cause, and ISR changes
  - coordinator moves
  - rebalances: joins, leaves, the leader or elected member, partitions moved, and duration
  - partitions on which a group makes no progress

'watch elections [TOPIC...]' shows only the controller, brokers, partition leaders and ISRs.
'watch groups [GROUP...]' shows only groups and their coordinators. A named group does not
have to exist yet.

Changes appear within about two seconds, at the default --rate of two requests per second to
each broker. On a single-broker cluster they can take five seconds; raise --rate to see them
sooner. An election's cause is shown only if no other cause is possible.

If the controller's host dies, its successor appears after about ten seconds, because brokers
keep forwarding requests to the dead host. To avoid that delay, pass the controllers' own
listeners with --controllers.

The command runs until interrupted, or for the duration of --for. --timeout applies only to
the first response; later outages are reported, and the watch continues. -o jsonl prints one
JSON object per event.

Needs DESCRIBE on the topics, the groups and, for the controller, the cluster. A classic
group's generation and leader are shown as ? until it next rebalances. Without READ on
__consumer_offsets, they stay unknown.`,
		Example: `  groupctl -b localhost:9092 watch
  groupctl -b localhost:9092 watch groups orders billing
  groupctl -b localhost:9092 watch elections --controllers kafka-1:9093,kafka-2:9093,kafka-3:9093
  groupctl -b localhost:9092 -o jsonl watch elections --for 1h | jq -c 'select(.kind == "leader") | .leader'`,
		Annotations: map[string]string{output.SchemaAnnotation: "watch"},
		Args:        cobra.ArbitraryArgs,
	}
	command.Flags().DurationVar(&flags.duration, "for", 0, "how long to watch, such as 10m (default: until interrupted)")
	command.Flags().Float64Var(&flags.rate, "rate", 2, "maximum requests per second to each broker")
	command.Flags().DurationVar(&flags.stallAfter, "stall-after", time.Minute, "report a partition as stalled once records have waited this long without a change of its committed offset")
	command.Flags().StringVar(&flags.controllers, "controllers", "", "query these controller listeners for the quorum leader, instead of the brokers: host:port,host:port")
	command.RunE = func(command *cobra.Command, args []string) error {
		what, err := flags.watched(args)
		if err != nil {
			return err
		}
		if flags.controllers != "" {
			if what.Controllers, err = s.Connector().ConnectTo(command.Context(), flags.controllers, s.Timeout()); err != nil {
				return err
			}
			defer what.Controllers.Close()
		}
		return stream(command, s, what, flags.duration)
	}
	return command
}

// watched validates the flags and arguments.
func (f watchFlags) watched(args []string) (inspect.Watched, error) {
	what := inspect.Watched{Rate: f.rate, StallAfter: f.stallAfter}
	switch {
	case !(f.rate > 0) || math.IsInf(f.rate, 1) || f.stallAfter <= 0 || f.duration < 0:
		return what, exit.Usagef("--rate and --stall-after must be positive, and --for cannot be negative; see 'groupctl watch --help'")
	case len(args) == 0:
	case args[0] == "elections":
		what.Elections, what.Topics = true, args[1:]
	case args[0] == "groups" && f.controllers != "":
		return what, exit.Usagef("'groupctl watch groups' does not show the controller; remove --controllers, or use 'groupctl watch'")
	case args[0] == "groups":
		what.Groups, what.GroupNames = true, args[1:]
	default:
		return what, exit.Usagef("unknown argument %q for 'groupctl watch'; use elections or groups before any names, such as 'groupctl watch groups %s'", args[0], args[0])
	}
	return what, nil
}

func stream(command *cobra.Command, s *session.Session, what inspect.Watched, duration time.Duration) error {
	asLines, err := s.Stream()
	if err != nil {
		return err
	}
	client, err := s.Connect(command.Context())
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithCancelCause(command.Context())
	defer cancel(nil)
	if duration > 0 {
		time.AfterFunc(duration, func() { cancel(nil) })
	}
	var shown atomic.Bool
	var why atomic.Pointer[string] // the last metadata error
	checked := make(chan struct{})
	check := time.AfterFunc(s.Timeout(), func() {
		defer close(checked)
		switch {
		case !anyResponded(client):
			cancel(noResponseError(client, s.Timeout(), why.Load()))
		case !shown.Load():
			fmt.Fprintln(s.Stderr, "groupctl: connected; there is nothing to show yet")
		}
	})
	defer func() {
		if !check.Stop() {
			<-checked
		}
	}()

	lines := eventLines{out: s.Stdout}
	for event, err := range inspect.New(client).Watch(ctx, what) {
		if err != nil {
			return exit.Usagef("%v", err)
		}
		shown.Store(true)
		if e := event.Sight; e != nil && e.Lost && e.Part == "partitions" {
			why.Store(&e.Message)
		}
		if asLines {
			err = output.WriteEvent(s.Stdout, output.Schema(command), event)
		} else {
			err = lines.write(event)
		}
		if err != nil {
			return fmt.Errorf("cannot write the event: %w", err)
		}
	}
	if command.Context().Err() != nil {
		return nil // an interrupt is the normal way to stop
	}
	if cause := context.Cause(ctx); cause != context.Canceled {
		return cause
	}
	if !anyResponded(client) {
		return noResponseError(client, duration, why.Load())
	}
	return nil
}

// anyResponded reports whether any broker has responded to a Metadata request.
func anyResponded(client *kgo.Client) bool { return len(client.DiscoveredBrokers()) > 0 }

func noResponseError(client *kgo.Client, within time.Duration, why *string) error {
	if why != nil {
		return errors.New(*why)
	}
	seeds, _ := client.OptValue(kgo.SeedBrokers).([]string)
	return fmt.Errorf("no broker responded at %s within %v; check the address, and that a Kafka broker is listening on it", strings.Join(seeds, ", "), within)
}
