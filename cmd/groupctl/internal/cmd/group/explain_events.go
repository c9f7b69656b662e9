package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

// eventFiles reads the member logs of --events and collects warnings about them.
type eventFiles struct {
	paths    []string
	stdin    io.Reader
	warnings []inspect.Problem
}

// read returns the group's events from all files. An unreadable file does not stop the others.
func (f *eventFiles) read(ctx context.Context, group string, since time.Time) (all []explain.Observation, err error) {
	for _, path := range f.paths {
		parsed, failed := f.readFile(ctx, path, group, since)
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, failed))
		}
		warn := func(text string) {
			f.warnings = append(f.warnings, inspect.Problem{Code: inspect.CodeEventsSkipped, Target: group, Message: fmt.Sprintf("--events %s: %s", path, text)})
		}
		if parsed.Skipped > 0 {
			warn(fmt.Sprintf("%d of its %s skipped: not a JSON object, without a time and zone, or longer than 1 MiB", parsed.Skipped, wereLines(parsed.Lines)))
		}
		if why := parsed.Without(group); why != "" && failed == nil {
			warn(why)
		}
		all = append(all, parsed.Said...)
	}
	return all, err
}

func wereLines(n int) string {
	if n == 1 {
		return "1 line was"
	}
	return fmt.Sprintf("%d lines were", n)
}

func (f *eventFiles) readFile(ctx context.Context, path, group string, since time.Time) (explain.Heard, error) {
	file, err := textfile.Open(ctx, path, f.stdin)
	if err != nil {
		return explain.Heard{}, err
	}
	defer file.Close()
	return explain.ReadMemberEvents(file, group, since)
}
