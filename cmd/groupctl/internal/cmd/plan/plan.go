// Package plan implements 'groupctl plan', which previews partition assignments for a live group or
// from a file.
package plan

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/parse"
)

type planFlags struct {
	input  string
	settle bool

	assignors  []string
	weights    string
	addMembers int
	remove     []string
	svg        string

	perTopic, racks, followers bool
	racksFirst                 bool
	tolerance                  float64
	maxMoves                   int
	coPartition, pins          []string
	hasBalancedFlag            bool
}

// maxAddedMembers limits --add-members. It is larger than any real group.
const maxAddedMembers = 10_000

// NewCommand returns the plan command.
func NewCommand(s *session.Session) *cobra.Command {
	var flags planFlags
	command := &cobra.Command{
		Use:   "plan GROUP | --input FILE",
		Short: "Preview a partition assignment, for a live group or from a file",
		Long: `Preview a partition assignment: which member would own each partition, which partitions would
move, and how balanced the result is. Nothing is changed.

With a GROUP, the input is the live group: its members, subscriptions, current assignment, and
the racks of members and replicas. Classic and KIP-848 groups are supported. --add-members and
--remove simulate membership changes, and --svg draws the assignment before and after.

--weights sets the weight of each partition: its measured load, its consumer lag, or equal
weights. The default is load for a group with member.Config.AutoBalance, and otherwise equal.
Load is used as reported, so the partitions of a slow member look heavier.

With --input, each line of the file describes a group in JSON. The command writes one result
per line, in the same order and without the -o json envelope. docs/reference/input-formats.md
describes the format.
An invalid line produces a result with an "error" field; processing continues, and
the exit code is 1.

--pin prefers a static member, or members with a label, for some partitions. For example,
--pin orders=label:tier=gold prefers members labeled tier=gold for all of orders, and
--pin orders:0,2-5=instance:worker-a prefers worker-a for those five partitions. If no such
member can take a partition, another member gets it, and the pin counts as unmet.

Assignors:
` + strings.Join(offline.Assignors(), ", ") + `.
--per-topic, --racks, --follower-fetching, --tolerance, --max-moves, --co-partition and
--pin apply only to balanced. --racks-first also applies to default and cooperative-sticky,
where it previews kgo.BalanceRacks.

Without --assignor, plan runs the group's own assignor, and for a cooperative-sticky group
assumes groupkit's default. It runs balanced instead, and says so, if the group's assignor is
not built in, or if there are weights or flags for balanced.

Needs DESCRIBE on the group and on the topics.`,
		Example: `  groupctl -b localhost:9092 plan orders --add-members 2
  groupctl -b localhost:9092 plan orders --assignor balanced --assignor range --weights lag --svg orders.svg
  groupctl -b localhost:9092 plan orders --pin 'orders:0-3=label:tier=gold'
  groupctl plan --input problems.jsonl --settle`,
		Annotations: map[string]string{output.SchemaAnnotation: "plan"},
		Args:        cobra.ArbitraryArgs,
	}
	set := command.Flags()
	set.StringVar(&flags.input, "input", "", "read problems as JSON Lines from this file, or from standard input with -")
	set.BoolVar(&flags.settle, "settle", false, "also show a cooperative group's final assignment, and how many rebalances it takes")
	set.StringArrayVar(&flags.assignors, "assignor", nil, "the assignor to run; repeatable (default: the group's own)")
	set.StringVar(&flags.weights, "weights", "", "partition weights: load, lag or equal (default: load if the group reports it, else equal)")
	set.IntVar(&flags.addMembers, "add-members", 0, "simulate this many new members, subscribed to all of the group's topics")
	set.StringArrayVar(&flags.remove, "remove", nil, "simulate this member leaving, by full or shortened member id or by instance id; repeatable")
	set.StringVar(&flags.svg, "svg", "", "write an SVG of the assignment before and after to this file")
	set.BoolVar(&flags.perTopic, "per-topic", true, "also balance each topic separately")
	set.BoolVar(&flags.racks, "racks", true, "prefer partitions whose leader is in the member's rack")
	set.BoolVar(&flags.racksFirst, "racks-first", false, "move partitions to members in their leader's rack, as far as balance allows; needs equal weights")
	set.BoolVar(&flags.followers, "follower-fetching", false, "members fetch from any replica in their rack (KIP-392)")
	set.Float64Var(&flags.tolerance, "tolerance", assign.DefaultTolerance, "how far a member's load may deviate from its fair share before partitions move, as a fraction; 0 is exact")
	set.IntVar(&flags.maxMoves, "max-moves", 0, "maximum number of partitions to move (default: unlimited)")
	set.StringArrayVar(&flags.coPartition, "co-partition", nil, "topics whose same-numbered partitions go to the same member, such as orders,payments; repeatable")
	set.StringArrayVar(&flags.pins, "pin", nil, "prefer some members for partitions, such as orders:0,2-5=instance:worker-a or orders=label:tier=gold; repeatable")
	command.RunE = func(command *cobra.Command, args []string) error {
		if command.Flags().Changed("input") {
			if err := checkOfflineFlags(command, args); err != nil {
				return err
			}
			return planOffline(command.Context(), s, flags)
		}
		if len(args) != 1 {
			return exit.Usagef("'%s' needs one group or --input, not %d groups; see '%s --help'", command.CommandPath(), len(args), command.CommandPath())
		}
		if err := flags.check(command); err != nil {
			return err
		}
		flags.hasBalancedFlag = hasBalancedFlag(command)
		options, err := flags.options()
		if err != nil {
			return err
		}
		return planLive(command, s, args[0], flags, options)
	}
	return command
}

// checkOfflineFlags rejects the arguments and flags that do not apply to --input.
func checkOfflineFlags(command *cobra.Command, args []string) error {
	if len(args) > 0 {
		return exit.Usagef("use a group or --input, not both; got the group %q", args[0])
	}
	for _, name := range []string{
		"assignor", "weights", "add-members", "remove", "svg", "per-topic", "racks", "racks-first", "follower-fetching",
		"tolerance", "max-moves", "co-partition", "pin",
	} {
		if command.Flags().Changed(name) {
			return exit.Usagef("--%s is for a live group; with --input, set it in each input line", name)
		}
	}
	return nil
}

func (f planFlags) check(command *cobra.Command) error {
	if !slices.Contains([]string{"", "load", "lag", "equal"}, f.weights) {
		return exit.Usagef("invalid --weights %q: use load, lag or equal", f.weights)
	}
	if f.addMembers < 0 || f.addMembers > maxAddedMembers {
		return exit.Usagef("invalid --add-members %d: use a number from 0 to %d", f.addMembers, maxAddedMembers)
	}
	if command.Flags().Changed("max-moves") && f.maxMoves < 1 {
		return exit.Usagef("invalid --max-moves %d: use 1 or more, or omit it for no limit", f.maxMoves)
	}
	if command.Flags().Changed("svg") && f.svg == "" {
		return exit.Usagef("--svg is empty; pass a file name")
	}
	return nil
}

// options validates the flags and converts them to assignor options.
func (f planFlags) options() (offline.Options, error) {
	o := offline.Options{
		PerTopic: f.perTopic, Racks: f.racks, RacksFirst: f.racksFirst, FollowerFetching: f.followers,
		Tolerance: f.tolerance, MaxMoves: f.maxMoves,
	}
	for _, group := range f.coPartition {
		topics := strings.Split(group, ",")
		if len(topics) < 2 || slices.Contains(topics, "") {
			return o, exit.Usagef("--co-partition %q needs two topics or more, such as orders,payments", group)
		}
		o.CoPartition = append(o.CoPartition, topics)
	}
	for _, text := range f.pins {
		pin, ok := parsePin(text)
		if !ok {
			return o, exit.Usagef("invalid --pin %q: use TOPIC=instance:NAME or TOPIC=label:KEY=VALUE, with TOPIC:0,2-5 for some partitions", text)
		}
		o.Pins = append(o.Pins, pin)
	}
	for _, assignor := range append([]string{"balanced"}, f.assignors...) { // checks the options even without --assignor
		if _, err := offline.Build(assignor, o); err != nil {
			return o, exit.Usagef("%v", err)
		}
	}
	return o, nil
}

// parsePin parses TOPIC[:PARTITIONS]=instance:NAME or TOPIC[:PARTITIONS]=label:KEY=VALUE. Topic names
// cannot contain a colon or an equals sign.
func parsePin(text string) (assign.Pin, bool) {
	selection, owner, found := strings.Cut(text, "=")
	topic, partitions, err := parse.TopicPartitions(selection)
	pin := assign.Pin{Topic: topic, Partitions: partitions}
	if !found || err != nil {
		return pin, false
	}
	kind, name, _ := strings.Cut(owner, ":")
	switch kind {
	case "instance":
		pin.Instance = name
	case "label":
		pin.Label = name
		if !strings.Contains(name, "=") {
			return pin, false
		}
	}
	return pin, pin.Instance != "" || pin.Label != ""
}
