package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
)

// shownLetters are the JSON of 'dead-letters show'.
type shownLetters struct {
	Topic   string        `json:"topic"`
	Letters []shownLetter `json:"letters"`
	More    bool          `json:"more"`
}

// shownLetter adds to a letter what is in it.
type shownLetter struct {
	deadletters.Letter
	KeyBytes   int `json:"keyBytes"`
	ValueBytes int `json:"valueBytes"`
	// Payload is nil unless asked for.
	Payload *contents `json:"payload"`
}

type contents struct {
	Key   *content `json:"key"`
	Value *content `json:"value"`
	// Headers are those that the record had before it became a dead letter.
	Headers []header `json:"headers"`
}

type header struct {
	Key   string   `json:"key"`
	Value *content `json:"value"`
}

// content is either text or anything else. JSON has the latter as base64.
type content struct {
	Text   *string `json:"text,omitempty"`
	Base64 []byte  `json:"base64,omitempty"`
}

// contentOf returns nil for null, which Kafka tells from nothing.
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

func show(letter deadletters.Letter, withPayload bool) shownLetter {
	shown := shownLetter{Letter: letter, KeyBytes: len(letter.Record.Key), ValueBytes: len(letter.Record.Value)}
	if withPayload {
		shown.Payload = &contents{Key: contentOf(letter.Record.Key), Value: contentOf(letter.Record.Value), Headers: []header{}}
		for _, h := range letter.Headers() {
			shown.Payload.Headers = append(shown.Payload.Headers, header{h.Key, contentOf(h.Value)})
		}
	}
	return shown
}

func newDeadLettersShowCommand(s *session) *cobra.Command {
	var flags letterFlags
	var withPayload bool
	most := 20
	command := &cobra.Command{
		Use:   "show TOPIC",
		Short: "Show individual dead-letter records, with their origin and error",
		Long: `Show individual dead-letter records. AT is the position in the dead-letter topic, and FROM is
the original position. Keys, values and headers can be confidential, so they are shown only
with --payload. Binary data is shown in base64.

` + letterFlagsHelp + `

Needs DESCRIBE and READ on the topic.`,
		Example: `  groupctl -b localhost:9092 dead-letters show orders.dead --error timeout
  groupctl -b localhost:9092 dead-letters show orders.dead --at 3:1500 --payload`,
		Annotations: map[string]string{schemaAnnotation: "dead-letters-show"},
		Args:        oneTopic,
	}
	flags.addTo(command)
	command.Flags().BoolVar(&withPayload, "payload", false, "also show keys, values and headers")
	command.Flags().IntVar(&most, "limit", most, "maximum number of records to show")
	onlyByHand(command, "payload")
	command.RunE = func(command *cobra.Command, args []string) error {
		filter, err := flags.filter(time.Now())
		if err != nil {
			return err
		}
		if most < 1 {
			return &usageError{fmt.Sprintf("invalid --limit %d: use 1 or more", most)}
		}
		whole := true
		return answer(command, s, question[*shownLetters]{
			askClient: func(ctx context.Context, client *kgo.Client) (inspect.Answer[*shownLetters], error) {
				found, err := s.letters(client, args[0], offsetsRead).Find(ctx, filter, most)
				whole = len(found.Errors) == 0
				reply := inspect.Answer[*shownLetters]{ClusterID: found.ClusterID, ObservedAt: found.ObservedAt, Warnings: found.Warnings, Errors: found.Errors}
				if found.Data != nil {
					reply.Data = &shownLetters{Topic: found.Data.Topic, Letters: []shownLetter{}, More: found.Data.More}
					for _, letter := range found.Data.Letters {
						reply.Data.Letters = append(reply.Data.Letters, show(letter, withPayload))
					}
				}
				return reply, err
			},
			hasData: func(l *shownLetters) bool { return l != nil },
			table:   func(t *table, l *shownLetters) { lettersTable(t, l, whole) },
		})
	}
	return command
}

func lettersTable(t *table, l *shownLetters, whole bool) {
	if len(l.Letters) == 0 {
		noLetters(t, "no matching dead letters", whole)
		return
	}
	t.row("AT", "WRITTEN", "FROM", "GROUP", "ATTEMPTS", "REPLAYS", "KEY-BYTES", "VALUE-BYTES", "ERROR")
	t.leaveOut("0", "REPLAYS")
	for _, letter := range l.Letters {
		t.row(place(deadletters.Place{Partition: letter.Partition, Offset: &letter.Offset}), t.moment(letter.Written), from(letter.Origin), nameOr(letter.Group),
			number(letter.Attempts), strconv.FormatInt(letter.Replays, 10), strconv.Itoa(letter.KeyBytes), strconv.Itoa(letter.ValueBytes), shortError(t, letter.Error))
	}
	for _, letter := range l.Letters {
		if letter.Payload == nil {
			continue
		}
		t.gap()
		t.row("AT", place(deadletters.Place{Partition: letter.Partition, Offset: &letter.Offset}))
		t.row("KEY", letter.Payload.Key.show(t))
		for _, h := range letter.Payload.Headers {
			t.row("HEADER", name(h.Key)+" = "+h.Value.show(t))
		}
		t.row("VALUE", letter.Payload.Value.show(t))
	}
	if l.More {
		t.gap()
		t.row("more records match; raise --limit or narrow the filters")
	}
}

// from shows where a record came from, as --origin takes it.
func from(o *deadletters.Origin) string {
	switch {
	case o == nil:
		return unknown
	case o.Partition == nil:
		return name(o.Topic)
	}
	return name(o.Topic) + ":" + place(deadletters.Place{Partition: *o.Partition, Offset: o.Offset})
}

// show returns the content on one line: text as it is, with escapes for what a terminal would act
// upon, and anything else as base64. A table that is not wide has the beginning only.
func (c *content) show(t *table) string {
	const most = 2000
	if c == nil {
		return "null"
	}
	text, kind := "", ""
	if c.Text != nil {
		text = printable(*c.Text)
	} else {
		text, kind = base64.StdEncoding.EncodeToString(c.Base64), "base64 "
	}
	if len(text) > most && !t.wide {
		text = strings.ToValidUTF8(text[:most], "") + "… (-o wide shows all)"
	}
	return kind + text
}
