package main

import (
	"bytes"
	"fmt"
	"log"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

// stopTimeout is how long a member may take to stop before it is killed, as in Kubernetes.
const stopTimeout = 30 * time.Second

// A process is a group member in a child process.
type process struct {
	*subprocess.Process
	grace   time.Duration // how long it may take to stop
	stderr  bytes.Buffer
	handled atomic.Int64 // when it last handled a record, in microseconds
}

func startProcess(setup setup, s seat, h *ledger.Handlings) (*process, error) {
	command, err := setup.command(s)
	if err != nil {
		return nil, err
	}
	p := &process{grace: stopTimeout}
	if setup.stateful {
		p.grace += warmUp
	}
	command.Stderr = &p.stderr
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the parent
	p.Process, err = subprocess.Start(command, func(line string) {
		var partition int32
		var offset, micros int64
		if _, err := fmt.Sscanf(line, "%d %d %d\n", &partition, &offset, &micros); err != nil {
			log.Printf("%s: %s", s.Name, line) // such as a failed commit
			return
		}
		p.handled.Store(micros)
		h.Note(partition, offset, time.UnixMicro(micros))
	})
	if err != nil {
		return nil, fmt.Errorf("start a member: %w", err)
	}
	return p, nil
}

// stop sends SIGTERM and waits for the process to exit.
func (p *process) stop() error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return fmt.Errorf("a member exited before it was stopped: %w: %s", err, p.stderr.String())
	}
	if killed := p.WaitOrKill(p.grace); killed {
		return fmt.Errorf("a member did not stop within %s, and was killed", p.grace)
	}
	if err := p.Wait(); err != nil {
		return fmt.Errorf("a member stopped with an error: %w: %s", err, p.stderr.String())
	}
	return nil
}
