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
		Short: "Show single dead letters: where from, why, and with --payload what is in them",
		Long: `Show dead letters one by one: AT is their place in this topic, FROM where the record came
from. Keys, values and headers may hold confidential data, and are shown with
--payload only. What is not text is shown as base64.

` + letterFlagsHelp + `

Needs DESCRIBE and READ on the topic.`,
		Example: `  groupctl -b localhost:9092 dead-letters show orders.dead --error timeout
  groupctl -b localhost:9092 dead-letters show orders.dead --at 3:1500 --payload`,
		Annotations: map[string]string{schemaAnnotation: "dead-letters-show"},
		Args:        oneTopic,
	}
	flags.addTo(command)
	command.Flags().BoolVar(&withPayload, "payload", false, "show keys, values and headers too")
	command.Flags().IntVar(&most, "limit", most, "show so many at most, the first")
	onlyByHand(command, "payload")
	command.RunE = func(command *cobra.Command, args []string) error {
		filter, err := flags.filter(time.Now())
		if err != nil {
			return err
		}
		if most < 1 {
			return &usageError{fmt.Sprintf("--limit is %d; give 1 or more", most)}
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
		noLetters(t, "no such dead letters", whole)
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
		t.row("there are more; --limit shows more of them, and filters others")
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
