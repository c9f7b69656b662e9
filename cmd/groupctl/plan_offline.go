package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

// planOffline solves the problems of a file. Its result is JSON Lines, whatever --output
// says.
func (s *session) planOffline(ctx context.Context, flags planFlags) error {
	if s.output != outputTable && s.output != outputJSON && s.output != outputJSONLines {
		return &usageError{fmt.Sprintf("unsupported output format %q; --input always writes JSON Lines, so remove -o", s.output)}
	}
	var in io.Reader = os.Stdin
	if flags.input != "-" {
		file, err := os.Open(flags.input)
		if err != nil {
			return &usageError{fmt.Sprintf("cannot read --input: %v; use an existing file, or - for standard input", err)}
		}
		defer file.Close()
		in = file
	}
	type end struct {
		counts offline.Counts
		err    error
	}
	// Reading may block for ever, and an assignor does not look at ctx: whoever
	// interrupts the program does not wait for either.
	ended := make(chan end, 1)
	go func() {
		counts, err := offline.Solver{Settle: flags.settle}.Run(ctx, textfile.NewReader(in), s.stdout)
		ended <- end{counts, err}
	}()
	s.exit = exitFailed
	select {
	case <-ctx.Done():
		return fmt.Errorf("interrupted: %w", ctx.Err())
	case e := <-ended:
		if e.err != nil {
			return e.err
		}
		if e.counts.Failed > 0 {
			fmt.Fprintf(s.stderr, "groupctl: %d of %d problems failed; see the \"error\" field of their results\n", e.counts.Failed, e.counts.Problems)
			return nil
		}
		s.exit = exitFound
		return nil
	}
}
