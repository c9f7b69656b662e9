package root

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/clientfile"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

const (
	// completionTimeout bounds how long a shell waits for the brokers.
	completionTimeout = 2 * time.Second
	// maxCompletions limits the number of names offered.
	maxCompletions = 1000
)

// addCompletions registers shell completion for the global flags, and for group and topic names,
// which it requests from the brokers.
func addCompletions(s *session.Session, root *cobra.Command) {
	names := map[string]func(context.Context, *inspect.Inspector) []string{
		"group describe": groupNames, "group explain": groupNames, "group coordinator": groupNames, "group wait": groupNames,
		"group reset": groupNames, "group delete": groupNames, "group delete-offsets": groupNames, "group remove-member": groupNames,
		"offsets dump": groupNames, "plan": groupNames, "topic leaders": topicNames,
		"dead-letters list": topicNames, "dead-letters show": topicNames, "dead-letters replay": topicNames,
		"elect preferred": topicNames, "elect unclean": topicNames,
	}
	flagNames := map[string]map[string]func(context.Context, *inspect.Inspector) []string{
		"group list": {"topic": topicNames}, "group delete-offsets": {"topic": topicNames},
		"group reset": {"topic": topicNames, "from-group": groupNames},
	}
	cmdline.CompleteValues(root, "output", output.FormatTable, output.FormatWide, output.FormatJSON, output.FormatJSONLines)
	cmdline.CompleteValues(root, "sasl", clientfile.Mechanisms...)
	var add func(*cobra.Command)
	add = func(command *cobra.Command) {
		for flag, list := range flagNames[strings.TrimPrefix(command.CommandPath(), root.Name()+" ")] {
			_ = command.RegisterFlagCompletionFunc(flag, func(command *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
				return complete(command, s, list, nil, prefix), cobra.ShellCompDirectiveNoFileComp
			})
		}
		list := names[strings.TrimPrefix(command.CommandPath(), root.Name()+" ")]
		if command.RunE != nil && command.ValidArgsFunction == nil && command.Name() != "completion" {
			command.ValidArgsFunction = func(command *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
				list := list
				if command.Name() == "watch" {
					switch {
					case len(args) == 0:
						return []string{"elections", "groups"}, cobra.ShellCompDirectiveNoFileComp
					case args[0] == "elections":
						list = topicNames
					case args[0] == "groups":
						list = groupNames
					}
				}
				if list == nil || command.Flags().Changed("transactional-id") || command.Flags().Changed("share") {
					return nil, cobra.ShellCompDirectiveNoFileComp
				}
				return complete(command, s, list, args, prefix), cobra.ShellCompDirectiveNoFileComp
			}
		}
		for _, child := range command.Commands() {
			add(child)
		}
	}
	add(root)
	_ = root.RegisterFlagCompletionFunc("profile", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return s.Settings().ProfileNames(root), cobra.ShellCompDirectiveNoFileComp
	})
}

// complete returns the names that start with prefix and are not in given, or nil if the brokers do
// not respond.
func complete(command *cobra.Command, s *session.Session, list func(context.Context, *inspect.Inspector) []string, given []string, prefix string) []string {
	if err := s.Settings().Fill(command); err != nil {
		return nil // the unread settings may include a proxy
	}
	s.SetTimeout(min(s.Timeout(), completionTimeout))
	client, err := s.Connect(command.Context())
	if err != nil {
		return nil
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(command.Context(), s.Timeout())
	defer cancel()
	all := list(ctx, inspect.New(client, inspect.SkipMinISR()))
	all = slices.DeleteFunc(all, func(name string) bool {
		// Names with unprintable characters cannot be completed.
		return !strings.HasPrefix(name, prefix) || slices.Contains(given, name) || strings.HasPrefix(name, "-") || output.Printable(name) != name
	})
	return all[:min(len(all), maxCompletions)]
}

func groupNames(ctx context.Context, in *inspect.Inspector) []string {
	answer, _ := in.DescribeGroups(ctx, inspect.GroupDetails{}) // a partial list is still useful
	names := make([]string, len(answer.Data))
	for i, g := range answer.Data {
		names[i] = g.Group
	}
	return names
}

func topicNames(ctx context.Context, in *inspect.Inspector) []string {
	answer, _ := in.Partitions(ctx)
	var names []string
	for _, p := range answer.Data {
		names = append(names, p.Topic)
	}
	return slices.Compact(names)
}
