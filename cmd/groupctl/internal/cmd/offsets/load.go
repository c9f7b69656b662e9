package offsets

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmdline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
)

const (
	// busiestRows is how many partitions and groups a table shows, unless it is wide.
	busiestRows = 10
	maxSample   = time.Hour
)

func newLoadCommand(s *session.Session) *cobra.Command {
	var sample time.Duration
	command := &cobra.Command{
		Use:   "load",
		Short: "Show which groups load the coordinators",
		Long: `Sample the writes to __consumer_offsets, and show them for each coordinator, and for the ten
busiest partitions and groups. Idle partitions are omitted. Use -o wide or -o json for all of them.
Nothing is changed.

  RECORDS/S        records written per second; a commit writes one for each partition
  BYTES/S          an estimate of their size, before compression
  LOG-SIZE         the size of the log on the coordinator
  COMMITS/S        the records that are offsets committed outside transactions
  TRANSACTIONAL/S  the records that are offsets committed in transactions, and their markers

The other records of a group come from rebalances and deletions.

The record rates of coordinators and partitions come from end offsets. The groups come from
reading about 500,000 records or 64 MiB at most. Beyond that, or after compaction,
they are marked as ESTIMATED.

--timeout is in addition to the sample.

Needs DESCRIBE on the topic __consumer_offsets. The groups and bytes also need READ on it, and
LOG-SIZE needs DESCRIBE on the cluster.`,
		Example: `  groupctl -b localhost:9092 offsets load
  groupctl -b localhost:9092 offsets load --for 1m
  groupctl -b localhost:9092 -o json offsets load | jq '.data.groups[0]'`,
		Annotations: map[string]string{output.SchemaAnnotation: "offsets-load"},
		Args:        cmdline.NoArguments,
	}
	command.Flags().DurationVar(&sample, "for", 5*time.Second, "how long to sample, such as 1m")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if sample <= 0 || sample > maxSample {
			return exit.Usagef("invalid --for %v: use a positive duration of at most 1h, such as 5s", sample)
		}
		if err := s.CheckFlags(); err != nil {
			return err
		}
		wait := s.Timeout()
		s.SetTimeout(sample + max(sample+time.Second, wait)) // the sample gets at most half
		return session.Run(command, s, session.Query[*inspect.OffsetsLoad]{
			Options: []inspect.Option{inspect.LogBudget(0, 0, wait)},
			Inspect: func(ctx context.Context, in *inspect.Inspector) (inspect.Answer[*inspect.OffsetsLoad], error) {
				stop := output.NewStatus(s.Stderr).Tick(func(elapsed time.Duration) string { return loadStatus(sample, elapsed) })
				defer stop()
				return in.OffsetsLoad(ctx, sample)
			},
			HasData: func(load *inspect.OffsetsLoad) bool { return load != nil },
			Table:   loadTables,
		})
	}
	return command
}

func loadStatus(sample, elapsed time.Duration) string {
	if elapsed >= sample {
		return "groupctl: reading the sample's records"
	}
	return fmt.Sprintf("groupctl: sampling __consumer_offsets, %v of %v", elapsed.Truncate(time.Second), sample)
}

func loadTables(t *output.Table, load *inspect.OffsetsLoad) {
	t.Row("COORDINATOR", "PARTITIONS", "RECORDS/S", "BYTES/S", "LOG-SIZE")
	for _, c := range load.Coordinators {
		t.Row(output.Number(&c.Coordinator), strconv.Itoa(c.Partitions), rate(c.RecordsPerSecond), size(c.BytesPerSecond), size(c.LogBytes))
	}
	var partitions [][]string
	for i, p := range load.Partitions {
		isIdle := p.RecordsPerSecond != nil && *p.RecordsPerSecond == 0
		isBusy := i < busiestRows && !isIdle
		if t.Wide() || isBusy {
			partitions = append(partitions,
				[]string{output.Number(&p.Partition), output.Number(p.Coordinator), rate(p.RecordsPerSecond), size(p.BytesPerSecond), size(p.LogBytes)})
		}
	}
	t.Section(partitions, "PARTITION", "COORDINATOR", "RECORDS/S", "BYTES/S", "LOG-SIZE")
	t.Gap()
	switch {
	case load.Groups == nil:
		t.Row("The groups are unknown.")
		return
	case len(load.Groups) == 0:
		t.Row(fmt.Sprintf("No group wrote in %v.", load.Sampled))
		return
	}
	t.OmitIfAll("no", "ESTIMATED")
	t.Row("GROUP", "PARTITION", "COORDINATOR", "RECORDS/S", "COMMITS/S", "TRANSACTIONAL/S", "BYTES/S", "ESTIMATED")
	for i, g := range load.Groups {
		if t.Wide() || i < busiestRows {
			t.Row(output.Name(g.Group), output.Number(&g.Partition), output.Number(&g.Coordinator), rate(&g.RecordsPerSecond),
				rate(&g.CommitsPerSecond), rate(&g.TransactionalPerSecond), size(&g.BytesPerSecond), output.YesNo(&g.Estimated))
		}
	}
}

// rate keeps two significant digits of a small rate, so that it does not look like zero.
func rate(perSecond *float64) string {
	switch {
	case perSecond == nil:
		return output.Unknown
	case *perSecond < 10:
		return strconv.FormatFloat(*perSecond, 'g', 2, 64)
	}
	return strconv.FormatFloat(*perSecond, 'f', 0, 64)
}

// size formats bytes in binary units, such as 1.5MiB.
func size[N int64 | float64](bytes *N) string {
	if bytes == nil {
		return output.Unknown
	}
	value := float64(*bytes)
	text := fmt.Sprintf("%.0fB", value)
	for _, unit := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if value < 1024 {
			break
		}
		value /= 1024
		text = fmt.Sprintf("%.1f%s", value, unit)
	}
	return text
}
