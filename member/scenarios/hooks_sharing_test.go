package scenarios

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A framework passes the user's options to its consumer, and to another for its dead-letter topic.
func TestHooksInTwoConsumersLogTheCause(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, addsTopics := range map[string]bool{"topics in the options": false, "topics added later": true} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
				k.CreateTopic("orders", 6)
				k.CreateTopic("orders.dead", 2)
				var logs [3]capture.Log
				for i := range logs {
					startFramework(t, k, &logs[i], addsTopics)
					time.Sleep(20 * time.Second)
				}
				const runTime = 20 * time.Minute
				time.Sleep(runTime)

				for i := range logs {
					lines := logs[i].Lines()
					causes := logs[i].LinesWith("separate Hooks")
					const most = int(runTime/(5*time.Minute)) + 1
					if len(lines) == 0 || len(lines) > most || len(causes) != len(lines) {
						t.Errorf("process %d logged %q, want 1 to %d warnings, all about separate Hooks", i, lines, most)
					}
				}
			})
		})
	}
}

// startFramework creates two consumers from one Hooks, and attaches the first.
func startFramework(t *testing.T, k *membertest.Kafka, log *capture.Log, addsTopics bool) {
	t.Helper()
	hooks, err := member.NewHooks(member.HooksConfig{
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}},
		Lead:      func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil },
		Logger:    slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		t.Fatal(err)
	}
	shared := slices.Concat(hooks.Opts(), k.Client(), []kgo.Opt{kgo.ConsumerGroup("billing")})
	consume := func(topic string) *kgo.Client {
		options := slices.Clone(shared)
		if !addsTopics {
			options = append(options, kgo.ConsumeTopics(topic))
		}
		client, err := kgo.NewClient(options...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		if addsTopics {
			client.AddConsumeTopics(topic)
		}
		return client
	}
	attached := consume("orders")
	consume("orders.dead")
	t.Cleanup(hooks.Close)
	if err := hooks.Attach(attached); err != nil {
		t.Fatal(err)
	}
}
