package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

func TestExplainAccountsForFallbackRetries(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		recovery := time.Now().Add(time.Minute)
		ring := assign.New("ring", func(g assign.Group) (assign.Plan, error) {
			if time.Now().Before(recovery) {
				return assign.Plan{}, errors.New("the ring is unavailable")
			}
			return assign.CooperativeSticky().Assign(g)
		})
		var config member.Config
		config.Protocols = []member.Protocol{{Assignor: ring}}
		fake, log := startLoggingMembers(t, config, func(context.Context, *kgo.Record) error { return nil })
		time.Sleep(5 * time.Second)

		fake.run(t, "group", "explain", "g", "--for", "3m").
			wantStdout("UNEXPLAINED").wantStdout("--events").wantStdout("assignor")
		fake.run(t, "group", "explain", "g", "--events", log).
			wantNotInStdout("UNEXPLAINED").wantStdout("the ring is unavailable").wantStdout("retrying")
	})
}

func TestExplainAccountsForAStallRelease(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		var hung atomic.Bool
		config := member.Config{StallTimeout: 10 * time.Second, OnStall: member.StallRelease}
		fake, log := startLoggingMembers(t, config, func(ctx context.Context, _ *kgo.Record) error {
			if !hung.Swap(true) {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		time.Sleep(time.Minute)
		fake.NewClient(t).Produce(t.Context(), &kgo.Record{Topic: "orders"}, nil)

		fake.run(t, "group", "explain", "g", "--for", "1m").
			wantStdout("UNEXPLAINED").wantStdout("--events").wantStdout("StallRelease")
		fake.run(t, "group", "explain", "g", "--events", log).
			wantNotInStdout("UNEXPLAINED").wantStdout(`logged "stalled"`).wantStdout("traits")
	})
}

// startLoggingMembers runs two members of the group "g" until the test ends, and returns the path of
// their shared log.
func startLoggingMembers(t *testing.T, config member.Config, handle func(context.Context, *kgo.Record) error) (cluster, string) {
	t.Helper()
	fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(4, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))}
	log, err := os.Create(filepath.Join(t.TempDir(), "members.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		running.Wait()
		log.Close()
	})
	config.Group = "g"
	config.Topics = []string{"orders"}
	config.Logger = slog.New(slog.NewJSONHandler(log, nil))
	for _, name := range []string{"a", "b"} {
		config.Client = fake.Client(kgo.ClientID(name))
		m, err := member.New(config)
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			if err := m.RunUntil(t.Context(), member.Each(handle)); err != nil {
				t.Errorf("RunUntil returned %v, want nil", err)
			}
		})
	}
	return fake, log.Name()
}
