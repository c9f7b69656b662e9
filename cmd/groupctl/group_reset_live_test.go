package main

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/shell"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestResetLive(t *testing.T) {
	folder := t.TempDir()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		m, err := member.New(member.Config{Group: "running", Topics: []string{"orders"}, Client: fake.Client()})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		handled := make(chan int64, 100)
		go func() {
			ended <- m.RunUntil(context.Background(), member.Each(func(_ context.Context, r *kgo.Record) error {
				handled <- r.Offset
				return nil
			}))
		}()
		client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for range 5 {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		file := filepath.Join(folder, "before.json")
		for _, test := range []struct {
			args           string
			code           int
			stdout, stderr string
		}{
			{"running --to 2", exit.Partial, "5          2   3      0", "to reset running groupkit members, add --live"},
			{"running --to 2 --live", exit.OK, "5          2   3      0", "nothing was changed; add --execute"},
			{"running --to 2 --live --execute --save " + file, exit.OK, "5          2   3      0        yes", "group reset running --undo " + shell.Join(file) + " --live\n"},
			{"workers --to end --topic orders --live", exit.Partial, "orders", "do not support pausing"},
			{"workers --to end --topic orders --live --execute", exit.Failure, "", "do not support pausing"},
		} {
			result := fake.run(t, append([]string{"group", "reset"}, strings.Fields(test.args)...)...)
			result.wantCode(test.code).wantStdout(test.stdout).wantStderr(test.stderr)
		}
		time.Sleep(10 * time.Second)
		if n := len(handled); n != 8 {
			t.Errorf("got %d deliveries, want 8: 5 records and 3 redeliveries", n)
		}
		if err := m.Close(context.Background()); err != nil {
			t.Error(err)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
