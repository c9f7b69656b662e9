package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestDemo(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		// The demo must ignore the bootstrap server in the environment.
		getenv := func(name string) string {
			return map[string]string{connection.BootstrapVariable: "127.0.0.1:1"}[name]
		}
		began := time.Now()
		got := runIn(t, session.Environment{Getenv: getenv}, "demo")
		got.wantCode(exit.OK).wantNoStderr()
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("took %s of virtual time, want at most 15s", took)
		}
		rest := got.stdout
		for _, want := range []string{
			`an emulation`,
			`Lead starts on ann with fencing token \d+\.`,
			`\$ groupctl group coordinator billing\n.*\n +billing +-109829509 +9 +50 +5 .* 5 +yes`,
			`\$ groupctl cluster controller\n.*\n +1 +1 +kraft`,
			`\$ groupctl topic leaders orders\n.*\n +orders +0 +1 `,
			`\$ groupctl group describe billing\n.*\n.*Stable +3 .* by-number`,
			`ann-\w+ +yes .* orders\[0,3\]`,
			`the demo restarts any brokers`,
			`- 1 +1 +kraft\n +\+ [2-5] +2 +kraft`,
			`\+ orders +0 +1 +2 .*under-replicated`,
			`- billing +9 +5 .*\n +\+ billing +9 +1 `,
			`Lead starts on bob with fencing token \d+`,
			`\+ bob-\w+ +yes +orders\[0,2\]`,
			`\+ eve-\w+ +no +-\n`,
			`\+ eve-\w+ +no +orders\[3\]`,
			`\+ fay-\w+ +yes +orders\[0-3\]`,
			`\+ orders +0 +- .*offline`,
			`\+ orders +0 +2 `,
			`Completed all 7 steps`,
		} {
			at := regexp.MustCompile(want).FindStringIndex(rest)
			if at == nil {
				t.Fatalf("the output does not continue with %s:\n%s", want, got.stdout)
			}
			rest = rest[at[1]:]
		}
		// Lead survives the failure of a broker, and no command prints a warning.
		for _, unwanted := range []string{"Lead stops", "groupctl:", "\x1b"} {
			got.wantNotInStdout(unwanted)
		}
	})
}

// triggerWriter calls trigger when a text is written, and returns its error.
type triggerWriter struct {
	bytes.Buffer
	text    string
	trigger func() error
}

func (w *triggerWriter) Write(p []byte) (int, error) {
	w.Buffer.Write(p)
	if bytes.Contains(p, []byte(w.text)) {
		return len(p), w.trigger()
	}
	return len(p), nil
}

func TestDemoEndsEarly(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, test := range map[string]struct {
		writeErr error
		want     string
	}{
		"interrupted":   {nil, "\nInterrupted.\n"},
		"closed output": {errors.New("broken pipe"), "cannot write the output: broken pipe\n"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				out := &triggerWriter{text: "\n2. ", trigger: func() error {
					if test.writeErr == nil {
						cancel()
					}
					return test.writeErr
				}}
				code := root.Run(ctx, []string{"demo"}, session.Environment{Stdout: out, Stderr: out, Getenv: func(string) string { return "" }})
				if code != exit.Failure || !strings.HasSuffix(out.String(), test.want) {
					t.Errorf("got exit code %d, want %d and %q at the end of:\n%s", code, exit.Failure, test.want, out)
				}
			})
		})
	}
}

func TestDemoWithoutBrokers(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		for _, args := range [][]string{
			{"demo", "--brokers", "127.0.0.1:1"},
			{"demo", "-b", "127.0.0.1:1"},
		} {
			began := time.Now()
			got := runArgs(t, args...)
			got.wantCode(exit.Failure).wantOneErrorLine().wantStderr("no broker responded at 127.0.0.1:1")
			if took := time.Since(began); took > session.DefaultTimeout {
				t.Errorf("%q: took %s, want at most %s", args, took, session.DefaultTimeout)
			}
		}
	})
}

func TestDemoWeb(t *testing.T) {
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var stdout, stderr bytes.Buffer
	var opened string
	code := root.Run(ctx, []string{"demo", "--web"}, session.Environment{
		Stdout: &stdout, Stderr: &stderr, Getenv: func(string) string { return "" },
		Browse: func(url string) {
			defer stop() // as Ctrl-C does
			opened = url
			answer, err := http.Get(url)
			if err != nil {
				t.Error(err)
				return
			}
			defer answer.Body.Close()
			if page, err := io.ReadAll(answer.Body); err != nil || !strings.Contains(string(page), "<title>Kafka's four elections</title>") {
				t.Errorf("got error %v, want the elections page in:\n%s", err, page)
			}
		},
	})
	if code != exit.OK || stderr.Len() > 0 {
		t.Errorf("got exit code %d and stderr %q, want 0 and empty stderr", code, stderr.String())
	}
	if !strings.HasPrefix(opened, "http://127.0.0.1:") || !strings.Contains(stdout.String(), opened) {
		t.Errorf("got URL %q and stdout %q, want a loopback URL that is also printed", opened, stdout.String())
	}
}

func TestDemoUsage(t *testing.T) {
	for _, args := range [][]string{
		{"demo", "orders"},
		{"demo", "--nonsense"},
		{"demo", "--brokers", ","},
		{"demo", "--brokers", "a:1", "-b", "b:1"},
		{"demo", "-o", "json"},
		{"demo", "--timeout", "0s"},
		{"demo", "--web", "--brokers", "a:1"},
		{"demo", "--web", "-b", "a:1"},
	} {
		runArgs(t, args...).wantCode(exit.Usage).wantOneErrorLine()
	}
}
