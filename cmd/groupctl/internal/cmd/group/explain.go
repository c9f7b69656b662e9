package group

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

func newExplainCommand(s *session.Session) *cobra.Command {
	var duration, stallAfter time.Duration
	var since, until, html string
	var events []string
	command := &cobra.Command{
		Use:   "explain GROUP",
		Short: "Diagnose why a group keeps rebalancing or makes no progress",
		Long: `Diagnose why a group keeps rebalancing or makes no progress. The verdicts are listed most
likely first, each with evidence and a recommended fix. A fault of the coordinator or a
partition leader comes first. The verdict FINE lists the checks that passed.

The command reads the group's last hour (--since) from __consumer_offsets, and polls the
coordinator for five seconds (--for). If that topic is not readable, or if no rebalance
completes, polling is the only source, so poll longer, such as --for 2m. Ctrl-C stops polling
and prints the diagnosis so far. A second Ctrl-C exits immediately.

--until TIME diagnoses the rebalances of the hour before that time; a duration in --since counts
back from it. It reads only the history, without polling, and reaches periods that other groups'
commits have pushed beyond the read limit.

--events FILE adds a member's log to the evidence, and can be repeated. A client that the
coordinator rejects appears only in its own log, and so does the reason why a handler or a
warm-up fails. The file has one JSON object per line, such as
{"time": "2026-01-02T15:04:05Z", "member": "...", "kind": "lost", "error": "..."}. A groupkit
member writes this format with slog's JSON handler. Do not put its logger in a slog group,
because the fields must be at the top level.

--html FILE also writes a self-contained HTML report with the verdicts and a timeline of the
members. It contains group ids, client ids and hosts. An existing file is replaced atomically.

Needs DESCRIBE on the group and its topics. The history needs DESCRIBE and READ on
__consumer_offsets. To identify a stuck record or an open transaction, the command needs READ
on the topic and DESCRIBE on the transactional id. To detect too few in-sync replicas, it needs
DESCRIBE_CONFIGS on the topics and on __consumer_offsets.`,
		Example: `  groupctl -b localhost:9092 group explain orders
  groupctl -b localhost:9092 group explain orders --events pod-1.jsonl --events pod-2.jsonl
  groupctl -b localhost:9092 group explain orders --since 2026-01-31T12:00:00Z
  groupctl -b localhost:9092 group explain orders --until 2026-01-31T14:05:00Z
  groupctl -b localhost:9092 group explain orders --html orders.html
  groupctl -b localhost:9092 -o json group explain orders | jq -r '.data.verdicts[0].says'`,
		Annotations: map[string]string{output.SchemaAnnotation: "group-explain"},
		Args:        cmdline.OneGroup,
	}
	command.Flags().DurationVar(&duration, "for", 5*time.Second, "how long to poll the coordinator, such as 2m")
	command.Flags().DurationVar(&stallAfter, "stall-after", time.Minute, "report a partition as stalled once records have waited this long without a change of its committed offset; unless you set it, a group that commits rarely or is catching up gets longer")
	command.Flags().StringVar(&since, "since", "1h", "start of the history and of --events: a duration such as 30m, or a time such as 2026-01-31T12:00:00Z")
	command.Flags().StringVar(&until, "until", "", "end of the history, as a duration or a time; a duration in --since counts back from it")
	command.Flags().StringArrayVar(&events, "events", nil, "a member's log file, with one JSON object per line, or - for standard input; repeatable")
	command.Flags().StringVar(&html, "html", "", "also write an HTML report with a member timeline to this file")
	command.RunE = func(command *cobra.Command, args []string) error {
		if duration <= 0 {
			return exit.Usagef("--for must be positive, such as --for 2m")
		}
		if stallAfter <= 0 {
			return exit.Usagef("--stall-after must be positive, such as --stall-after 5m")
		}
		how, err := parsePeriod(since, until, s.Warn)
		if err != nil {
			return err
		}
		how.For = duration
		how.Timeline = html != ""
		if command.Flags().Changed("stall-after") { // also if the environment or a profile set it
			how.Limits.StallAfter = stallAfter
		}
		for _, path := range events {
			if _, err := os.Stat(path); err != nil && path != textfile.Stdin {
				return exit.Usagef("cannot read --events: %v", err)
			}
		}
		if html != "" {
			if err := canReplace(html); err != nil {
				return exit.Usagef("cannot write --html: %v", err)
			}
		}
		files := eventFiles{paths: events, stdin: s.Stdin}
		if len(events) > 0 {
			how.Said = func(ctx context.Context, since time.Time) ([]explain.Observation, error) {
				return files.read(ctx, args[0], since)
			}
		}
		usual := s.Timeout()
		s.SetTimeout(usual + duration)
		how.Stop = command.Context().Done()
		ctx, done := withGracePeriod(command.Context(), usual)
		defer done()
		command.SetContext(ctx)
		var seen inspect.Answer[explain.Diagnosis]
		err = session.Run(command, s, session.Query[explain.Diagnosis]{
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[explain.Diagnosis], error) {
				stop := output.NewStatus(s.Stderr).Tick(func(elapsed time.Duration) string { return explainStatus(how, elapsed) })
				defer stop()
				reply, err := in.Explain(ctx, args[0], how)
				reply.Warnings = append(reply.Warnings, files.warnings...)
				seen = reply
				return reply, err
			},
			HasData: func(d explain.Diagnosis) bool {
				hasProblem := slices.ContainsFunc(d.Verdicts, func(v explain.Verdict) bool { return isProblem(v.Cause) })
				hasPast := !how.Until.IsZero() && len(d.Sources) > 0
				return d.State != "" || d.Rebalances > 0 || hasProblem || hasPast
			},
			ExplainsFailure: func(d explain.Diagnosis) bool {
				return len(d.Verdicts) > 0 && d.Verdicts[0].Cause == explain.BrokerFault
			},
			Table: func(t *output.Table, d explain.Diagnosis) {
				if i := slices.IndexFunc(seen.Warnings, isLogDenial); i >= 0 && !t.Wide() {
					s.OmitWarning(seen.Warnings[i])
					d.Unknown = mergeLogDenials(d.Unknown)
				}
				if until := how.Until.UTC(); !until.IsZero() {
					t.Line("period: ", until.Add(-how.Since).Format(time.RFC3339)+" to "+until.Format(time.RFC3339))
				}
				diagnosisText(t, d)
			},
		})
		if html != "" && err == nil && s.HasResult() {
			return writeReport(s, html, seen)
		}
		return err
	}
	return command
}

// parsePeriod converts --since and --until. A duration in --since counts back from --until.
func parsePeriod(since, until string, warn func(string)) (how inspect.Explaining, err error) {
	now := time.Now()
	from, err := cmdline.ParseTime("since", since, now, warn)
	if err != nil {
		return how, err
	}
	to, err := cmdline.ParseTime("until", until, now, warn)
	if err != nil {
		return how, err
	}
	how = inspect.Explaining{Since: now.Sub(from.At), Until: to.At}
	isDuration := from.Relative && from.Missing == "" // a time of day is relative too
	switch {
	case !from.At.Before(now):
		return how, cmdline.NotPast(since)
	case to.At.After(now):
		return how, exit.Usagef("--until %q is in the future; check its time zone, or omit it", until)
	case until == "", isDuration:
	case !from.At.Before(to.At):
		return how, exit.Usagef("--since %q is not before --until %q; choose an earlier --since", since, until)
	default:
		how.Since = to.At.Sub(from.At)
	}
	return how, nil
}

// explainStatus returns the status line of a diagnosis that has run for the given time.
func explainStatus(how inspect.Explaining, elapsed time.Duration) string {
	select {
	case <-how.Stop:
		return "groupctl: finishing the diagnosis; Ctrl-C exits now"
	default:
	}
	elapsed = elapsed.Truncate(time.Second)
	if elapsed >= how.For || !how.Until.IsZero() {
		return fmt.Sprintf("groupctl: finishing the diagnosis, %v so far", elapsed)
	}
	return fmt.Sprintf("groupctl: polling the group, %v of %v; Ctrl-C shows the diagnosis so far", elapsed, how.For)
}

// withGracePeriod returns a context that is canceled the given time after parent, or on a second
// interrupt signal.
func withGracePeriod(parent context.Context, within time.Duration) (ctx context.Context, done context.CancelFunc) {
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

// isProblem reports whether a cause is a fault of the group. Member logs alone can reveal one.
func isProblem(c explain.Cause) bool {
	switch c {
	case explain.Fine, explain.Empty, explain.Unexplained, explain.LoggedWarnings, explain.BrokerFault:
		return false
	}
	return true
}
