package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"
)

var errWorse = errors.New("users would be worse off after the upgrade: restore the released behavior")

// A comparison runs programs with two versions.
type comparison struct {
	subject, release version
	workers          int
	out              io.Writer
}

// check prints the differences for some seeds, and returns an error unless the upgrade is safe.
func (c comparison) check(ctx context.Context, firstSeed, seeds int) error {
	programs := make([]*program, seeds)
	for i := range programs {
		programs[i] = &program{seed: firstSeed + i}
	}
	for due := programs; len(due) > 0; due = undecided(programs) {
		if err := c.run(ctx, due); err != nil {
			return err
		}
	}

	// The checkout may have fixed a program that the release fails, but totals of a few programs would prove nothing.
	for _, p := range programs {
		if p.release.err != nil {
			fmt.Fprintf(c.out, "seed %d is left out, because it fails with the release: %v\n", p.seed, p.release.err)
		}
	}
	compared := comparablePrograms(programs)
	if 2*len(compared) < seeds {
		return fmt.Errorf("the release passes only %d of %d programs", len(compared), seeds)
	}

	totals := totalsOf(compared)
	report(c.out, compared, totals)
	if slices.ContainsFunc(totals, total.isWorse) {
		return errWorse
	}
	return nil
}

// run runs each program once more with both versions. It stops as soon as the checkout fails one.
func (c comparison) run(ctx context.Context, programs []*program) error {
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(c.workers)
	for _, p := range programs {
		workers.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			p.subject.extend(c.subject, p.seed)
			if p.subject.err != nil {
				return fmt.Errorf("seed %d fails with -repeat %d: %w", p.seed, len(p.subject.runs), p.subject.err)
			}
			p.release.extend(c.release, p.seed)
			return ctx.Err()
		})
	}
	return workers.Wait()
}
