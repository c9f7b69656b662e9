package main

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/internal/shell"
)

func newDeadLettersReplayCommand(s *session) *cobra.Command {
	var flags letterFlags
	var request deadletters.Request
	var execute bool
	var rate float64
	command := &cobra.Command{
		Use:   "replay TOPIC",
		Short: "Send dead letters back to the group that failed: show which, or do it with --execute",
		Long: `Show how many dead letters would be sent back, and where to. With --execute, send them.

By default they reach only the group that could not handle them, by a topic of its own: its
name and ".replay". Members of groupkit read it if it is the ReplayTopic of their Config, and
other clients if they subscribe to it. If the group does not read it, nothing is sent. --to-origin
sends letters to the topics that they came from instead, and names the other groups that get them.

` + letterFlagsHelp + `

It notes how far it is in the offsets of a group of its own. So the same command goes on after
it was killed, and sends a batch of 500 letters twice at most. Later it sends what is new. A
letter that has come back --max-replays times is left.

The exit code is 5 if not all was sent. Needs DESCRIBE and READ on the topic, and DESCRIBE on
the groups and the topics to send to; with --execute also WRITE on those, and READ on the
groups whose names begin with TOPIC.replay-.`,
		Example: `  groupctl -b localhost:9092 dead-letters replay orders.dead --error timeout
  groupctl -b localhost:9092 dead-letters replay orders.dead --group billing --rate 100 --execute`,
		Annotations: map[string]string{schemaAnnotation: "dead-letters-replay"},
		Args:        oneTopic,
	}
	executeFlag(command, &execute, "send the letters")
	flags.addTo(command)
	// A replay refuses durations, because they would select other letters when it resumes.
	command.Flags().Lookup("since").Usage = "only those that became dead letters since this time, such as 2026-01-31T12:00:00Z"
	command.Flags().Lookup("until").Usage = "only those that became dead letters before this time, such as 2026-01-31T12:00:00Z"
	command.Flags().Float64Var(&rate, "rate", 0, "send so many letters a second at most (default: as fast as the brokers take them)")
	command.Flags().Int64Var(&request.MaxReplays, "max-replays", deadletters.DefaultReplays, "leave letters that were sent back so often")
	command.Flags().StringVar(&request.ReplayTopic, "replay-topic", "", "send to this topic (default: the name of the group and .replay)")
	command.Flags().BoolVar(&request.ToOrigin, "to-origin", false, "send to the topics that the letters came from, where all groups get them")
	command.Flags().StringVar(&request.Group, "unnamed-to", "", "the group of letters that do not name theirs")
	onlyByHand(command, "rate", "max-replays", "replay-topic", "to-origin", "unnamed-to")
	command.RunE = func(command *cobra.Command, args []string) error {
		now := time.Now()
		var err error
		if request.Filter, err = flags.filter(now); err != nil {
			return err
		}
		for flag, at := range map[string]time.Time{"since": request.Filter.Since, "until": request.Filter.Until} {
			if given := command.Flag(flag).Value.String(); given != "" && !strings.Contains(given, "T") {
				return &usageError{fmt.Sprintf("--%s %s moves with the clock, and a replay that was killed could not go on; give --%s %s", flag, given, flag, at.UTC().Format(time.RFC3339))}
			}
		}
		switch {
		case rate < 0 || math.IsNaN(rate) || math.IsInf(rate, 0):
			return &usageError{fmt.Sprintf("--rate is %v; give a number of letters a second, or leave it out", rate)}
		case request.MaxReplays < 1:
			return &usageError{fmt.Sprintf("--max-replays is %d; give 1 or more", request.MaxReplays)}
		case request.ToOrigin && request.ReplayTopic != "":
			return &usageError{"--to-origin and --replay-topic name two places to send letters to; give one"}
		}
		return replay(command, s, args[0], request, execute, rate)
	}
	return command
}

func replay(command *cobra.Command, s *session, topic string, request deadletters.Request, execute bool, rate float64) error {
	client, err := s.connect(command.Context())
	if err != nil {
		return err
	}
	defer client.Close()
	plan, err := planReplay(command.Context(), s.timeout, s.letters(client, topic, offsetsRead), request)
	acts := execute && err == nil && len(plan.Errors) == 0 && plan.Data != nil && plan.Data.Letters > 0
	if acts {
		for _, p := range plan.Warnings { // while it can be interrupted
			s.warn(p.Message)
		}
		plan, err = s.letters(client, topic, "sent %d of %d letters").Replay(command.Context(), plan, rate)
	}
	planned := err == nil && len(plan.Errors) == 0 && plan.Data != nil
	err = conclude(command, s, question[*deadletters.Replay]{
		hasData: func(r *deadletters.Replay) bool { return r != nil },
		table:   func(t *table, r *deadletters.Replay) { replayTable(t, r, len(plan.Errors) == 0) },
	}, plan, err)
	switch {
	case acts && plan.Data != nil:
		s.logAction(fmt.Sprintf("sent %d of %d dead letters back by: %s", plan.Data.Sent, plan.Data.Letters, replayCommand(command, topic)))
	case planned && plan.Data.Letters > 0:
		s.say("nothing was sent; --execute sends these letters")
	}
	return err
}

// planReplay takes as long as it needs to read the topic, and no longer than the timeout to find out
// that there is none.
func planReplay(ctx context.Context, timeout time.Duration, letters *deadletters.Topic, request deadletters.Request) (inspect.Answer[*deadletters.Replay], error) {
	short, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	nothing := deadletters.Filter{At: []deadletters.Place{{Partition: -1}}}
	if found, err := letters.Find(short, nothing, 1); err != nil || found.Data == nil {
		return inspect.Answer[*deadletters.Replay]{ClusterID: found.ClusterID, ObservedAt: found.ObservedAt, Warnings: found.Warnings, Errors: found.Errors}, err
	}
	return letters.PlanReplay(ctx, request)
}

// replayCommand is what was asked for, without the connection.
func replayCommand(command *cobra.Command, topic string) string {
	words := []string{"dead-letters", "replay", topic}
	own := command.LocalNonPersistentFlags()
	command.Flags().Visit(func(flag *pflag.Flag) {
		if own.Lookup(flag.Name) == nil {
			return
		}
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			if value == "true" {
				words = append(words, "--"+flag.Name)
			} else {
				words = append(words, "--"+flag.Name, value)
			}
		}
	})
	return shell.Join(words...)
}

func replayTable(t *table, r *deadletters.Replay, whole bool) {
	if r.Letters == 0 && len(r.Routes) == 0 {
		if !whole {
			t.row("no dead letters can be sent")
			return
		}
		t.row("no dead letters to send")
		return
	}
	t.row("GROUP", "FROM", "TO", "LETTERS", "ALSO-READ-BY")
	t.leaveOut(unknown, "ALSO-READ-BY")
	for _, route := range r.Routes {
		t.row(nameOr(route.Group), name(route.From), name(route.To), strconv.FormatInt(route.Letters, 10), names(route.Others))
	}
}
