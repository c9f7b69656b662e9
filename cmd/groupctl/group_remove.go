package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
)

func newGroupDeleteCommand(s *session) *cobra.Command {
	var execute bool
	command := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a group and its offsets (dry run without --execute)",
		Long: `Show a group and the committed offsets that would be deleted with it. Add --execute to delete
it. This cannot be undone: consumers that rejoin start from their auto.offset.reset position.

The group must be empty; otherwise the error lists its members. Stop them first, and remove
stopped static members with 'group remove-member'.

Needs DESCRIBE on the group and its topics. --execute also needs DELETE on the group.`,
		Example: `  groupctl -b localhost:9092 group delete orders
  groupctl -b localhost:9092 group delete orders --execute`,
		Annotations: map[string]string{schemaAnnotation: "group-delete"},
		Args:        oneGroup,
	}
	executeFlag(command, &execute, "delete the group")
	command.RunE = func(command *cobra.Command, args []string) error {
		return remove(command, s, execute, removal{
			preview: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.PreviewDeleteGroup(ctx, args[0])
			},
			execute: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.DeleteGroup(ctx, args[0])
			},
			hasData: func(*act.Removal) bool { return true },
			how:     "add --execute to delete the group",
			did: func(r *act.Removal) string {
				return fmt.Sprintf("deleted the group %q with %d committed offsets", r.Group, len(r.Offsets))
			},
		})
	}
	return command
}

func newGroupDeleteOffsetsCommand(s *session) *cobra.Command {
	var execute bool
	var topics []string
	command := &cobra.Command{
		Use:   "delete-offsets GROUP --topic TOPIC[:PARTITION,...]",
		Short: "Delete a group's offsets for a topic (dry run without --execute)",
		Long: `Show a group's committed offsets for a topic, or for some of its partitions. Add --execute to
delete them. The group then has no lag on those partitions, and consumers that subscribe again
start from their auto.offset.reset position.

No member may be subscribed to the topic; otherwise the error lists those members. The exit
code is 3 if there are no such offsets.

Needs DESCRIBE on the group and its topics. --execute also needs DELETE on the group and READ
on the topic.`,
		Example: `  groupctl -b localhost:9092 group delete-offsets orders --topic returns
  groupctl -b localhost:9092 group delete-offsets orders --topic returns:0,3 --execute`,
		Annotations: map[string]string{schemaAnnotation: "group-delete-offsets"},
		Args:        oneGroup,
	}
	executeFlag(command, &execute, "delete the offsets")
	command.Flags().StringArrayVar(&topics, "topic", nil, "the topic, or some of its partitions as TOPIC:0,3; repeatable")
	onlyByHand(command, "topic")
	command.RunE = func(command *cobra.Command, args []string) error {
		if len(topics) == 0 {
			return &usageError{"--topic is required; to delete the group with all its offsets, use 'group delete'"}
		}
		partitions, err := parsePartitions(topics)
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
			how:     "add --execute to delete these offsets",
			did: func(r *act.Removal) string {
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

func newGroupRemoveMemberCommand(s *session) *cobra.Command {
	var execute bool
	var instances, members []string
	command := &cobra.Command{
		Use:   "remove-member GROUP --instance INSTANCE | --member ID",
		Short: "Remove stopped members from a group (dry run without --execute)",
		Long: `Show the members with the given instance ids (group.instance.id) or member ids. Add --execute
to remove them, so that their partitions are reassigned immediately.

Use this for stopped members, such as static members, that would keep their partitions until
their session times out. Stop the member first, because a running member rejoins.

'group describe -o wide' shows instance ids and full member ids. Classic and consumer groups
are supported. The exit code is 3 if the group has no such member.

Needs DESCRIBE on the group and its topics. --execute also needs READ on the group.`,
		Example: `  groupctl -b localhost:9092 group remove-member orders --instance web-3
  groupctl -b localhost:9092 group remove-member orders --instance web-3 --execute`,
		Annotations: map[string]string{schemaAnnotation: "group-remove-member"},
		Args:        oneGroup,
	}
	executeFlag(command, &execute, "remove the members")
	command.Flags().StringArrayVar(&instances, "instance", nil, "the group.instance.id of a static member; repeatable")
	command.Flags().StringArrayVar(&members, "member", nil, "a full member id; repeatable")
	onlyByHand(command, "instance", "member")
	command.RunE = func(command *cobra.Command, args []string) error {
		var named []act.MemberName
		for _, id := range instances {
			named = append(named, act.Instance(id))
		}
		for _, id := range members {
			named = append(named, act.MemberID(id))
		}
		if len(named) == 0 || slices.Contains(append(instances, members...), "") {
			return &usageError{"--instance or --member is required; 'group describe -o wide' shows both"}
		}
		return remove(command, s, execute, removal{
			preview: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.PreviewRemoveMembers(ctx, args[0], named...)
			},
			execute: func(ctx context.Context, a *act.Actor) (inspect.Answer[*act.Removal], error) {
				return a.RemoveMembers(ctx, args[0], named...)
			},
			hasData: func(r *act.Removal) bool { return len(r.Members) > 0 },
			how:     "add --execute to remove these members",
			did: func(r *act.Removal) string {
				var done []string
				for _, m := range r.Members {
					if m.Done {
						done = append(done, m.ID)
					}
				}
				return fmt.Sprintf("removed %d of %d members of the group %q: %s", len(done), len(r.Members), r.Group, names(done))
			},
		})
	}
	return command
}

// removal is a command that removes something from a group.
type removal struct {
	preview, execute func(context.Context, *act.Actor) (inspect.Answer[*act.Removal], error)
	// hasData is whether there is something to remove.
	hasData func(*act.Removal) bool
	how     string                    // what --execute does
	did     func(*act.Removal) string // the line of log
}

func remove(command *cobra.Command, s *session, execute bool, of removal) error {
	inTheWay, acted := false, ""
	err := answer(command, s, question[*act.Removal]{
		askClient: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*act.Removal], error) {
			if !execute {
				reply, err := of.preview(ctx, s.actor(client))
				inTheWay = slices.ContainsFunc(reply.Errors, func(p inspect.Problem) bool {
					return p.Code == act.CodeGroupNotEmpty || p.Code == act.CodeSubscribed
				})
				return reply, err
			}
			reply, err := of.execute(ctx, s.actor(client))
			if err == nil && reply.Data != nil && of.hasData(reply.Data) {
				acted = of.did(reply.Data)
			}
			return reply, err
		},
		hasData: func(r *act.Removal) bool { return r != nil && of.hasData(r) },
		table:   func(t *table, r *act.Removal) { removalTable(t, r, execute) },
	})
	switch {
	case acted != "":
		s.logAction(acted)
	case err == nil && !execute && !inTheWay && (s.exit == exitFound || s.exit == exitPartial):
		s.say("nothing was changed; " + of.how)
	}
	return err
}

func removalTable(t *table, r *act.Removal, executed bool) {
	row := func(done string, cells ...string) {
		if executed {
			cells = append(cells, done)
		}
		t.row(cells...)
	}
	t.row("GROUP", "TYPE", "STATE")
	t.row(name(r.Group), nameOr(r.Type), nameOr(r.State))
	if len(r.Offsets) > 0 {
		t.gap()
		row("DELETED", "TOPIC", "PARTITION", "COMMITTED")
		for _, o := range r.Offsets {
			row(yesNo(&o.Done), name(o.Topic), strconv.Itoa(int(o.Partition)), strconv.FormatInt(o.Offset, 10))
		}
	}
	if len(r.Members) > 0 {
		t.gap()
		row("REMOVED", "MEMBER", "INSTANCE", "CLIENT", "HOST")
		for _, m := range r.Members {
			row(yesNo(&m.Done), name(m.ID), nameOr(m.Instance), name(m.ClientID), name(strings.TrimPrefix(m.Host, "/")))
		}
	}
}
