package main

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestWatchPrintsJSONLines(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		fake.MoveTopicPartition("__consumer_offsets", inspect.OffsetsPartition("workers", 50), fake.CoordinatorFor("workers"))
		result := fake.run(t, "-o", "jsonl", "watch", "--for", "6s")
		if result.code != exit.OK || result.stderr != "" {
			t.Fatalf("want exit code 0 and empty stderr, got %v", result)
		}
		shapes := map[string]any{}
		for line := range strings.Lines(result.stdout) {
			var object map[string]any
			if err := json.Unmarshal([]byte(line), &object); err != nil {
				t.Fatalf("got %q, want a JSON object: %v", line, err)
			}
			if object["schema"] != "groupctl/v1/watch" {
				t.Errorf("got %s, want the schema groupctl/v1/watch", line)
			}
			if object["kind"] != "snapshot" {
				continue
			}
			for part, value := range object["snapshot"].(map[string]any) {
				shapes[part] = shape(value)
			}
		}
		wantShape(t, "watch", shapes)
	})
}

// Only the controller listener implements DescribeQuorum here.
func TestWatchQueriesTheGivenControllers(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		controllers := kafkatest.NewCluster(t, kfake.NumBrokers(1))
		serveQuorum(t, controllers)
		const address = "controller:9093"
		dial := func(ctx context.Context, network, to string) (net.Conn, error) {
			if to == address {
				return controllers.Dial(ctx, network, controllers.ListenAddrs()[0])
			}
			return fake.Dial(ctx, network, to)
		}
		result := runIn(t, session.Environment{Dial: dial}, "-b", fake.address(), "watch", "elections", "--controllers", address, "--for", "4s")
		result.wantCode(exit.OK).wantStdout("controller   1, epoch 4")
		for _, named := range []string{"kafka:port", " , "} {
			fake.run(t, "watch", "--controllers", named).wantCode(exit.Usage).wantStderr("use host:port")
		}
	})
}

func TestWatchFailsIfNoBrokerResponds(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		result := runArgs(t, "-b", "127.0.0.1:1", "--timeout", "500ms", "watch")
		result.wantCode(exit.Failure).wantStderr("no broker responded at 127.0.0.1:1 within 500ms")
		result = runArgs(t, "-b", "127.0.0.1:1", "watch", "--for", "500ms")
		result.wantCode(exit.Failure).wantStderr("no broker responded at 127.0.0.1:1 within 500ms")
		result = runArgs(t, "-b", "127.0.0.1:1", "-o", "json", "watch")
		result.wantCode(exit.Usage).wantStderr("use -o jsonl")
	})
}

func TestWatchReportsMissingTopics(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		result := fake.run(t, "watch", "elections", "orders", "no-such", "--for", "2s")
		result.wantCode(exit.OK).wantStdout("topic        no-such: does not exist, or you are not authorized to describe it\n").
			wantNotInStdout("topic        orders")
		result = fake.run(t, "-o", "jsonl", "watch", "elections", "no-such", "--for", "2s")
		result.wantCode(exit.OK).wantStdout(`"absentTopics":["no-such"]`)
	})
}

func TestWatchContinuesWithoutEvents(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(50, "__consumer_offsets"))}
		result := fake.run(t, "--timeout", "2s", "watch", "groups", "--for", "4s")
		result.wantCode(exit.OK)
		if result.stdout != "" && result.stderr != "" || result.stdout == "" && !strings.Contains(result.stderr, "nothing to show yet") {
			t.Errorf("want either events or the notice that there is nothing to show, got %v", result)
		}
		fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
			for _, group := range req.(*kmsg.DescribeGroupsRequest).Groups {
				refused := kmsg.NewDescribeGroupsResponseGroup()
				refused.Group, refused.ErrorCode = group, kerr.GroupAuthorizationFailed.Code
				resp.Groups = append(resp.Groups, refused)
			}
			return resp, nil, true
		})
		result = fake.run(t, "--timeout", "30s", "watch", "groups", "secret", "--for", "5s")
		result.wantCode(exit.OK).wantStdout("not authorized")
	})
}

// interrupting cancels a run at its first output, as signal.NotifyContext would.
type interrupting struct {
	text      strings.Builder
	interrupt context.CancelCauseFunc
}

func (w *interrupting) Write(p []byte) (int, error) {
	w.interrupt(errors.New("interrupt signal received"))
	return w.text.Write(p)
}

func TestWatchSucceedsWhenInterrupted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		ctx, interrupt := context.WithCancelCause(t.Context())
		defer interrupt(nil)
		stdout, stderr := &interrupting{interrupt: interrupt}, &strings.Builder{}
		code := root.Run(ctx, []string{"-b", fake.address(), "watch", "elections"}, session.Environment{Stdout: stdout, Stderr: stderr, Getenv: func(string) string { return "" }, Dial: fake.Dial})
		if code != exit.OK || stderr.Len() > 0 || stdout.text.Len() == 0 {
			t.Errorf("got exit code %d, stderr %q and stdout %q, want 0 and only stdout", code, stderr, stdout.text.String())
		}
	})
}
