package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestDeletionsCanBeUndone(t *testing.T) {
	group := strings.Repeat("ж", 60) // too long for a file name once it is escaped
	for _, deletion := range [][]string{{"delete"}, {"delete-offsets", "--topic", "orders"}} {
		t.Chdir(t.TempDir())
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			produceAndCommit(t, fake, group, 0, 5, 2)
			args := append(append([]string{"group"}, deletion...), group, "--execute")
			fake.run(t, append(args, "--save", "missing/undo.json")...).wantCode(exit.Failure).wantStderr("--save; nothing was changed").wantNotInStderr("requested by")
			fake.run(t, args...).wantCode(exit.OK).wantStderr("to preview restoring them: ").wantStderr("as Flink does")
			saved, _ := filepath.Glob("*.json")
			if len(saved) != 1 {
				t.Fatalf("%v: got the files %v, want one", deletion, saved)
			}
			fake.run(t, "group", "reset", group, "--undo", saved[0], "--execute", "--save", "second").wantCode(exit.OK).wantStdout("none       2   ")
		})
	}
}

func TestDeletionNeedsItsDefaultUndoFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot remove the working directory")
	}
	gone := t.TempDir()
	t.Chdir(gone)
	if err := os.Remove(gone); err != nil { // permissions would not stop root
		t.Fatal(err)
	}
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "old", 0, 5, 2)
		fake.run(t, "group", "delete", "old", "--execute").wantCode(exit.Failure).wantStderr("--save; nothing was changed")
		fake.run(t, "group", "delete", "old").wantCode(exit.OK).wantStdout("orders")
	})
}

func TestWarningsPrecedeTheChange(t *testing.T) {
	t.Chdir(t.TempDir())
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "old", 0, 5, 2)
		result := fake.run(t, "group", "reset", "old", "--by", "99", "--execute").wantCode(exit.OK)
		before, after, _ := strings.Cut(result.stderr, "saved the current offsets")
		result.check(strings.Contains(before, "uses the nearest offset") && after != "" && !strings.Contains(after, "warning"), "the warnings once, before the offsets are saved")
	})
}

func TestResetReadsStandardInput(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "old", 0, 5, 2)
		env := session.Environment{Dial: fake.Dial, Stdin: strings.NewReader("topic;partition;offset\r\norders;0;4;\r\n")}
		runIn(t, env, "-b", fake.address(), "group", "reset", "old", "--from-file", "-").wantCode(exit.OK).wantStdout("2          4   0      2")
	})
}

func TestResetIsInterruptedWhileReading(t *testing.T) {
	for _, flag := range []string{"--from-file", "--undo", "--plan"} {
		idle, writer := io.Pipe()
		ctx, interrupt := context.WithCancel(t.Context())
		go func() {
			_, _ = writer.Write([]byte("{")) // returns once the command reads
			interrupt()
		}()
		var stderr strings.Builder
		code := root.Run(ctx, []string{"group", "reset", "g", flag, "-"}, session.Environment{Stdin: idle, Stdout: io.Discard, Stderr: &stderr, Getenv: func(string) string { return "" }})
		if code != exit.Failure || !strings.Contains(stderr.String(), "interrupted while reading "+flag) {
			t.Errorf("%s: got exit code %d and %q, want 1 and an interruption", flag, code, &stderr)
		}
		writer.Close()
	}
}

func TestResetWaitsForAnOpenTransaction(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "old", 0, 5, 2)
		ends := time.Now().Add(time.Minute)
		fake.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if time.Now().After(ends) {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "old", ErrorCode: kerr.UnstableOffsetCommit.Code}}
			return resp, nil, true
		})
		fake.run(t, "group", "reset", "old", "--to", "end").wantCode(exit.Failure).wantStderr("an open transaction holds offsets")
		fake.run(t, "group", "reset", "old", "--to", "end", "--wait", "2m").wantCode(exit.OK).wantStderr("waiting for an open transaction")
	})
}

func TestFailedDeletionIsAudited(t *testing.T) {
	t.Chdir(t.TempDir())
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		produceAndCommit(t, fake, "old", 0, 5, 2)
		fake.ControlKey(int16(kmsg.DeleteGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			return nil, io.EOF, true
		})
		fake.run(t, "group", "delete", "old", "--execute").wantCode(exit.Failure).wantStderr(`tried to delete the group "old", requested by`)
	})
}

func TestRemoveMemberTakesAShortenedID(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		id, _ := consume(t, fake, "dynamic").GroupMetadata()
		short := output.ShortID(id)
		if short == id {
			t.Fatalf("got the member ID %s, want one that tables shorten", id)
		}
		fake.run(t, "group", "remove-member", "dynamic", "--member", short).wantCode(exit.OK).wantStdout(id)
		fake.run(t, "group", "remove-member", "dynamic", "--member", short[:3]).wantCode(exit.NotFound)
	})
}
