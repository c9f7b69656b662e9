package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
)

// letterFlags choose dead letters, in each command that is about them.
type letterFlags struct {
	text, origin, group string
	since, until        string
	at                  []string
	replayed            int64
}

const letterFlagsHelp = `Dead-letter records written by groupkit and by Spring Kafka are supported. Filters can be
combined. --error matches a substring of the error, in which # stands for any number or word,
as in the output of 'dead-letters list'.`

func (f *letterFlags) addTo(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&f.text, "error", "", "only records whose error contains this text")
	flags.StringVar(&f.origin, "origin", "", "only records from this original topic, partition or offset: TOPIC[:PARTITION[:OFFSET]]")
	flags.StringVar(&f.group, "group", "", "only records that failed in this group")
	flags.StringVar(&f.since, "since", "", "only records dead-lettered since this time, or this long ago, such as 2h")
	flags.StringVar(&f.until, "until", "", "only records dead-lettered before this time, or more than this long ago, such as 2h")
	flags.StringArrayVar(&f.at, "at", nil, "only this position in the dead-letter topic: PARTITION[:OFFSET]; repeatable")
	flags.Int64Var(&f.replayed, "replayed", 0, "only records that failed again after at least this many replays")
	onlyByHand(command, "error", "origin", "group", "since", "until", "at", "replayed")
}

func (f *letterFlags) filter(now time.Time) (deadletters.Filter, error) {
	filter := deadletters.Filter{Error: f.text, Group: f.group, MinReplays: f.replayed}
	var err error
	if filter.Since, err = letterTime("since", f.since, now); err != nil {
		return filter, err
	}
	if filter.Until, err = letterTime("until", f.until, now); err != nil {
		return filter, err
	}
	if f.origin != "" {
		topic, place, some := strings.Cut(f.origin, ":")
		if filter.Topic = topic; some {
			at, ok := parsePlace(place)
			if !ok || topic == "" {
				return filter, &usageError{fmt.Sprintf("invalid --origin %q: use TOPIC[:PARTITION[:OFFSET]], such as orders:3 or orders:3:1500", f.origin)}
			}
			filter.Partition, filter.Offset = &at.Partition, at.Offset
		}
	}
	for _, text := range f.at {
		at, ok := parsePlace(text)
		if !ok {
			return filter, &usageError{fmt.Sprintf("invalid --at %q: use PARTITION[:OFFSET] of the dead-letter topic, such as 3:1500", text)}
		}
		filter.At = append(filter.At, at)
	}
	return filter, nil
}

func letterTime(flag, text string, now time.Time) (time.Time, error) {
	at, err := sinceFlag(text, now)
	if err != nil {
		return at, &usageError{fmt.Sprintf("invalid --%s %q: use a duration such as 30m, or a time such as 2026-01-31T12:00:00Z", flag, text)}
	}
	return at, nil
}

// parsePlace reads PARTITION[:OFFSET].
func parsePlace(text string) (at deadletters.Place, ok bool) {
	number, offset, some := strings.Cut(text, ":")
	partition, err := strconv.ParseUint(number, 10, 31)
	if err != nil {
		return at, false
	}
	at.Partition = int32(partition)
	if some {
		n, err := strconv.ParseUint(offset, 10, 63)
		if err != nil {
			return at, false
		}
		signed := int64(n)
		at.Offset = &signed
	}
	return at, true
}

// place shows what parsePlace reads.
func place(at deadletters.Place) string {
	if at.Offset == nil {
		return strconv.Itoa(int(at.Partition))
	}
	return fmt.Sprintf("%d:%d", at.Partition, *at.Offset)
}

// oneTopic refuses a command line that does not name exactly one topic.
func oneTopic(command *cobra.Command, args []string) error {
	return needOne("dead-letter topic", command, args)
}

// letters returns the topic named, which says now and then what was done, such as "read %d of %d
// offsets".
func (s *session) letters(client *kgo.Client, topic, done string) *deadletters.Topic {
	const every = 2 * time.Second
	last := time.Now()
	return deadletters.In(client, topic, deadletters.OnProgress(func(part, all int64) {
		if now := time.Now(); now.Sub(last) >= every && part < all {
			last = now
			s.say(fmt.Sprintf(done, part, all))
		}
	}))
}

const offsetsRead = "read %d of %d offsets"

func newDeadLettersListCommand(s *session) *cobra.Command {
	var flags letterFlags
	command := &cobra.Command{
		Use:   "list TOPIC",
		Short: "Count dead-letter records by error, topic and group",
		Long: `Count the records in a dead-letter topic by error, original topic and consumer group.
EXAMPLE is the position of the newest record in each row; pass it to 'dead-letters show --at'.

` + letterFlagsHelp + `

The whole topic is read. If --timeout expires first, the counts are partial and the exit
code is 5.

Needs DESCRIBE and READ on the topic.`,
		Example: `  groupctl -b localhost:9092 dead-letters list orders.dead
  groupctl -b localhost:9092 dead-letters list orders.dead --since 2h --group billing --timeout 1m`,
		Annotations: map[string]string{schemaAnnotation: "dead-letters-list"},
		Args:        oneTopic,
	}
	flags.addTo(command)
	command.RunE = func(command *cobra.Command, args []string) error {
		filter, err := flags.filter(time.Now())
		if err != nil {
			return err
		}
		whole := true
		return answer(command, s, question[*deadletters.Counts]{
			askClient: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*deadletters.Counts], error) {
				reply, err := s.letters(client, args[0], offsetsRead).Count(ctx, filter)
				whole = len(reply.Errors) == 0
				return reply, err
			},
			hasData: func(c *deadletters.Counts) bool { return c != nil },
			table:   func(t *table, c *deadletters.Counts) { countsTable(t, c, whole) },
		})
	}
	return command
}

// noLetters says that there are none, or none in the part that was read.
func noLetters(t *table, none string, whole bool) {
	if !whole {
		none += " so far; the topic was only partly read"
	}
	t.row(none)
}

func countsTable(t *table, c *deadletters.Counts, whole bool) {
	if c.Letters == 0 {
		noLetters(t, "no dead letters", whole)
		return
	}
	t.row("LETTERS", "REPLAYED", "TOPIC", "GROUP", "FIRST", "LAST", "EXAMPLE", "ERROR")
	t.leaveOut("0", "REPLAYED")
	const most = 30
	for i, k := range c.Kinds {
		if i == most && !t.wide {
			t.row(fmt.Sprintf("and %d more rows; -o wide shows all", len(c.Kinds)-most))
			break
		}
		t.row(strconv.FormatInt(k.Letters, 10), strconv.FormatInt(k.Replayed, 10), nameOr(k.Topic), nameOr(k.Group),
			t.moment(k.First), t.moment(k.Last), place(k.Example), shortError(t, k.Error))
	}
}

// shortError shows the beginning of an error, and all of it in a wide table.
func shortError(t *table, text *string) string {
	const most = 100
	if text == nil {
		return unknown
	}
	if runes := []rune(*text); len(runes) > most && !t.wide {
		return printable(string(runes[:most])) + "…"
	}
	return printable(*text)
}
