package deadletters

import (
	"context"
	"encoding/base64"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
)

// shownRecords is the JSON data of 'dead-letters show'.
type shownRecords struct {
	Topic   string        `json:"topic"`
	Letters []shownRecord `json:"letters"`
	More    bool          `json:"more"`
}

// shownRecord is a dead-letter record with its sizes and optional payload.
type shownRecord struct {
	deadletters.Record
	KeyBytes   int `json:"keyBytes"`
	ValueBytes int `json:"valueBytes"`
	// Payload is nil without --payload.
	Payload *contents `json:"payload"`
}

type contents struct {
	Key   *content `json:"key"`
	Value *content `json:"value"`
	// Headers are the record's original headers.
	Headers []header `json:"headers"`
	// StackTrace is empty unless a Java program recorded one.
	StackTrace string `json:"stackTrace"`
}

type header struct {
	Key   string   `json:"key"`
	Value *content `json:"value"`
}

// content is either text or binary data, which JSON encodes as base64.
type content struct {
	Text   *string `json:"text,omitempty"`
	Base64 []byte  `json:"base64,omitempty"`
}

// contentOf returns nil for a null value, which Kafka distinguishes from an empty one.
func contentOf(value []byte) *content {
	if value == nil {
		return nil
	}
	text := string(value)
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r' }) {
		return &content{Base64: value}
	}
	return &content{Text: &text}
}

func show(letter deadletters.Record, withPayload bool) shownRecord {
	shown := shownRecord{Record: letter, KeyBytes: len(letter.Record.Key), ValueBytes: len(letter.Record.Value)}
	if withPayload {
		shown.Payload = &contents{Key: contentOf(letter.Record.Key), Value: contentOf(letter.Record.Value), Headers: []header{}, StackTrace: letter.StackTrace()}
		for _, h := range letter.Headers() {
			shown.Payload.Headers = append(shown.Payload.Headers, header{h.Key, contentOf(h.Value)})
		}
	}
	return shown
}

func newShowCommand(s *session.Session) *cobra.Command {
	var flags filterFlags
	var withPayload bool
	most := 20
	command := &cobra.Command{
		Use:   "show TOPIC",
		Short: "Show individual dead-letter records, with their origin and error",
		Long: `Show individual dead-letter records. AT is the position in the dead-letter topic, and FROM is
the original position. Keys, values, headers and Java stack traces can be confidential, so they
are shown only with --payload. Binary data is shown in base64.

` + filterHelp + `

Needs DESCRIBE and READ on the topic.`,
		Example: `  groupctl -b localhost:9092 dead-letters show orders.dead --error timeout
  groupctl -b localhost:9092 dead-letters show orders.dead --at 3:1500 --payload`,
		Annotations: map[string]string{output.SchemaAnnotation: "dead-letters-show"},
		Args:        oneTopic,
	}
	flags.addTo(command)
	command.Flags().BoolVar(&withPayload, "payload", false, "also show keys, values, headers and stack traces")
	command.Flags().IntVar(&most, "limit", most, "maximum number of records to show")
	cmdline.CommandLineOnly(command, "payload")
	command.RunE = func(command *cobra.Command, args []string) error {
		filter, err := flags.filter(time.Now(), s.Warn)
		if err != nil {
			return err
		}
		if most < 1 {
			return exit.Usagef("invalid --limit %d: use 1 or more", most)
		}
		warnOfEmptyFilters(command, s.Warn)
		complete := true
		return session.Run(command, s, session.Query[*shownRecords]{
			Request: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*shownRecords], error) {
				found, err := openTopic(s, client, args[0], offsetsRead).Find(ctx, filter, most)
				complete = len(found.Errors) == 0
				reply := inspect.Answer[*shownRecords]{ClusterID: found.ClusterID, ObservedAt: found.ObservedAt, Warnings: found.Warnings, Errors: found.Errors}
				if found.Data != nil {
					reply.Data = &shownRecords{Topic: found.Data.Topic, Letters: []shownRecord{}, More: found.Data.More}
					for _, letter := range found.Data.Letters {
						reply.Data.Letters = append(reply.Data.Letters, show(letter, withPayload))
					}
				}
				return reply, err
			},
			HasData: func(l *shownRecords) bool { return l != nil },
			Table:   func(t *output.Table, l *shownRecords) { recordsTable(t, l, complete) },
		})
	}
	return command
}

func recordsTable(t *output.Table, l *shownRecords, complete bool) {
	if len(l.Letters) == 0 {
		emptyRow(t, "no matching dead letters", complete)
		return
	}
	t.Row("AT", "WRITTEN", "FROM", "GROUP", "ATTEMPTS", "REPLAYS", "KEY-BYTES", "VALUE-BYTES", "ERROR")
	t.OmitIfAll("0", "REPLAYS")
	for _, letter := range l.Letters {
		t.Row(positionText(deadletters.Place{Partition: letter.Partition, Offset: &letter.Offset}), t.Time(letter.Written), originText(letter.Origin), output.OptionalName(letter.Group),
			output.Number(letter.Attempts), strconv.FormatInt(letter.Replays, 10), strconv.Itoa(letter.KeyBytes), strconv.Itoa(letter.ValueBytes), shortError(t, letter.Error))
	}
	for _, letter := range l.Letters {
		if letter.Payload == nil {
			continue
		}
		t.Gap()
		t.Row("AT", positionText(deadletters.Place{Partition: letter.Partition, Offset: &letter.Offset}))
		t.Row("KEY", letter.Payload.Key.show(t))
		for _, h := range letter.Payload.Headers {
			t.Row("HEADER", output.Name(h.Key)+" = "+h.Value.show(t))
		}
		t.Row("VALUE", letter.Payload.Value.show(t))
		traceRows(t, letter.Payload.StackTrace)
	}
	if l.More {
		t.Gap()
		t.Row("more records match; raise --limit or narrow the filters")
	}
}

// traceRows prints a Java stack trace. Unless the table is wide, each exception has only its top frames.
func traceRows(t *output.Table, trace string) {
	const most = 5
	heading, frames := "TRACE", 0
	for line := range strings.Lines(trace) {
		if strings.HasPrefix(strings.TrimLeft(line, "\t"), "at ") {
			frames++
		} else {
			frames = 0
		}
		switch {
		case frames <= most || t.Wide():
			t.Row(heading, output.Printable(strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "  ")))
		case frames == most+1:
			t.Row(heading, "  … (-o wide shows all)")
		}
		heading = ""
	}
}

// originText formats a record's origin in the syntax of --origin.
func originText(o *deadletters.Origin) string {
	switch {
	case o == nil:
		return output.Unknown
	case o.Partition == nil:
		return output.Name(o.Topic)
	}
	return output.Name(o.Topic) + ":" + positionText(deadletters.Place{Partition: *o.Partition, Offset: o.Offset})
}

// show formats the content on one line, as escaped text or base64. It is truncated unless the table
// is wide.
func (c *content) show(t *output.Table) string {
	const most = 2000
	if c == nil {
		return "null"
	}
	text, kind := "", ""
	if c.Text != nil {
		text = output.Printable(*c.Text)
	} else {
		text, kind = base64.StdEncoding.EncodeToString(c.Base64), "base64 "
	}
	if len(text) > most && !t.Wide() {
		text = strings.ToValidUTF8(text[:most], "") + "… (-o wide shows all)"
	}
	return kind + text
}
