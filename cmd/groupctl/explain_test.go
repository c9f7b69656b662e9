package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestExplainReadsTheLogAfterAnInterrupt(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		var read atomic.Bool
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		fake.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			read.Store(read.Load() || ctx.Err() != nil)
			return nil, nil, false
		})
		var polls atomic.Int32
		fake.ControlKey(int16(kmsg.DescribeGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if polls.Add(1) == 3 { // two polls have completed
				time.AfterFunc(200*time.Millisecond, interrupt)
			}
			return nil, nil, false
		})
		var stdout, stderr bytes.Buffer
		code := root.Run(ctx, []string{"-b", fake.address(), "group", "explain", "workers", "--for", "1h"}, session.Environment{Stdout: &stdout, Stderr: &stderr, Getenv: func(string) string { return "" }, Dial: fake.Dial})
		if strings.Contains(stderr.String(), "cancel") || strings.Contains(stderr.String(), "interrupted") || !read.Load() {
			t.Errorf("got exit code %d and log read = %v, want the log read and no cancellation error:\n%s%s", code, read.Load(), stdout.String(), stderr.String())
		}
	})
}

func TestExplainPrintsABrokerFaultWithoutCountingItAsAResult(t *testing.T) {
	check := func(t *testing.T, fake cluster, code int, text string) {
		t.Helper()
		got := fake.run(t, "group", "explain", "workers")
		if got.code != code || !strings.Contains(got.stdout, text) || strings.Contains(got.stdout, "EMPTY") {
			t.Errorf("got %+v, want exit code %d and only a verdict with %q", got, code, text)
		}
	}
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(50, "__consumer_offsets"))}
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1})
		check(t, fake, exit.Failure, "Restore the brokers")
	})
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const setting = "offsets.topic.replication.factor"
		fake := cluster{kafkatest.NewCluster(t)}
		fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "offsets.topic.num.partitions", Value: new("50")}, {Name: setting, Value: new("4")},
			}}}
			return resp, nil, true
		})
		check(t, fake, exit.NotFound, setting)
	})
}

func TestExplainWritesHTML(t *testing.T) {
	folder := files(t, map[string]string{"old.html": "what was there", "kept.html": "what was there"})
	at := func(name string) string { return filepath.Join(folder, name) }
	if err := os.Symlink(at("old.html"), at("link.html")); err != nil {
		t.Fatal(err)
	}
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		for _, test := range []struct {
			group, file     string
			code            int
			wantText, holds string
		}{
			{"workers", "new.html", exit.OK, "wrote the report to " + at("new.html"), "<bdi>workers</bdi>"},
			{"workers", "link.html", exit.OK, "wrote the report to", "<bdi>workers</bdi>"},
			{"nobody", "kept.html", exit.NotFound, "does not exist", "what was there"},
			{"workers", "no/folder.html", exit.Usage, "cannot write --html", ""},
			{"workers", ".", exit.Usage, "is a directory; use a file name", ""},
		} {
			result := fake.run(t, "group", "explain", test.group, "--for", "1s", "--html", at(test.file))
			result.wantCode(test.code).wantStderr(test.wantText)
			if test.holds == "" {
				continue
			}
			if text, err := os.ReadFile(at(test.file)); err != nil || !strings.Contains(string(text), test.holds) {
				t.Errorf("%s: want %q, got error %v and content:\n%s", test.file, test.holds, err, text)
			}
		}
	})
	if info, err := os.Lstat(at("link.html")); err != nil || info.Mode().Type() != os.ModeSymlink {
		t.Errorf("got %v and error %v, want the symbolic link to remain", info, err)
	}
	hasModes := runtime.GOOS != "windows"
	if info, err := os.Stat(at("old.html")); err != nil || (hasModes && info.Mode() != 0o600) {
		t.Errorf("got %v and error %v, want mode 0600", info, err)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) != 4 {
		t.Errorf("got files %v and error %v, want 4 and no temporary file", left, err)
	}
}

func TestExplainNamesAMissingACLOnce(t *testing.T) {
	const acl = "on the topic __consumer_offsets"
	for _, denied := range []kmsg.Key{kmsg.Metadata, kmsg.ListOffsets} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			fake.Fault(kfake.Fault{Keys: []kmsg.Key{denied}, Topic: "__consumer_offsets", Err: kerr.TopicAuthorizationFailed, Count: -1})
			table := fake.run(t, "group", "explain", "workers")
			text := strings.Join(strings.Fields(table.stdout+table.stderr), " ")
			if strings.Count(text, acl) != 1 || strings.Contains(text, "see the warnings") {
				t.Errorf("%s denied: got %+v, want one mention of the ACL", denied.Name(), table)
			}
			json := fake.run(t, "-o", "json", "group", "explain", "workers")
			if strings.Count(json.stdout, acl) < 3 {
				t.Errorf("%s denied: got %s, want the warning and each entry", denied.Name(), json.stdout)
			}
		})
	}
}

func TestExplainPrintsThePeriodBeforeUntil(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		time.Sleep(time.Hour)
		until := time.Now().UTC().Add(-30 * time.Minute).Truncate(time.Second)
		event := fmt.Sprintf(`{"time":%q,"member":"a-1","kind":"left"}`, until.Add(-time.Minute).Format(time.RFC3339))
		log := files(t, map[string]string{"log": event}) + "/log"
		fake.run(t, "group", "explain", "workers", "--events", log, "--until", until.Format(time.RFC3339), "--since", "2m").
			wantStdout("period: " + until.Add(-2*time.Minute).Format(time.RFC3339) + " to " + until.Format(time.RFC3339) + "\n")
	})
}
