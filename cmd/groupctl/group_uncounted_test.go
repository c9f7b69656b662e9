package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestLagWarnsOfUncommittedRecords(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const warning = `the LAG of "workers" omits 1 assigned partition with records but no committed offset`
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))}
		client := consume(t, fake, "workers", kgo.DisableAutoCommit())
		env := session.Environment{Dial: fake.Dial, Getenv: func(string) string { return "" }}
		runIn(t, env, "-b", fake.address(), "group", "list", "--lag").wantNotInStderr("omits")

		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		runIn(t, env, "-b", fake.address(), "group", "list", "--lag").wantCode(exit.OK).wantStderr(warning).wantNotInStdout("omits")
		runIn(t, env, "-b", fake.address(), "group", "describe", "workers").wantCode(exit.OK).wantStderr(warning)
		runIn(t, env, "-b", fake.address(), "group", "list", "--topic", "orders").wantNotInStderr("omits")
	})
}
