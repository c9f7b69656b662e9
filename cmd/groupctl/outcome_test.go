package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
)

// outcome is the result of one command line. Its want methods report a mismatch and can be chained.
type outcome struct {
	t              *testing.T
	args           []string
	code           int
	stdout, stderr string
}

func (o outcome) String() string {
	return fmt.Sprintf("exit code %d from groupctl %q\nstdout:\n%s\nstderr:\n%s", o.code, o.args, o.stdout, o.stderr)
}

func (o outcome) check(ok bool, want string, args ...any) outcome {
	o.t.Helper()
	if !ok {
		o.t.Errorf("want %s, got %v", fmt.Sprintf(want, args...), o)
	}
	return o
}

func (o outcome) mustSucceed() {
	o.t.Helper()
	if o.code != exit.OK {
		o.t.Fatalf("want exit code 0, got %v", o)
	}
}

func (o outcome) wantCode(code int) outcome {
	o.t.Helper()
	return o.check(o.code == code, "exit code %d", code)
}

func (o outcome) wantStdout(text string) outcome {
	o.t.Helper()
	return o.check(strings.Contains(o.stdout, text), "%q in stdout", text)
}

func (o outcome) wantStderr(text string) outcome {
	o.t.Helper()
	return o.check(strings.Contains(o.stderr, text), "%q in stderr", text)
}

func (o outcome) wantNotInStdout(text string) outcome {
	o.t.Helper()
	return o.check(!strings.Contains(o.stdout, text), "no %q in stdout", text)
}

func (o outcome) wantNotInStderr(text string) outcome {
	o.t.Helper()
	return o.check(!strings.Contains(o.stderr, text), "no %q in stderr", text)
}

func (o outcome) wantNoStdout() outcome {
	o.t.Helper()
	return o.check(o.stdout == "", "empty stdout")
}

func (o outcome) wantNoStderr() outcome {
	o.t.Helper()
	return o.check(o.stderr == "", "empty stderr")
}

func (o outcome) wantOneErrorLine() outcome {
	o.t.Helper()
	return o.check(strings.Count(o.stderr, "\n") == 1, "exactly one line in stderr")
}
