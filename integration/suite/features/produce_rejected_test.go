package features

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// Brokers reject a producer batch as a whole. The output topic has one partition, so a bad record
// shares its batch with the output of other inputs.
func TestProduceDeadLettersOnlyInputsWithRejectedOutput(t *testing.T) {
	t.Parallel()
	const inputs, oversized, keyless = 600, "200", "405"
	padding := make([]byte, 200_000) // incompressible; above the topic's limit, and below kgo's
	_, _ = rand.NewChaCha8([32]byte{}).Read(padding)

	for _, kind := range []string{"each", "batch"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			source, dead, group := harness.NewTopic(t, c, 12), harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
			target := harness.NewTopicWith(t, c, 1, map[string]string{"max.message.bytes": "100000", "cleanup.policy": "compact"})
			harness.Produce(t, c, source, inputs)

			var forwarder *harness.Runner
			started := make(chan struct{}) // closed once forwarder is set
			forward := func(ctx context.Context, records []*kgo.Record) error {
				<-started
				var outputs []*kgo.Record
				for _, record := range records {
					output := &kgo.Record{Topic: target, Key: record.Value, Value: record.Value}
					switch string(record.Value) {
					case oversized:
						output.Value = padding
					case keyless:
						output.Key = nil
					}
					outputs = append(outputs, output)
				}
				return forwarder.Produce(ctx, outputs...)
			}
			handler := member.Handler(forward)
			if kind == "each" {
				handler = member.Each(func(ctx context.Context, record *kgo.Record) error {
					return forward(ctx, []*kgo.Record{record})
				})
			}
			forwarder = harness.StartBatchHandler(t, c, group, source, "forwarder", func(cfg *member.Config) {
				cfg.DeadLetterTopic = dead
				cfg.OnFailure = member.DeadLetterPermanent
			}, handler)
			close(started)
			harness.Eventually(t, "all inputs are committed", func() (bool, string) {
				committed := harness.CommittedSum(t, c, group)
				return committed == inputs, fmt.Sprintf("%d of %d", committed, inputs)
			})
			forwarder.MustClose(t)

			bad := []string{oversized, keyless}
			if got := readSortedValues(t, c, dead); !slices.Equal(got, bad) {
				t.Fatalf("got dead-letter records %v, want %v", got, bad)
			}
			written := readSortedValues(t, c, target)
			for i := range inputs {
				value := strconv.Itoa(i)
				if !slices.Contains(bad, value) && !slices.Contains(written, value) {
					t.Errorf("got no output for input %s, want at least one", value)
				}
			}
			t.Logf("%d outputs for %d valid inputs", len(written), inputs-len(bad))
		})
	}
}

// readSortedValues returns all values of a topic that has one partition.
func readSortedValues(t *testing.T, c *cluster.Cluster, topic string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	client := harness.NewClient(t, c, kgo.ConsumeTopics(topic))
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
	var values []string
	for next := int64(0); next < ends[topic][0].Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, record := range fetches.Records() {
			values = append(values, string(record.Value))
			next = record.Offset + 1
		}
	}
	slices.Sort(values)
	return values
}
