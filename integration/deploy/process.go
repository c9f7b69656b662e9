package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/groupkit/groupkit/integration/internal/ledger"
)

// stopTimeout is how long a member may take to stop before it is killed, as in Kubernetes.
const stopTimeout = 30 * time.Second

// A process is a group member in a child process.
type process struct {
	command *exec.Cmd
	grace   time.Duration // how long it may take to stop
	stdin   io.Closer
	stderr  bytes.Buffer
	handled atomic.Int64  // when it last handled a record, in microseconds
	ended   chan struct{} // closed when it has exited and its output is read
	failed  error         // its exit error; valid after ended is closed
}

func startProcess(setup setup, s seat, h *ledger.Handlings) (*process, error) {
	command, err := setup.command(s)
	if err != nil {
		return nil, err
	}
	p := &process{command: command, grace: stopTimeout, ended: make(chan struct{})}
	if setup.stateful {
		p.grace += warmUp
	}
	p.command.Stderr = &p.stderr
	p.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the parent
	if p.stdin, err = p.command.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := p.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.command.Start(); err != nil {
		return nil, fmt.Errorf("start a member: %w", err)
	}
	go func() {
		defer close(p.ended)
		for lines := bufio.NewReader(stdout); ; {
			line, err := lines.ReadString('\n')
			if err != nil {
				break // also after a line that a kill truncated
			}
			var partition int32
			var offset, micros int64
			if _, err := fmt.Sscanf(line, "%d %d %d\n", &partition, &offset, &micros); err == nil {
				p.handled.Store(micros)
				h.Note(partition, offset, time.UnixMicro(micros))
			}
		}
		p.failed = p.command.Wait()
	}()
	return p, nil
}

// stop sends SIGTERM and waits for the process to exit.
func (p *process) stop() error {
	if err := p.command.Process.Signal(syscall.SIGTERM); err != nil {
		return fmt.Errorf("a member exited before it was stopped: %w: %s", err, p.stderr.String())
	}
	select {
	case <-p.ended:
	case <-time.After(p.grace):
		p.kill()
		return fmt.Errorf("a member did not stop within %s, and was killed", p.grace)
	}
	if p.failed != nil {
		return fmt.Errorf("a member stopped with an error: %w: %s", p.failed, p.stderr.String())
	}
	return nil
}

// kill sends SIGKILL and waits for the process to exit.
func (p *process) kill() {
	_ = p.command.Process.Kill() // it may have exited already
	<-p.ended
}
