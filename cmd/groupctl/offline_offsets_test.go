package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestOfflineOffsetsAreNamedWithEachExitCode(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))}
		client := fake.NewClient(t, kgo.DefaultProduceTopic("orders"))
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("a"), kgo.StringRecord("b")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 0, -1)
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "healthy", offsets); err != nil {
			t.Fatal(err)
		}
		partition := inspect.OffsetsPartition("lost", 50)
		kafkatest.OffsetsOutage{Replicas: map[int32][]int32{partition: {7}}, Groups: []string{"lost"}}.Begin(t, fake.Cluster)

		message := fmt.Sprintf("__consumer_offsets-%d has no leader; restore broker 7", partition)
		for args, code := range map[string]int{
			"group list":                  exit.Partial,
			"group list --state Stable":   exit.Partial,
			"group list --max-lag 2":      exit.Partial,
			"group list --max-lag 1":      exit.LimitExceeded,
			"group describe lost":         exit.Failure,
			"group describe lost healthy": exit.Partial,
			"topic leaders":               exit.OK,
			"topic leaders orders":        exit.OK,
			"topic leaders --offline":     exit.OK,
		} {
			fake.run(t, strings.Fields(args)...).wantCode(code).wantStderr(message)
		}
		for _, command := range []string{"describe", "explain"} {
			fake.run(t, "group", command, "healthy").wantCode(exit.OK).wantNotInStdout(message).wantNotInStderr(message)
		}
	})
}
