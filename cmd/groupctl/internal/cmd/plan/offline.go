package plan

import (
	"context"
	"fmt"

	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

// planOffline solves the problems in a file. It always writes JSON Lines.
func planOffline(ctx context.Context, s *session.Session, flags planFlags) error {
	if s.Format() != output.FormatTable && s.Format() != output.FormatJSON && s.Format() != output.FormatJSONLines {
		return exit.Usagef("unsupported output format %q; --input always writes JSON Lines, so remove -o", s.Format())
	}
	in, err := textfile.Open(ctx, flags.input, s.Stdin)
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted: %w", err)
	case err != nil:
		return exit.Usagef("cannot read --input: %v; use an existing file, or - for standard input", err)
	}
	defer in.Close()
	type end struct {
		counts offline.Counts
		err    error
	}
	// Assignors ignore ctx, so an interrupt must not wait for them.
	ended := make(chan end, 1)
	go func() {
		counts, err := offline.Solver{Settle: flags.settle}.Run(ctx, textfile.Strict(in), s.Stdout)
		ended <- end{counts, err}
	}()
	s.SetExitCode(exit.Failure)
	select {
	case <-ctx.Done():
		return fmt.Errorf("interrupted: %w", ctx.Err())
	case e := <-ended:
		if e.err != nil {
			return e.err
		}
		if e.counts.Warned > 0 {
			fmt.Fprintf(s.Stderr, "groupctl: %d of %d problems have warnings; see the \"warnings\" field of their results\n", e.counts.Warned, e.counts.Problems)
		}
		if e.counts.Failed > 0 {
			fmt.Fprintf(s.Stderr, "groupctl: %d of %d problems failed; see the \"error\" field of their results\n", e.counts.Failed, e.counts.Problems)
			return nil
		}
		s.SetExitCode(exit.OK)
		return nil
	}
}
