package features

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// kafkasLag returns the lag that one of Kafka's tools reports. Its rows are group, topic,
// partition, sometimes a leader epoch, offset and lag.
func kafkasLag(t *testing.T, c *cluster.Cluster, tool, group, topic string) map[int32]int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	out, err := c.Tool(ctx, 1, tool, "--bootstrap-server", c.InternalSeeds()[0], "--timeout", "60000", "--describe", "--offsets", "--group", group)
	if err != nil {
		t.Fatal(err, out)
	}
	lags := map[int32]int64{}
	for _, m := range regexp.MustCompile(`(?m)^`+group+`\s+`+topic+`\s+(\d+)\s.*?(\d+)\s*$`).FindAllStringSubmatch(out, -1) {
		partition, _ := strconv.ParseInt(m[1], 10, 32)
		lags[int32(partition)], _ = strconv.ParseInt(m[2], 10, 64)
	}
	if len(lags) == 0 {
		t.Fatalf("%s printed %q, want rows with a lag", tool, out)
	}
	return lags
}

func produceTo(t *testing.T, c *cluster.Cluster, topic string, counts map[int32]int) {
	t.Helper()
	producer := harness.NewClient(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for partition, n := range counts {
		for range n {
			if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestShareGroupLagMatchesKafkasTool(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 3), harness.UniqueName(t, "group")
	shareFromEarliest(t, c, group)
	produceTo(t, c, topic, map[int32]int{0: 5, 1: 3, 2: 1})
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	sharer := harness.NewClient(t, c, kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	for taken := 0; taken < 9; {
		fetches := sharer.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			r.Ack(kgo.AckAccept)
			taken++
		}
	}
	sharer.LeaveGroup()
	harness.AwaitLag(t, c, group, topic, map[int32]int64{0: 0, 1: 0, 2: 0})

	produceTo(t, c, topic, map[int32]int{0: 4, 2: 7})
	want := map[int32]int64{0: 4, 1: 0, 2: 7}
	shown := harness.AwaitLag(t, c, group, topic, want)
	if got := kafkasLag(t, c, "consumer.group.ShareGroupCommand", group, topic); !maps.Equal(got, want) {
		t.Errorf("Kafka's tool reports %v, want %v", got, want)
	}
	if *shown.Type != "share" || *shown.State != "Empty" || shown.Lag.Unknown != 0 || shown.Lag.Uncommitted != 0 {
		t.Errorf("got %+v with lag %+v, want an empty share group with a known lag in every partition", shown, shown.Lag)
	}
}

// shareFromEarliest makes a share group start at the earliest offset.
func shareFromEarliest(t *testing.T, c *cluster.Cluster, group string) {
	t.Helper()
	harness.SetGroupConfig(t, c, group, "share.auto.offset.reset", "earliest")
}

func TestStreamsGroupLagMatchesKafkasTool(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 3), harness.UniqueName(t, "group")
	produceTo(t, c, topic, map[int32]int{0: 5, 1: 3, 2: 2})
	member := startStreamsMember(t, c, group, topic)
	harness.Eventually(t, "the member has its tasks", func() (bool, string) {
		rows, seen := groupsIfAny(t, c, group)
		return len(rows) == 1 && *rows[0].State == "Stable" && len(rows[0].Members) == 1 && len(rows[0].Members[0].Assigned) == 1, seen
	})
	harness.Eventually(t, "the member's commit is accepted", func() (bool, string) {
		err := member.commit(t.Context(), topic, map[int32]int64{0: 1, 1: 3})
		return err == nil, fmt.Sprint(err)
	})
	want := map[int32]int64{0: 4, 1: 0}
	shown := harness.AwaitLag(t, c, group, topic, want)
	if shown.Lag.Uncommitted != 1 || shown.Lag.Unknown != 0 || len(shown.Members) != 1 || *shown.Type != "streams" || time.Since(*shown.Since) > 5*harness.Patience {
		t.Errorf("got %+v with lag %+v, want a streams group with one member and one uncommitted partition", shown, shown.Lag)
	}
	got := kafkasLag(t, c, "streams.StreamsGroupCommand", group, topic)
	for partition, lag := range want {
		if got[partition] != lag {
			t.Errorf("Kafka's tool reports %v, want %v", got, want)
		}
	}
}
