package group

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
)

const undoHelp = `--execute first saves the offsets to a file, so that 'group reset --undo' can restore them. If
saving fails, nothing is deleted; choose a writable place with --save. The offsets of share and
streams groups cannot be restored.`

func newDeleteCommand(s *session.Session) *cobra.Command {
	var execute bool
	var save string
	command := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a group and its offsets (dry run without --execute)",
		Long: `Show a group and the committed offsets that would be deleted with it. Add --execute to delete
it. Consumers that rejoin start from their auto.offset.reset position.

` + undoHelp + `

The group must be empty; otherwise the error lists its members. Stop them first, and remove
stopped static members with 'group remove-member'.

Needs DESCRIBE on the group and its topics. --execute also needs DELETE on the group.`,
		Example: `  groupctl -b localhost:9092 group delete orders
  groupctl -b localhost:9092 group delete orders --execute`,
		Annotations: map[string]string{output.SchemaAnnotation: "group-delete"},
		Args:        cmdline.OneGroup,
	}
	cmdline.ExecuteFlag(command, &execute, "delete the group")
	saveFlag(command, &save)
	command.RunE = func(command *cobra.Command, args []string) error {
		return remove(command, s, execute, removal{
			preview: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.PreviewDeleteGroup(ctx, args[0])
			},
			execute: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.DeleteGroup(ctx, args[0])
			},
			hasData: func(*act.Removal) bool { return true },
			save:    save,
			attempt: fmt.Sprintf("tried to delete the group %q", args[0]),
			hint:    "add --execute to delete the group",
			summary: func(r *act.Removal) string {
				return fmt.Sprintf("deleted the group %q with %s", r.Group, output.Count(len(r.Offsets), "committed offset"))
			},
		})
	}
	return command
}

func newDeleteOffsetsCommand(s *session.Session) *cobra.Command {
	var execute bool
	var save string
	var topics []string
	command := &cobra.Command{
		Use:   "delete-offsets GROUP --topic TOPIC[:PARTITION,...]",
		Short: "Delete a group's offsets for a topic (dry run without --execute)",
		Long: `Show a group's committed offsets for a topic, or for some of its partitions. Add --execute to
delete them. The group then has no lag on those partitions, and consumers that subscribe again
start from their auto.offset.reset position.

No member may be subscribed to the topic; otherwise the error lists those members. The exit
code is 3 if there are no such offsets. A share group must be empty, and takes only whole topics.

` + undoHelp + `

Needs DESCRIBE on the group and its topics. --execute also needs DELETE on the group and READ
on the topic.`,
		Example: `  groupctl -b localhost:9092 group delete-offsets orders --topic returns
  groupctl -b localhost:9092 group delete-offsets orders --topic returns:0,3 --execute`,
		Annotations: map[string]string{output.SchemaAnnotation: "group-delete-offsets"},
		Args:        cmdline.OneGroup,
	}
	cmdline.ExecuteFlag(command, &execute, "delete the offsets")
	saveFlag(command, &save)
	command.Flags().StringArrayVar(&topics, "topic", nil, "the topic, or some of its partitions as TOPIC:0,2-5; repeatable")
	cmdline.CommandLineOnly(command, "topic")
	command.RunE = func(command *cobra.Command, args []string) error {
		if len(topics) == 0 {
			return exit.Usagef("--topic is required; to delete the group with all its offsets, use 'group delete'")
		}
		partitions, err := cmdline.ParsePartitions(topics)
		if err != nil {
			return err
		}
		return remove(command, s, execute, removal{
			preview: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.PreviewDeleteOffsets(ctx, args[0], partitions...)
			},
			execute: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.DeleteOffsets(ctx, args[0], partitions...)
			},
			hasData: func(r *act.Removal) bool { return len(r.Offsets) > 0 },
			save:    save,
			attempt: fmt.Sprintf("tried to delete offsets of the group %q", args[0]),
			hint:    "add --execute to delete these offsets",
			summary: func(r *act.Removal) string {
				done := 0
				for _, o := range r.Offsets {
					if o.Done {
						done++
					}
				}
				return fmt.Sprintf("deleted %d of %d committed offsets of the group %q", done, len(r.Offsets), r.Group)
			},
		})
	}
	return command
}

func newRemoveMemberCommand(s *session.Session) *cobra.Command {
	var execute bool
	var instances, members []string
	command := &cobra.Command{
		Use:   "remove-member GROUP --instance INSTANCE | --member ID",
		Short: "Remove stopped members from a group (dry run without --execute)",
		Long: `Show the members with the given instance ids (group.instance.id) or member ids. Add --execute
to remove them, so that their partitions are reassigned immediately.

Use this for stopped members, such as static members, that would keep their partitions until
their session times out. Stop the member first, because a running member rejoins.

'group describe' shows instance ids and shortened member ids. Classic and consumer groups are
supported. The exit code is 3 if the group has no such member.

Needs DESCRIBE on the group and its topics. --execute also needs READ on the group.`,
		Example: `  groupctl -b localhost:9092 group remove-member orders --instance web-3
  groupctl -b localhost:9092 group remove-member orders --instance web-3 --execute`,
		Annotations: map[string]string{output.SchemaAnnotation: "group-remove-member"},
		Args:        cmdline.OneGroup,
	}
	cmdline.ExecuteFlag(command, &execute, "remove the members")
	command.Flags().StringArrayVar(&instances, "instance", nil, "the group.instance.id of a static member; repeatable")
	command.Flags().StringArrayVar(&members, "member", nil, "a member id, in full or as tables shorten it; repeatable")
	cmdline.CommandLineOnly(command, "instance", "member")
	command.RunE = func(command *cobra.Command, args []string) error {
		var named []act.MemberName
		for _, id := range instances {
			named = append(named, act.Instance(id))
		}
		for _, id := range members {
			named = append(named, act.MemberID(id))
		}
		if len(named) == 0 || slices.Contains(append(instances, members...), "") {
			return exit.Usagef("--instance or --member is required; 'group describe -o wide' shows both")
		}
		return remove(command, s, execute, removal{
			preview: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.PreviewRemoveMembers(ctx, args[0], named...)
			},
			execute: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.RemoveMembers(ctx, args[0], named...)
			},
			hasData: func(r *act.Removal) bool { return len(r.Members) > 0 },
			hint:    "add --execute to remove these members",
			summary: func(r *act.Removal) string {
				var done []string
				for _, m := range r.Members {
					if m.Done {
						done = append(done, m.ID)
					}
				}
				return fmt.Sprintf("removed %d of %d members of the group %q: %s", len(done), len(r.Members), r.Group, output.Names(done))
			},
		})
	}
	return command
}

// removal describes a command that removes a group, its offsets or its members.
type removal struct {
	preview, execute func(context.Context, *act.Actor) (inspect.Answer[*act.Removal], error)
	// hasData reports whether there is anything to remove.
	hasData func(*act.Removal) bool
	hint    string                    // printed after a dry run
	summary func(*act.Removal) string // logged after --execute
	attempt string                    // logged instead if a deletion was sent and failed
	save    string                    // the value of --save
}

func remove(command *cobra.Command, s *session.Session, execute bool, of removal) error {
	if err := checkNewFile("save", of.save); err != nil {
		return err
	}
	blocked, acted := false, ""
	err := session.Run(command, s, session.Query[*act.Removal]{
		Request: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*act.Removal], error) {
			if !execute {
				reply, err := of.preview(ctx, s.Actor(client))
				blocked = slices.ContainsFunc(reply.Errors, func(p inspect.Problem) bool {
					return p.Code == act.CodeGroupNotEmpty || p.Code == act.CodeSubscribed || p.Code == act.CodeWholeTopics
				})
				return reply, err
			}
			reply, err := of.execute(ctx, s.Actor(client).BeforeDelete(func(preview inspect.Answer[*act.Removal], before act.SavedOffsets) error {
				s.WarnBefore(preview.Warnings)
				err := saveDeleted(s, of.save, before)
				if err == nil {
					acted = of.attempt
				}
				return err
			}))
			if err == nil && reply.Data != nil && of.hasData(reply.Data) {
				acted = of.summary(reply.Data)
			}
			return reply, err
		},
		HasData: func(r *act.Removal) bool { return r != nil && of.hasData(r) },
		Table:   func(t *output.Table, r *act.Removal) { removalTable(t, r, execute) },
	})
	switch {
	case acted != "":
		s.LogAction(acted)
	case err == nil && !execute && !blocked && s.HasResult():
		s.Say("nothing was changed; " + of.hint)
	}
	return err
}

// saveDeleted writes the undo file of a deletion.
func saveDeleted(s *session.Session, save string, before act.SavedOffsets) error {
	if len(before.Offsets) == 0 {
		return nil
	}
	path, err := saveOffsets(save, before)
	if err != nil {
		return err
	}
	s.Say("saved the current offsets; to preview restoring them: " + s.GroupCommand("reset", before.Group, "--undo", path))
	return nil
}

func removalTable(t *output.Table, r *act.Removal, executed bool) {
	row := func(done string, cells ...string) {
		if executed {
			cells = append(cells, done)
		}
		t.Row(cells...)
	}
	t.Row("GROUP", "TYPE", "STATE")
	t.Row(output.Name(r.Group), output.OptionalName(r.Type), output.OptionalName(r.State))
	if len(r.Offsets) > 0 {
		t.Gap()
		row("DELETED", "TOPIC", "PARTITION", "COMMITTED")
		for _, o := range r.Offsets {
			row(output.YesNo(&o.Done), output.Name(o.Topic), strconv.Itoa(int(o.Partition)), strconv.FormatInt(o.Offset, 10))
		}
	}
	if len(r.Members) > 0 {
		t.Gap()
		row("REMOVED", "MEMBER", "INSTANCE", "CLIENT", "HOST")
		for _, m := range r.Members {
			row(output.YesNo(&m.Done), output.Name(m.ID), output.OptionalName(m.Instance), output.Name(m.ClientID), output.Name(strings.TrimPrefix(m.Host, "/")))
		}
	}
}
