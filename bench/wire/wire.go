// Package wire defines the JSON Lines protocol between a benchmark and an assignor process, over
// standard input and output. The Java oracle and the Go peers both use it, so all assignors are
// run, measured and timed out in the same way.
package wire

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/groupkit/groupkit/assign"
)

// A Problem is a group, the assignors to run on it, and the number of runs.
type Problem struct {
	ID string `json:"id"`
	assign.Group
	Assignors []string `json:"assignors"`

	// Each assignor runs WarmUp + Repeat times. It stops early once BudgetMillis have passed, but
	// always runs at least once.
	WarmUp       int   `json:"warmUp,omitempty"`
	Repeat       int   `json:"repeat,omitempty"`
	BudgetMillis int64 `json:"budgetMillis,omitempty"`
}

// A Result is the output of one assignor for a Problem.
type Result struct {
	ID         string            `json:"id"`
	Assignor   string            `json:"assignor"`
	Assignment assign.Assignment `json:"assignment,omitempty"`
	Error      string            `json:"error,omitempty"`

	// ElapsedNs holds the duration of each run, including warm-up runs. It excludes converting the
	// input and output.
	ElapsedNs []int64 `json:"elapsedNs,omitempty"`

	// Allocs and Bytes are the allocations of the last run; Go assignors only.
	Allocs uint64 `json:"allocs,omitempty"`
	Bytes  uint64 `json:"bytes,omitempty"`
}

// A Planner is a process that solves problems.
type Planner struct {
	command *exec.Cmd
	in      io.WriteCloser
	writer  *bufio.Writer
	results *json.Decoder
}

// Start starts the command as a planner. Stop must be called.
func Start(command *exec.Cmd) (*Planner, error) {
	in, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	command.Stderr = os.Stderr
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("start the planner: %w", err)
	}
	return &Planner{command, in, bufio.NewWriterSize(in, 1<<20), json.NewDecoder(bufio.NewReaderSize(out, 1<<20))}, nil
}

// Stop kills the process and waits for it.
func (p *Planner) Stop() {
	p.in.Close()
	_ = p.command.Process.Kill() // it may already have exited
	_ = p.command.Wait()         // the error only reports the kill
}

// Ask sends the problem and returns one result per assignor. If ctx is canceled first, the process
// is killed and the planner cannot be reused.
func (p *Planner) Ask(ctx context.Context, problem Problem) ([]Result, error) {
	stop := context.AfterFunc(ctx, func() { _ = p.command.Process.Kill() })
	defer stop()
	if err := p.Send(problem); err != nil {
		return nil, errors.Join(ctx.Err(), err)
	}
	results := make([]Result, len(problem.Assignors))
	for i := range results {
		var err error
		if results[i], err = p.Receive(); err != nil {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
	return results, nil
}

// Send sends a problem without waiting for results. A caller that sends many problems must receive
// concurrently, or both sides deadlock.
func (p *Planner) Send(problem Problem) error {
	if err := json.NewEncoder(p.writer).Encode(problem); err != nil {
		return fmt.Errorf("send problem %s: %w", problem.ID, err)
	}
	if err := p.writer.Flush(); err != nil {
		return fmt.Errorf("send problem %s: %w", problem.ID, err)
	}
	return nil
}

// Receive returns the next result.
func (p *Planner) Receive() (Result, error) {
	var r Result
	if err := p.results.Decode(&r); err != nil {
		return r, fmt.Errorf("read a result: %w", err)
	}
	if r.Error != "" {
		return r, fmt.Errorf("%s failed on problem %s: %s", r.Assignor, r.ID, r.Error)
	}
	return r, nil
}
