package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
)

type resetFlags struct {
	to, by, fromGroup, fromFile, plan, undo string // one of them is given
	save, savePlan                          string
	topics                                  []string
	wait                                    time.Duration
	execute, anyway, whileItRuns            bool
}

func newGroupResetCommand(s *session) *cobra.Command {
	var flags resetFlags
	command := &cobra.Command{
		Use:   "reset GROUP (--to | --by | --from-group | --from-file | --plan | --undo) VALUE",
		Short: "Reset a group's offsets (dry run without --execute)",
		Long: `Preview an offset reset, with the number of records that each partition would reprocess
(AGAIN) or skip (SKIPPED). Add --execute to commit the new offsets and verify them.

  --to start, --to end       the log start offset or the log end offset
  --to 2026-01-31T12:00:00Z  the first record at or after that time, or else the log end
  --to 2h                    the same, for two hours ago
  --to 1500                  that offset
  --by -100, --by 100        relative to the committed offset
  --from-group billing       the committed offsets of another group
  --from-file offsets.csv    lines of topic,partition,offset, such as orders,0,1500; this is
                             the format of kafka-consumer-groups.sh

Without --topic, the reset covers every partition in the source group or file, or else every
partition that the group has committed. An out-of-range offset is clamped to the log. AGAIN
and SKIPPED count offsets, which can exceed the number of records.

The group must be empty; otherwise nothing changes, and the error lists its members. Stop
them first, and remove stopped static members with 'group remove-member'. --wait 5m waits for
them to leave.

--live resets a running group. groupctl joins the group and pauses it for a few seconds:
members finish their in-flight records, and then resume from the new offsets. Every member
must be a groupkit member.Member that supports this, and the group must not use KIP-848.
Otherwise nothing changes, and the error says why.

--save-plan FILE saves the preview, and --plan FILE --execute later commits exactly those
offsets. It fails if the group has committed since, or if an offset is now out of range,
unless you add --anyway.

--execute first saves the current offsets to a file (--save) and prints its name. --undo FILE
restores them. Add --topic to restore only some, for example if a topic was deleted since.

A reset does not rewind the state of applications such as Kafka Streams and Flink. groupctl
warns if it recognizes one.

The exit code is 5 if some offsets were not reset.

Needs DESCRIBE on the group and its topics. --execute also needs READ on both. Undoing a
partition's first commit needs DELETE on the group.`,
		Example: `  groupctl -b localhost:9092 group reset orders --to 2h
  groupctl -b localhost:9092 group reset orders --to start --topic orders:0,3 --execute
  groupctl -b localhost:9092 group reset orders --to 2h --save-plan plan.json
  groupctl -b localhost:9092 group reset orders --plan plan.json --execute --wait 5m
  groupctl -b localhost:9092 group reset orders --to 2h --live --execute
  groupctl -b localhost:9092 group reset orders --undo orders-20260131T120000.000Z.json --execute`,
		Annotations: map[string]string{schemaAnnotation: "group-reset"},
		Args:        oneGroup,
	}
	executeFlag(command, &flags.execute, "commit the new offsets")
	command.Flags().StringVar(&flags.to, "to", "", "reset to start, end, an offset, a time, or a duration ago such as 2h")
	command.Flags().StringVar(&flags.by, "by", "", "shift the committed offsets by this number, such as -100")
	command.Flags().StringVar(&flags.fromGroup, "from-group", "", "copy the committed offsets of this group")
	command.Flags().StringVar(&flags.fromFile, "from-file", "", "read the offsets from this file, with topic,partition,offset on each line")
	command.Flags().StringVar(&flags.plan, "plan", "", "read the offsets from a plan saved by --save-plan or -o json")
	command.Flags().BoolVar(&flags.anyway, "anyway", false, "with --plan, proceed even if the group has committed since")
	command.Flags().StringVar(&flags.savePlan, "save-plan", "", "save the plan to this new file, for --plan")
	command.Flags().DurationVar(&flags.wait, "wait", 0, "how long to wait for members to leave, such as 5m; with --live, for their handlers to finish (default 1m)")
	command.Flags().BoolVar(&flags.whileItRuns, "live", false, "reset a running group, pausing its members for a few seconds")
	command.Flags().StringVar(&flags.undo, "undo", "", "restore the offsets that an earlier reset saved in this file")
	command.Flags().StringVar(&flags.save, "save", "", "save the current offsets to this new file (default: ./GROUP-TIME.json)")
	command.Flags().StringArrayVar(&flags.topics, "topic", nil, "only this topic, or some of its partitions as TOPIC:0,3; repeatable")
	onlyByHand(command, "to", "by", "from-group", "from-file", "plan", "anyway", "save-plan", "wait", "live", "undo", "save", "topic")
	command.RunE = func(command *cobra.Command, args []string) error { return reset(command, s, flags, args[0]) }
	return command
}

func reset(command *cobra.Command, s *session, flags resetFlags, group string) error {
	plan, err := flags.planner(group, time.Now())
	if err != nil {
		return err
	}
	plan = flags.live(plan)
	planned, saved, acted := false, false, ""
	err = answer(command, s, question[*act.Reset]{
		askClient: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*act.Reset], error) {
			actor := s.actor(client)
			reply, err := plan(ctx, actor)
			if err == nil && flags.wait > 0 && slices.ContainsFunc(reply.Errors, func(p inspect.Problem) bool { return p.Code == act.CodeGroupNotEmpty }) {
				if err := s.awaitEmpty(command.Context(), actor, group, flags.wait); err != nil {
					return failed(reply, err)
				}
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(command.Context(), s.timeout) // that of before is over
				defer cancel()
				reply, err = plan(ctx, actor)
			}
			if err == nil && flags.savePlan != "" {
				if saved, err = savePlan(flags.savePlan, schemaOf(command), reply); err != nil {
					return failed(reply, err)
				}
			}
			if err != nil || reply.Data == nil || len(reply.Data.Partitions) == 0 || !flags.execute {
				planned = err == nil && len(reply.Errors) == 0
				return reply, err
			}
			reply, err = flags.carryOut(ctx, command, actor, reply, func(before act.SavedOffsets) error {
				path, err := saveOffsets(flags.save, before)
				if err == nil {
					s.say("saved the current offsets; to restore them: " + s.command("reset", group, flags.executing("--undo", path)...))
					acted = fmt.Sprintf("tried to reset the group %q", group)
				}
				return err
			})
			if err == nil && acted != "" {
				done := 0
				for _, p := range reply.Data.Partitions {
					if p.Done {
						done++
					}
				}
				acted = fmt.Sprintf("reset the group %q in %d of %d partitions", group, done, len(reply.Data.Partitions))
			}
			return reply, err
		},
		hasData: func(r *act.Reset) bool { return r != nil && len(r.Partitions) > 0 },
		table:   func(t *table, r *act.Reset) { resetTable(t, r, flags.execute) },
	})
	switch {
	case acted != "":
		s.logAction(acted)
	case err == nil && saved:
		s.say("nothing was changed; to commit these offsets later: " + s.command("reset", group, flags.executing("--plan", flags.savePlan)...))
	case err == nil && flags.savePlan != "":
		s.say("no plan was saved, because of the errors")
	case err == nil && planned && s.exit == exitFound:
		s.say("nothing was changed; add --execute to commit these offsets")
	}
	return err
}

// failed is an answer that ends with an error of this machine or of a wait.
func failed(reply inspect.Answer[*act.Reset], err error) (inspect.Answer[*act.Reset], error) {
	problem, ok := errors.AsType[inspect.Problem](err)
	if !ok {
		problem = inspect.Problem{Code: inspect.CodeRequestFailed, Target: "group", Message: err.Error(), Cause: err}
	}
	reply.Errors = []inspect.Problem{problem}
	return reply, err
}

// awaitEmpty waits until the members of a group have left, and shows who is waited for.
func (s *session) awaitEmpty(ctx context.Context, actor *act.Actor, group string, most time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return actor.AwaitEmpty(ctx, group, func(left []inspect.Member) {
		const most = 3
		var ids []string
		for _, m := range left[:min(most, len(left))] {
			ids = append(ids, m.ID)
		}
		more := ""
		if len(left) > most {
			more = fmt.Sprintf(" and %d more", len(left)-most)
		}
		s.say(fmt.Sprintf("waiting for %s to leave: %s%s", counted(len(left), "member"), names(ids), more))
	})
}

type resetPlanner func(context.Context, *act.Actor) (inspect.Answer[*act.Reset], error)

// planner reads the flags and the file that they name.
func (f resetFlags) planner(group string, now time.Time) (resetPlanner, error) {
	given := 0
	for _, value := range []string{f.to, f.by, f.fromGroup, f.fromFile, f.plan, f.undo} {
		if value != "" {
			given++
		}
	}
	switch {
	case given != 1:
		return nil, &usageError{"use exactly one of --to, --by, --from-group, --from-file, --plan and --undo; see 'groupctl group reset --help'"}
	case f.anyway && f.plan == "":
		return nil, &usageError{"--anyway needs --plan; add --plan or remove --anyway"}
	case f.savePlan != "" && f.execute:
		return nil, &usageError{"--save-plan saves a plan to execute later; remove --execute"}
	case f.wait < 0:
		return nil, &usageError{"--wait cannot be negative; use a duration such as 5m"}
	}
	partitions, err := parsePartitions(f.topics)
	if err != nil {
		return nil, err
	}
	if f.undo != "" {
		before, err := readOffsets(f.undo, group)
		if err == nil && len(partitions) > 0 {
			before.Offsets, err = pickOffsets(before.Offsets, partitions)
		}
		return func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Reset], error) {
			return a.PlanUndo(ctx, before)
		}, err
	}
	if f.plan != "" {
		plan, err := readPlan(f.plan, group)
		if err == nil && len(partitions) > 0 {
			err = &usageError{"--plan cannot be limited to some partitions; remove --topic, or save a new plan for them"}
		}
		return func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Reset], error) {
			return a.PlanAgain(ctx, plan, f.anyway || f.whileItRuns) // such a group always commits
		}, err
	}
	position, err := f.position(group, now)
	return func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Reset], error) {
		return a.PlanReset(ctx, group, position, partitions...)
	}, err
}

func (f resetFlags) position(group string, now time.Time) (act.Position, error) {
	if f.fromGroup != "" {
		return act.ToGroup(f.fromGroup), nil
	}
	if f.fromFile != "" {
		return positionsIn(f.fromFile, group)
	}
	if f.by != "" {
		n, err := strconv.ParseInt(f.by, 10, 64)
		if err != nil {
			return act.Position{}, &usageError{fmt.Sprintf("invalid --by %q: use an integer, such as -100", f.by)}
		}
		return act.ShiftBy(n), nil
	}
	switch f.to {
	case "start":
		return act.ToStart(), nil
	case "end":
		return act.ToEnd(), nil
	}
	if offset, err := strconv.ParseUint(f.to, 10, 63); err == nil {
		return act.ToOffset(int64(offset)), nil
	}
	at, err := sinceFlag(f.to, now)
	if err != nil {
		return act.Position{}, &usageError{fmt.Sprintf("invalid --to %q: use start, end, an offset such as 1500, a time such as 2026-01-31T12:00:00Z, or a duration such as 2h; for a relative offset, use --by", f.to)}
	}
	return act.ToTime(at), nil
}

func resetTable(t *table, r *act.Reset, executed bool) {
	head := []string{"TOPIC", "PARTITION", "START", "END", "COMMITTED", "TO", "AGAIN", "SKIPPED"}
	if executed {
		head = append(head, "DONE")
	}
	t.row(head...)
	for _, p := range r.Partitions {
		cells := []string{name(p.Topic), strconv.Itoa(int(p.Partition)), strconv.FormatInt(p.Start, 10), strconv.FormatInt(p.End, 10),
			p.From.String(), p.To.String(), number(p.Again), number(p.Skipped)}
		if executed {
			cells = append(cells, yesNo(&p.Done))
		}
		t.row(cells...)
	}
}
