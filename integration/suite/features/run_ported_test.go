package features

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// clientCommitHasNoEffect keeps the commit of a former poll loop, and ends the client while 999 records are queued.
func clientCommitHasNoEffect(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	const records = 1000
	topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, records)
	onProtocol := func(cfg *member.Config) { cfg.GroupProtocol = protocol }
	b := harness.NewRecordLog()
	ported := harness.StartHandler(t, c, group, topic, "ported", onProtocol, func(ctx context.Context, r *kgo.Record) error {
		if r.Offset > 0 {
			<-ctx.Done()
			return ctx.Err()
		}
		b.Add(r)
		return nil
	})
	harness.Eventually(t, "the first record is committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, group)
		return sum == 1, fmt.Sprint(sum)
	})
	client := ported.Client()
	if err := errors.Join(client.CommitUncommittedOffsets(t.Context()), client.CommitRecords(t.Context(), &kgo.Record{Topic: topic, Offset: records - 1})); err != nil {
		t.Errorf("the commits returned %v, want nil", err)
	}
	if got := harness.CommittedSum(t, c, group); got != 1 {
		t.Errorf("got the offset %d after the commits, want 1", got)
	}
	client.Close()
	harness.StartHandler(t, c, group, topic, "next", onProtocol, func(_ context.Context, r *kgo.Record) error {
		b.Add(r)
		return nil
	})
	b.AwaitDistinct(t, records)
}

// retriesSurviveARollback replaces a broken release that added RetryDelays with one that has none.
func retriesSurviveARollback(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	const records = 100
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	t.Cleanup(func() { _, _ = admin.DeleteTopics(context.Background(), topic+"-later-1000") })
	broken := harness.StartHandler(t, c, group, topic, "broken", func(cfg *member.Config) {
		cfg.GroupProtocol, cfg.RetryDelays, cfg.RetrySuffix = protocol, []time.Duration{time.Second}, "-later"
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Retry }
	}, func(context.Context, *kgo.Record) error { return errors.New("a broken release") })
	awaitOwned(t, []int{4}, broken)
	harness.Produce(t, c, topic, records)
	harness.Eventually(t, "all records are in the retry topic", func() (bool, string) {
		offsets, err := admin.FetchOffsets(t.Context(), group)
		sum := offsets[topic][0].At + offsets[topic][1].At
		return sum == records, fmt.Sprint(sum, err)
	})
	broken.MustClose(t)
	time.Sleep(16 * time.Second) // until the retries are overdue, or the second search a minute later would find them

	b := harness.NewRecordLog()
	harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) { cfg.GroupProtocol = protocol })
	b.AwaitDistinct(t, records)
}

// sinkDeduplicatesByTopicID uses the manual's idempotent handler as a sink for two topics, and recreates one.
func sinkDeduplicatesByTopicID(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	topic, other, group := harness.NewTopic(t, c, 1), harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, 100)
	harness.ProduceFrom(t, c, other, 100, 50)
	type row struct {
		topic string
		id    [16]byte
	}
	next := make(map[row]int64)
	b := harness.NewRecordLog()
	harness.StartBatchHandler(t, c, group, topic, "sink", func(cfg *member.Config) {
		cfg.GroupProtocol = protocol
		cfg.Topics = append(cfg.Topics, other)
		cfg.Client = append(cfg.Client, kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	}, member.Sink(member.SinkConfig{}, func(ctx context.Context, records []*kgo.Record) error {
		for _, r := range records {
			key := row{r.Topic, member.TopicID(cmp.Or(r.Context, ctx))}
			if r.Offset >= next[key] {
				next[key] = r.Offset + 1
				b.Add(r)
			}
		}
		return nil
	}))
	b.AwaitDistinct(t, 150)

	recreateTopic(t, c, topic, 1)
	harness.ProduceFrom(t, c, topic, 150, 150)
	b.AwaitDistinct(t, 300)
}
