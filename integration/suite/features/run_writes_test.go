package features

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// The failing records fit their topic only with gzip, and the member's producer options are meant
// for its results.
func TestFailedRecordsSurviveADeletedRetryTopic(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	configs := map[string]string{"max.message.bytes": "100000", "unclean.leader.election.enable": "true"}
	topic, dead, group := harness.NewTopicWith(t, c, 1, configs), harness.NewTopicWith(t, c, 1, configs), harness.UniqueName(t, "group")
	retries := topic + "-later-100"
	producer := harness.NewClient(t, c, kgo.ProducerBatchCompression(kgo.GzipCompression()))
	admin := kadm.NewClient(producer)
	t.Cleanup(func() { _, _ = admin.DeleteTopic(context.Background(), retries) })
	b := harness.NewRecordLog()
	b.Before = func(context.Context, *kgo.Record) error { return errors.New("not now") }
	r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
		cfg.RetryDelays, cfg.RetrySuffix, cfg.DeadLetterTopic = []time.Duration{100 * time.Millisecond}, "-later", dead
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
		cfg.Client = append(cfg.Client, kgo.DefaultProduceTopic(topic), kgo.DefaultProduceTopicAlways(), kgo.ManualFlushing())
	})
	value := make([]byte, 280_000) // four distinct letters, which snappy only halves
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	for i := range value {
		value[i] = 'a' + value[i]%4
	}
	fail := func(want int) {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, fmt.Sprintf("%d records are retried and dead-lettered", want), func() (bool, string) {
			retried, deadLettered := len(r.All(member.EventRetryLater)), len(r.All(member.EventDeadLettered))
			return retried == want && deadLettered == want, fmt.Sprint(retried, deadLettered)
		})
	}
	fail(1)
	if _, err := admin.DeleteTopic(t.Context(), retries); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the member notices the deletion", func() (bool, string) { return len(r.All(member.EventRecreated)) > 0, "" })
	fail(2)
	r.MustClose(t)

	described, err := admin.DescribeTopicConfigs(t.Context(), retries)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, config := range described[0].Configs {
		got[config.Key] = config.MaybeValue()
	}
	for name, want := range map[string]string{"max.message.bytes": "104096", "unclean.leader.election.enable": "true"} {
		if got[name] != want {
			t.Errorf("%s of the retry topic is %q, want %q", name, got[name], want)
		}
	}
}
