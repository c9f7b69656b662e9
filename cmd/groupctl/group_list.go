package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

// What brokers of Kafka 4.4 and before call the types and states of groups.
var (
	groupTypes  = []string{"classic", "consumer", "share", "streams"}
	groupStates = []string{"Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Dead", "Unknown"}
)

func newGroupListCommand(s *session) *cobra.Command {
	var types, states []string
	var lag bool
	var topic string
	limits := limits{ofAll: true}
	command := &cobra.Command{
		Use:   "list",
		Short: "List groups of all types",
		Long: `List all groups with their type (classic, consumer, share or streams), state, assignor, member
count and coordinator. Filter with --type, --state and --topic. --topic matches groups that
have committed offsets or assigned partitions in that topic.

--lag adds consumer lag in records. If any group has lag, it also shows the AGE of the oldest
unprocessed record, and the time until retention can delete that record (LOST-IN). A trailing
+ means that the value is unknown for some partitions.

` + limitsHelp + `

Needs DESCRIBE on the groups or on the cluster; brokers silently omit unauthorized groups.
--lag, --max-lag, --max-age and --topic also need DESCRIBE on the groups' topics. A precise
AGE needs READ on those topics, and LOST-IN needs DESCRIBE_CONFIGS.`,
		Example: `  groupctl -b localhost:9092 group list
  groupctl -b localhost:9092 group list --type consumer,share --state Empty
  groupctl -b localhost:9092 group list --topic orders
  groupctl -b localhost:9092 group list --max-age 5m
  groupctl -b localhost:9092 -o json group list --lag | jq -r '.data[] | select(.lag.records > 1000) | .group'`,
		Annotations: map[string]string{schemaAnnotation: "group-list"},
		Args:        noArguments,
	}
	command.Flags().StringSliceVar(&types, "type", nil, "only groups of these types: classic, consumer, share, streams")
	command.Flags().StringSliceVar(&states, "state", nil, "only groups in these states, such as Stable or Empty")
	command.Flags().StringVar(&topic, "topic", "", "only groups that consume this topic")
	command.Flags().BoolVar(&lag, "lag", false, "show consumer lag, in records and as the age of the oldest record")
	limits.addTo(command)
	command.RunE = func(command *cobra.Command, _ []string) error {
		for _, t := range types {
			if !oneOf(&t, groupTypes) {
				return &usageError{fmt.Sprintf("unknown group type %q; use one or more of %s", t, strings.Join(groupTypes, ", "))}
			}
		}
		for _, state := range states {
			if !oneOf(&state, groupStates) {
				return &usageError{fmt.Sprintf("unknown group state %q; use one or more of %s", state, strings.Join(groupStates, ", "))}
			}
		}
		if topic == "" && command.Flags().Changed("topic") {
			return &usageError{"--topic is empty; pass a topic name, or omit the flag"}
		}
		if err := limits.check(); err != nil {
			return err
		}
		lag = lag || limits.given()
		return limits.conclude(s, answer(command, s, question[[]inspect.Group]{
			ask: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[[]inspect.Group], error) {
				answer, err := in.DescribeGroups(ctx, inspect.GroupDetails{Lag: lag, Age: lag, Topic: topic})
				answer.Data = slices.DeleteFunc(answer.Data, func(g inspect.Group) bool {
					return !oneOf(g.Type, types) || !oneOf(g.State, states)
				})
				if err == nil {
					limits.judge(&answer)
				}
				return answer, err
			},
			hasData: func(rows []inspect.Group) bool { return len(rows) > 0 },
			table: func(t *table, groups []inspect.Group) {
				switch {
				case len(groups) > 0:
				case len(types)+len(states)+len(topic) > 0:
					s.say("no matching group was found; brokers omit groups that you are not authorized to describe")
				default:
					s.say("no group was found; brokers omit groups that you are not authorized to describe, and list none briefly after a restart")
				}
				groupListTable(t, groups, lag)
			},
		}))
	}
	return command
}

// oneOf tells whether a value is among those wanted, whatever their case. Without any
// wanted, all are.
func oneOf(value *string, wanted []string) bool {
	if len(wanted) == 0 {
		return true
	}
	return value != nil && slices.ContainsFunc(wanted, func(w string) bool { return strings.EqualFold(w, *value) })
}

func groupListTable(t *table, groups []inspect.Group, lag bool) {
	head := []string{"GROUP", "TYPE", "STATE", "MEMBERS", "ASSIGNOR", "PROTOCOL", "COORDINATOR"}
	if lag {
		head = slices.Insert(head, 4, "LAG", "AGE", "LOST-IN")
		t.leaveOut("0s", "AGE")
		t.leaveOut(unknown, "LOST-IN")
	}
	usual := !slices.ContainsFunc(groups, func(g inspect.Group) bool { return !usualProtocol(g) })
	row := func(cells []string) {
		if protocol := slices.Index(head, "PROTOCOL"); usual && !t.wide {
			cells = slices.Concat(cells[:protocol], cells[protocol+1:])
		}
		t.row(cells...)
	}
	row(head)
	for _, g := range groups {
		cells := []string{name(g.Group), nameOr(g.Type), nameOr(g.State), memberCount(g), nameOr(g.Assignor), nameOr(g.ProtocolType), number(g.Coordinator)}
		if lag {
			cells = slices.Insert(cells, 4, groupLag(g), groupAge(g), groupLostIn(g))
		}
		row(cells)
	}
}

// usualProtocol tells whether the protocol of a group says no more than its type.
func usualProtocol(g inspect.Group) bool {
	switch {
	case g.Type == nil || g.ProtocolType == nil:
		return true
	case *g.Type == "classic":
		return *g.ProtocolType == "consumer" || *g.ProtocolType == ""
	}
	return *g.ProtocolType == *g.Type
}

func memberCount(g inspect.Group) string {
	if g.Members == nil {
		return unknown
	}
	return strconv.Itoa(len(g.Members))
}

// groupLag shows a sum that is not of all partitions with a plus, and none that is of none.
func groupLag(g inspect.Group) string {
	switch {
	case g.Lag == nil:
		return unknown
	case len(g.Lag.Partitions) > 0 && !slices.ContainsFunc(g.Lag.Partitions, func(p inspect.PartitionLag) bool { return p.Lag != nil }):
		return unknown
	case g.Lag.Unknown > 0:
		return strconv.FormatInt(g.Lag.Records, 10) + "+"
	}
	return strconv.FormatInt(g.Lag.Records, 10)
}

// groupAge shows the largest age that is known, with a plus if others are not.
func groupAge(g inspect.Group) string {
	if g.Lag == nil {
		return unknown
	}
	if g.Lag.Age != nil {
		return howLong(g.Lag.Age)
	}
	var most *watch.Millis
	for _, p := range g.Lag.Partitions {
		if p.Age != nil && (most == nil || *p.Age > *most) {
			most = p.Age
		}
	}
	if most == nil {
		return unknown
	}
	return howLong(most) + "+"
}

func groupLostIn(g inspect.Group) string {
	if g.Lag == nil {
		return unknown
	}
	return howLong(g.Lag.LostIn)
}

// howLong shows how long something takes in its two largest units, such as 42s, 3h5m or 6d.
func howLong(of *watch.Millis) string {
	if of == nil {
		return unknown
	}
	units := []struct {
		name string
		long time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}}
	d := of.Duration()
	for i, unit := range units {
		if d < unit.long {
			continue
		}
		text := fmt.Sprintf("%d%s", d/unit.long, unit.name)
		if i+1 < len(units) {
			if rest := d % unit.long / units[i+1].long; rest > 0 {
				text += fmt.Sprintf("%d%s", rest, units[i+1].name)
			}
		}
		return text
	}
	return "0s"
}
