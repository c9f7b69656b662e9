package deadletters

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
)

func newListCommand(s *session.Session) *cobra.Command {
	var flags filterFlags
	command := &cobra.Command{
		Use:   "list TOPIC",
		Short: "Count dead-letter records by error, topic and group",
		Long: `Count the records in a dead-letter topic by error, original topic and consumer group,
most frequent first. For a Java exception, ERROR is the root cause.
EXAMPLE is the position of the newest record in each row; pass it to 'dead-letters show --at'.

` + filterHelp + `

The whole topic is read. If --timeout expires first, the counts are partial and the exit
code is 5.

Needs DESCRIBE and READ on the topic.`,
		Example: `  groupctl -b localhost:9092 dead-letters list orders.dead
  groupctl -b localhost:9092 dead-letters list orders.dead --since 2h --group billing --timeout 1m`,
		Annotations: map[string]string{output.SchemaAnnotation: "dead-letters-list"},
		Args:        oneTopic,
	}
	flags.addTo(command)
	command.RunE = func(command *cobra.Command, args []string) error {
		filter, err := flags.filter(time.Now(), s.Warn)
		if err != nil {
			return err
		}
		warnOfEmptyFilters(command, s.Warn)
		complete := true
		return session.Run(command, s, session.Query[*deadletters.Counts]{
			Request: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*deadletters.Counts], error) {
				reply, err := openTopic(s, client, args[0], offsetsRead).Count(ctx, filter)
				complete = len(reply.Errors) == 0
				return reply, err
			},
			HasData: func(c *deadletters.Counts) bool { return c != nil },
			Table:   func(t *output.Table, c *deadletters.Counts) { countsTable(t, c, complete) },
		})
	}
	return command
}

// emptyRow prints that no records were found, and whether the topic was only partly read.
func emptyRow(t *output.Table, none string, complete bool) {
	if !complete {
		none += " so far; the topic was only partly read"
	}
	t.Row(none)
}

func countsTable(t *output.Table, c *deadletters.Counts, complete bool) {
	if c.Letters == 0 && c.Hidden > 0 && complete {
		t.Row("no dead letters before an open transaction")
		return
	}
	if c.Letters == 0 {
		emptyRow(t, "no dead letters", complete)
		return
	}
	t.Row("LETTERS", "REPLAYED", "TOPIC", "GROUP", "FIRST", "LAST", "EXAMPLE", "ERROR")
	t.OmitIfAll("0", "REPLAYED")
	const most = 30
	for i, k := range c.Kinds {
		if i == most && !t.Wide() {
			t.Row(fmt.Sprintf("and %d more rows; -o wide shows all", len(c.Kinds)-most))
			break
		}
		t.Row(strconv.FormatInt(k.Letters, 10), strconv.FormatInt(k.Replayed, 10), output.OptionalName(k.Topic), output.OptionalName(k.Group),
			t.Time(k.First), t.Time(k.Last), positionText(k.Example), shortError(t, k.Error))
	}
}

// shortError truncates an error message, unless the table is wide.
func shortError(t *output.Table, text *string) string {
	const most = 100
	if text == nil {
		return output.Unknown
	}
	if runes := []rune(*text); len(runes) > most && !t.Wide() {
		return output.Printable(string(runes[:most])) + "…"
	}
	return output.Printable(*text)
}
