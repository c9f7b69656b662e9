package group

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
)

func noWriterError(ctx context.Context) error {
	return fmt.Errorf("no writer opened the named pipe: %w", ctx.Err())
}

// openEvents opens a file for reading. Opening a named pipe blocks until there is a writer, so it
// also returns when ctx is canceled.
func openEvents(ctx context.Context, path string) (*os.File, error) {
	if info, err := os.Stat(path); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return os.Open(path)
	}
	type result struct {
		file *os.File
		err  error
	}
	opened := make(chan result, 1)
	go func() {
		file, err := os.Open(path)
		opened <- result{file, err}
	}()
	select {
	case r := <-opened:
		return r.file, r.err
	case <-ctx.Done():
	}
	// Unblock the goroutine by opening the write end. Without write permission on the pipe, the
	// goroutine remains until the process exits.
	for {
		writer, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err == nil {
			writer.Close()
		}
		if err != nil && !errors.Is(err, syscall.ENXIO) {
			return nil, noWriterError(ctx)
		}
		select {
		case r := <-opened:
			if r.err == nil {
				r.file.Close()
			}
			return nil, noWriterError(ctx)
		case <-time.After(10 * time.Millisecond): // the goroutine has not reached os.Open yet
		}
	}
}

// eventFiles reads the member logs of --events and collects warnings about them.
type eventFiles struct {
	paths    []string
	warnings []inspect.Problem
}

// read returns the group's events from all files. An unreadable file does not stop the others.
func (f *eventFiles) read(ctx context.Context, group string, since time.Time) (all []explain.Observation, err error) {
	for _, path := range f.paths {
		parsed, failed := readEvents(ctx, path, group, since)
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, failed))
		}
		warn := func(text string) {
			f.warnings = append(f.warnings, inspect.Problem{Code: inspect.CodeEventsSkipped, Target: group, Message: fmt.Sprintf("--events %s: %s", path, text)})
		}
		if parsed.Skipped > 0 {
			warn(fmt.Sprintf("%d of its %s skipped: not a JSON object, without a time, or longer than 1 MiB", parsed.Skipped, wereLines(parsed.Lines)))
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

func readEvents(ctx context.Context, path, group string, since time.Time) (explain.Heard, error) {
	file, err := openEvents(ctx, path)
	if err != nil {
		return explain.Heard{}, err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })() // a pipe may never reach EOF
	parsed, err := explain.ReadSaid(textfile.NewReader(file), group, since)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return parsed, err
}
