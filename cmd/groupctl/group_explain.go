package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

func newGroupExplainCommand(s *session) *cobra.Command {
	var lasts time.Duration
	var since, html string
	var events []string
	command := &cobra.Command{
		Use:   "explain GROUP",
		Short: "Diagnose why a group keeps rebalancing",
		Long: `Diagnose why a group keeps rebalancing. The verdicts are listed most likely first, each with
evidence and a recommended fix.

The command reads the group's last hour (--since) from __consumer_offsets, and polls the
coordinator for five seconds (--for). If that topic is not readable, or if no rebalance
completes, polling is the only source, so poll longer, such as --for 2m. Ctrl-C stops polling
and prints the diagnosis so far. A second Ctrl-C exits immediately.

--events FILE adds a member's log, and can be repeated. Only these logs reveal a client that
the coordinator rejects. The file is the output of a groupkit member with slog's JSON handler,
or has one JSON object per line, such as {"time": "2026-01-02T15:04:05Z", "member": "...",
"kind": "lost", "error": "..."}. These fields must be at the top level, so do not put the
member's logger in a slog group.

--html FILE also writes a self-contained HTML report with the verdicts and a timeline of the
members. It contains group ids, client ids and hosts. An existing file is replaced atomically.

Needs DESCRIBE on the group and its topics. The history needs DESCRIBE and READ on
__consumer_offsets.`,
		Example: `  groupctl -b localhost:9092 group explain orders
  groupctl -b localhost:9092 group explain orders --events pod-1.jsonl --events pod-2.jsonl
  groupctl -b localhost:9092 group explain orders --since 2026-01-31T12:00:00Z
  groupctl -b localhost:9092 group explain orders --html orders.html
  groupctl -b localhost:9092 -o json group explain orders | jq -r '.data.verdicts[0].says'`,
		Annotations: map[string]string{schemaAnnotation: "group-explain"},
		Args:        oneGroup,
	}
	command.Flags().DurationVar(&lasts, "for", 5*time.Second, "how long to poll the coordinator, such as 2m")
	command.Flags().StringVar(&since, "since", "1h", "start of the history and of --events: a duration such as 30m, or a time such as 2026-01-31T12:00:00Z")
	command.Flags().StringArrayVar(&events, "events", nil, "a member's log file, with one JSON object per line; repeatable")
	command.Flags().StringVar(&html, "html", "", "also write an HTML report with a member timeline to this file")
	command.RunE = func(command *cobra.Command, args []string) error {
		if lasts <= 0 {
			return &usageError{"--for must be positive, such as --for 2m"}
		}
		now := time.Now()
		from, err := sinceFlag(since, now)
		if err != nil {
			return err
		}
		if !from.Before(now) {
			return notPast(since)
		}
		how := inspect.Explaining{For: lasts, Since: now.Sub(from), Timeline: html != ""}
		for _, path := range events {
			if _, err := os.Stat(path); err != nil {
				return &usageError{fmt.Sprintf("cannot read --events: %v", err)}
			}
		}
		if html != "" {
			if err := canReplace(html); err != nil {
				return &usageError{fmt.Sprintf("cannot write --html: %v", err)}
			}
		}
		files := eventFiles{paths: events}
		if len(events) > 0 {
			how.Said = func(ctx context.Context, since time.Time) ([]explain.Observation, error) {
				return files.read(ctx, args[0], since)
			}
		}
		usual := s.timeout
		s.timeout += lasts
		how.Stop = command.Context().Done()
		ctx, done := finishing(command.Context(), usual)
		defer done()
		command.SetContext(ctx)
		var seen inspect.Answer[explain.Diagnosis]
		err = answer(command, s, question[explain.Diagnosis]{
			ask: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[explain.Diagnosis], error) {
				reply, err := in.Explain(ctx, args[0], how)
				reply.Warnings = append(reply.Warnings, files.warnings...)
				seen = reply
				return reply, err
			},
			hasData: func(d explain.Diagnosis) bool {
				return d.State != "" || d.Rebalances > 0 || len(d.Verdicts) > 0 && isTrouble(d.Verdicts[0].Cause)
			},
			table: diagnosisText,
		})
		if html != "" && err == nil && (s.exit == exitFound || s.exit == exitPartial) {
			return s.writePage(html, seen)
		}
		return err
	}
	return command
}

// finishing is a context that outlives an interruption of another by a time, for what is
// to be done after it. A second interruption ends it.
func finishing(parent context.Context, within time.Duration) (ctx context.Context, done context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		again := make(chan os.Signal, 1)
		signal.Notify(again, os.Interrupt, syscall.SIGTERM)
		defer signal.Stop(again)
		late := time.NewTimer(within)
		defer late.Stop()
		select {
		case <-again:
		case <-late.C:
		case <-ctx.Done():
		}
		cancel()
	})
	return ctx, func() { stop(); cancel() }
}

// isTrouble says whether a cause is one, which members' events alone may tell.
func isTrouble(c explain.Cause) bool {
	return c != explain.Fine && c != explain.Empty && c != explain.Unexplained
}

// eventFiles are files of what members log, and what is to be known of them.
type eventFiles struct {
	paths    []string
	warnings []inspect.Problem
}

// read reads those lines that are about a group.
func (f *eventFiles) read(ctx context.Context, group string, since time.Time) (all []explain.Observation, err error) {
	for _, path := range f.paths {
		heard, failed := readEvents(ctx, path, group, since)
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, failed))
		}
		warn := func(text string) {
			f.warnings = append(f.warnings, inspect.Problem{Code: inspect.CodeEventsSkipped, Target: group, Message: fmt.Sprintf("--events %s: %s", path, text)})
		}
		if heard.Skipped > 0 {
			warn(fmt.Sprintf("%d of its %s skipped: not a JSON object, without a time, or longer than 1 MiB", heard.Skipped, wereLines(heard.Lines)))
		}
		if why := heard.Without(group); why != "" && failed == nil {
			warn(why)
		}
		all = append(all, heard.Said...)
	}
	return all, err
}

func wereLines(n int) string {
	if n == 1 {
		return "1 line was"
	}
	return fmt.Sprintf("%d lines were", n)
}

func readEvents(ctx context.Context, path, group string, since time.Time) (explain.Heard, error) {
	file, err := openEvents(ctx, path)
	if err != nil {
		return explain.Heard{}, err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })() // a pipe may never end
	heard, err := explain.ReadSaid(textfile.NewReader(file), group, since)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return heard, err
}

// textWidth is how wide the sentences of a diagnosis are.
const textWidth = 88

// diagnosisText shows a diagnosis as text: verdicts are read, and not compared.
func diagnosisText(t *table, d explain.Diagnosis) {
	short := func(text string) string { return text }
	if !t.wide {
		short = shortNames(d)
	}
	members := ""
	if d.Members != nil {
		members = ", " + counted(*d.Members, "member")
	}
	state := d.State
	if state == "" {
		state = "state unknown"
	}
	lasted := strings.Replace(d.To.Sub(d.From).Round(time.Second).String(), "m0s", "m", 1)
	t.row(fmt.Sprintf("%s: %s%s; %s seen in %s", name(d.Group), printable(state), members, counted(d.Rebalances, "rebalance"), lasted))
	accounts(t, d)
	for i, v := range d.Verdicts {
		t.gap()
		t.row(fmt.Sprintf("%d. %s (%s%s)", i+1, strings.ToUpper(words(v.Cause)), v.Sure, shares(v, d.Rebalances)))
		paragraph(t, "   ", "   ", short(v.Says))
		for _, e := range v.Evidence {
			paragraph(t, fmt.Sprintf("   %s  ", clock(e.At, "")), "              ", short(e.Text))
		}
		paragraph(t, "   → ", "     ", short(v.Do))
	}
	if len(d.Unknown) > 0 {
		t.gap()
		for _, u := range d.Unknown {
			paragraph(t, "not seen: ", "          ", short(u))
		}
	}
}

// quoted is a name in the sentences of a diagnosis.
var quoted = regexp.MustCompile(`"[^"\\\s]+"`)

// shortNames returns what shortens the ids of members in the sentences of a diagnosis, as tables do.
func shortNames(d explain.Diagnosis) func(text string) string {
	var ids []string
	for _, v := range d.Verdicts {
		for _, m := range v.Members {
			ids = append(ids, m.ID)
		}
	}
	who := shortIDs(ids)
	return func(text string) string {
		return quoted.ReplaceAllStringFunc(text, func(word string) string {
			id := word[1 : len(word)-1]
			if classicID.MatchString(id) || slices.Contains(ids, id) {
				return `"` + who(id) + `"`
			}
			return word
		})
	}
}

// shares say what a verdict has to do with how many of some rebalances.
func shares(v explain.Verdict, of int) string {
	rebalances := counted(of, "rebalance")
	switch {
	case v.Cause == explain.Empty: // the rebalances that count with it did not make it so
	case v.Explains > 0 && v.Cause == explain.Unexplained:
		return fmt.Sprintf(", %d of %s", v.Explains, rebalances)
	case v.Explains > 0 && v.Prolongs > 0:
		return fmt.Sprintf(", accounts for %d and prolonged %d of %s", v.Explains, v.Prolongs, rebalances)
	case v.Explains > 0:
		return fmt.Sprintf(", accounts for %d of %s", v.Explains, rebalances)
	case v.Prolongs > 0:
		return fmt.Sprintf(", prolonged %d of %s", v.Prolongs, rebalances)
	}
	return ""
}

// accounts shows what accounts for how many of the rebalances, where that is not one thing.
func accounts(t *table, d explain.Diagnosis) {
	if len(d.Accounts) < 2 && d.Unseen == 0 || d.Rebalances == 0 {
		return
	}
	line := func(n int, what string) { t.row(fmt.Sprintf("%6d  %s", n, what)) }
	for _, a := range d.Accounts {
		switch {
		case a.Cause == explain.Fine:
			line(a.Rebalances, "normal: members joined, left or requested a rebalance")
		case a.Verdict != nil:
			line(a.Rebalances, fmt.Sprintf("verdict %d, %s", *a.Verdict+1, words(a.Cause)))
		}
	}
	if d.Unseen > 0 {
		line(d.Unseen, "more, inferred from gaps in the generation numbers")
	}
}

func words(c explain.Cause) string { return strings.ReplaceAll(string(c), "-", " ") }

// paragraph breaks text between words.
func paragraph(t *table, first, other, text string) {
	line, indent := "", first
	for _, word := range strings.Fields(printable(text)) {
		if line != "" && len(indent)+len(line)+1+len(word) > textWidth {
			t.row(indent + line)
			line, indent = "", other
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	t.row(indent + line)
}
