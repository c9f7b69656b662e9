package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

// codeMinISRUnknown means that --under-min-isr could not read min.insync.replicas for some topics.
const codeMinISRUnknown inspect.Code = "MIN_ISR_UNKNOWN"

// leaderFilter selects partitions. The zero value selects all.
type leaderFilter struct {
	notPreferred, underReplicated, underMinISR, offline bool
}

func newLeadersCommand(s *session.Session) *cobra.Command {
	var filter leaderFilter
	command := &cobra.Command{
		Use:   "leaders [TOPIC...]",
		Short: "Show which broker leads each partition",
		Long: `Show each partition's leader, preferred leader and replicas. Replicas are listed in order of
preference for leadership.

  ISR       in-sync replicas
  ELR       eligible leader replicas: not in the ISR, but safe to elect if the ISR is empty
  LAST-ELR  if ISR and ELR are both empty, the replicas that were eligible last; if only one
            is listed, it becomes the leader when its broker returns

STATE is ok, or lists the conditions below. Of the first three, only the worst is shown:

  offline           the partition has no leader
  under-min-isr     too few replicas are in sync for producers with acks=all
  under-replicated  a replica is out of sync, not counting replicas that are being added
  reassigning       a reassignment is adding replicas
  not-preferred     the leader is not the first replica

Without arguments, all topics except internal ones are shown. Filter flags such as --offline
also search internal topics. With several filters, a partition needs to match only one. An
empty result is not an error. The command never creates a topic. It always warns of offline
partitions of __consumer_offsets, because their groups have no coordinator.

Brokers serve this data from a cache, so the command also checks that each leader responds and
that the cluster has a controller. If a check fails, the data may be stale. The command then
prints a warning. With a filter flag, it reports an error instead and exits with 5.

Needs DESCRIBE on each topic, and DESCRIBE_CONFIGS on it for min.insync.replicas. With
ZooKeeper, that setting is read only with --skip-topic-configs=false. The checks of the
controller and of reassignments need DESCRIBE on the cluster.`,
		Example: `  groupctl -b localhost:9092 topic leaders
  groupctl -b localhost:9092 topic leaders orders __consumer_offsets
  groupctl -b localhost:9092 topic leaders --offline --under-min-isr`,
		Annotations: map[string]string{output.SchemaAnnotation: "topic-leaders"},
		Args:        cobra.ArbitraryArgs,
	}
	flags := command.Flags()
	flags.BoolVar(&filter.notPreferred, "not-preferred", false, "show partitions that are not led by their preferred replica")
	flags.BoolVar(&filter.underReplicated, "under-replicated", false, "show partitions with an out-of-sync replica")
	flags.BoolVar(&filter.underMinISR, "under-min-isr", false, "show partitions with fewer in-sync replicas than min.insync.replicas")
	flags.BoolVar(&filter.offline, "offline", false, "show partitions without a leader")
	command.RunE = func(command *cobra.Command, topics []string) error {
		found, complete := false, false
		q := session.Query[[]inspect.Partition]{
			Options: []inspect.Option{inspect.CheckLiveness()},
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Partition], error) {
				answer, err := in.Partitions(ctx, topics...)
				found = len(answer.Data) > 0
				if err == nil {
					filter.apply(&answer)
				}
				complete = len(answer.Errors) == 0
				return answer, err
			},
			HasData: func([]inspect.Partition) bool { return found },
			Table: func(t *output.Table, rows []inspect.Partition) {
				switch {
				case len(rows) > 0:
				case complete:
					s.Say("no partition matches")
				default:
					s.Say("the result is incomplete, so partitions may match although none is shown")
				}
				leadersTable(t, rows)
			},
		}
		if filter != (leaderFilter{}) {
			q.Options = append(q.Options, inspect.InternalTopics())
		}
		return session.Run(command, s, q)
	}
	return command
}

// apply removes the partitions that do not match, and adds an error if some cannot be checked.
func (f leaderFilter) apply(answer *inspect.Answer[[]inspect.Partition]) {
	if f == (leaderFilter{}) {
		// A plain listing is complete even if it may be stale.
		answer.Errors = slices.DeleteFunc(answer.Errors, func(p inspect.Problem) bool {
			isControllerUnseen := errors.Is(p.Cause, kerr.ClusterAuthorizationFailed)
			stale := p.Code == inspect.CodeNotResponding || p.Code == inspect.CodeNoController || isControllerUnseen
			if stale {
				answer.Warnings = append(answer.Warnings, p)
			}
			return stale
		})
		return
	}
	unknown := 0
	answer.Data = slices.DeleteFunc(answer.Data, func(p inspect.Partition) bool {
		if f.underMinISR && p.UnderMinISR == nil {
			unknown++
		}
		return !f.matches(p)
	})
	if unknown > 0 {
		answer.Errors = append(answer.Errors, inspect.Problem{
			Code: codeMinISRUnknown, Target: "cluster",
			Message: fmt.Sprintf("%d partitions are omitted because their min.insync.replicas is unknown; see any warnings. "+
				"With ZooKeeper, topic configs are read only with --skip-topic-configs=false, which can block the brokers if ZooKeeper is down; --under-replicated needs none", unknown),
		})
	}
}

func (f leaderFilter) matches(p inspect.Partition) bool {
	notPreferred := f.notPreferred && p.NotPreferred()
	underReplicated := f.underReplicated && p.UnderReplicated
	underMinISR := f.underMinISR && p.UnderMinISR != nil && *p.UnderMinISR
	offline := f.offline && p.Offline
	return notPreferred || underReplicated || underMinISR || offline
}

func leadersTable(t *output.Table, rows []inspect.Partition) {
	t.OmitIfAll(output.Unknown, "ELR", "LAST-ELR", "OFFLINE-REPLICAS")
	t.Row("TOPIC", "PARTITION", "LEADER", "EPOCH", "PREFERRED", "REPLICAS", "ISR", "ELR", "LAST-ELR", "MIN-ISR", "OFFLINE-REPLICAS", "STATE")
	for _, p := range rows {
		t.Row(output.Name(p.Topic), strconv.Itoa(int(p.Partition)), output.Number(p.Leader), output.Number(p.LeaderEpoch), output.Number(p.Preferred),
			output.Numbers(p.Replicas), output.Numbers(p.ISR), output.Numbers(p.ELR), output.Numbers(p.LastKnownELR), output.Number(p.MinISR), output.Numbers(p.OfflineReplicas), leaderState(p))
	}
}

func leaderState(p inspect.Partition) string {
	var states []string
	switch {
	case p.Offline:
		return "offline"
	case p.UnderMinISR != nil && *p.UnderMinISR:
		states = append(states, "under-min-isr")
	case p.UnderReplicated:
		states = append(states, "under-replicated")
	}
	if len(p.AddingReplicas) > 0 {
		states = append(states, "reassigning")
	}
	if p.NotPreferred() {
		states = append(states, "not-preferred")
	}
	return cmp.Or(strings.Join(states, ","), "ok")
}
