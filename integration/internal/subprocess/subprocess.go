// Package subprocess starts the child processes of tests and benchmarks.
//
// A child's standard input is a pipe, which also closes when the parent dies. A child that exits at the end
// of its input therefore cannot outlive the parent.
package subprocess

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// Self returns a command that runs this binary again, with config as JSON in an environment variable.
func Self(t testing.TB, variable string, config any) *exec.Cmd {
	t.Helper()
	encoded, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	command := exec.Command(path)
	command.Env = append(os.Environ(), variable+"="+string(encoded))
	return command
}

// Open starts a command, and returns its pipes. stdout is nil if command.Stdout is set. The caller reads
// the output, and then calls command.Wait.
func Open(command *exec.Cmd) (stdin io.WriteCloser, stdout io.Reader, err error) {
	stdin, err = command.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	if command.Stdout == nil {
		stdout, err = command.StdoutPipe()
		if err != nil {
			return nil, nil, err
		}
	}
	return stdin, stdout, command.Start()
}

// Output is Open for a command that gets no input. It fails the test if the command does not start.
func Output(t testing.TB, command *exec.Cmd) io.Reader {
	t.Helper()
	stdin, stdout, err := Open(command)
	if err != nil {
		t.Fatal(err)
	}
	stdin.Close()
	return stdout
}

// A Process is a child whose output is read, and whose exit is awaited, in the background.
type Process struct {
	Stdin io.WriteCloser

	command *exec.Cmd
	exited  chan struct{}
	err     error // valid after exited is closed
}

// Start starts a command. Unless command.Stdout is set, one goroutine calls onLine, which may be nil, with
// each line of output, including its newline. A last line that a kill truncated is dropped.
func Start(command *exec.Cmd, onLine func(line string)) (*Process, error) {
	stdin, stdout, err := Open(command)
	if err != nil {
		return nil, err
	}
	p := &Process{Stdin: stdin, command: command, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		if stdout != nil {
			readLines(stdout, onLine)
		}
		p.err = command.Wait()
	}()
	return p, nil
}

func readLines(output io.Reader, onLine func(string)) {
	lines := bufio.NewReader(output)
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		if onLine != nil {
			onLine(line)
		}
	}
}

// PID returns the process ID.
func (p *Process) PID() int { return p.command.Process.Pid }

// Signal sends a signal. It fails if the process has exited.
func (p *Process) Signal(signal os.Signal) error { return p.command.Process.Signal(signal) }

// Exited returns a channel that is closed when the process has exited and its output is read.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Wait waits for the process to exit, and returns its exit error.
func (p *Process) Wait() error {
	<-p.exited
	return p.err
}

// Kill sends SIGKILL, and waits for the process to exit.
func (p *Process) Kill() {
	_ = p.command.Process.Kill() // it may have exited already
	<-p.exited
}

// WaitOrKill waits for the process to exit, and kills it after the timeout.
func (p *Process) WaitOrKill(timeout time.Duration) (killed bool) {
	select {
	case <-p.exited:
		return false
	case <-time.After(timeout):
		p.Kill()
		return true
	}
}

// Stop resumes the process if it is paused, closes its input, and calls WaitOrKill.
func (p *Process) Stop(timeout time.Duration) (killed bool) {
	_ = p.Signal(syscall.SIGCONT) // it may have exited already
	p.Stdin.Close()
	return p.WaitOrKill(timeout)
}
