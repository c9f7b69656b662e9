package subprocess

import (
	"fmt"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestStopResumesAPausedProcessAndReadsItsCompleteLines(t *testing.T) {
	var lines []string
	p, err := Start(exec.Command("cat"), func(line string) { lines = append(lines, line) })
	if err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(p.Stdin, "one\ntwo\ntrunc")
	if killed := p.Stop(time.Minute); killed || p.Wait() != nil {
		t.Errorf("got killed=%t and exit error %v, want a clean exit", killed, p.Wait())
	}
	if want := []string{"one\n", "two\n"}; !slices.Equal(lines, want) {
		t.Errorf("got %q, want %q", lines, want)
	}
}

func TestStopKillsAProcessThatIgnoresItsInput(t *testing.T) {
	p, err := Start(exec.Command("sleep", "60"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if killed := p.Stop(time.Millisecond); !killed || p.Wait() == nil {
		t.Errorf("got killed=%t and exit error %v, want a kill", killed, p.Wait())
	}
}
