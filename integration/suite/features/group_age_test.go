package features

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestLagAgeMatchesRecordTimestamps(t *testing.T) {
	t.Parallel()
	agesMatchTimestamps(t, cluster.Shared(t))
}

// TestOlderKafka checks record ages and offset resets on Kafka 3.9.
func TestOlderKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithVersion("3.9.2"))
	t.Run("ages", func(t *testing.T) { agesMatchTimestamps(t, c) })
	t.Run("resets", func(t *testing.T) { resetsMatchKafkasTool(t, c) })
}

// agesMatchTimestamps gives one group lag in topics of each kind, with records of known
// timestamps.
func agesMatchTimestamps(t *testing.T, c *cluster.Cluster) {
	began, group := time.Now().Truncate(time.Millisecond), harness.UniqueName(t, "group")
	admin, offsets := kadm.NewClient(harness.NewClient(t, c)), kadm.Offsets{}
	lagging := func(configs map[string]string) string {
		topic := harness.NewTopicWith(t, c, 1, configs)
		offsets.AddOffset(topic, 0, 1, -1)
		return topic
	}
	write := func(client *kgo.Client, topic, key string, ago time.Duration) {
		t.Helper()
		r := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("x"), Timestamp: began.Add(-ago)}
		if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	client := harness.NewClient(t, c)
	plain := lagging(map[string]string{"retention.ms": "36000000"})
	appended := lagging(map[string]string{"message.timestamp.type": "LogAppendTime"})
	for _, ago := range []time.Duration{3 * time.Hour, 2 * time.Hour, time.Hour} {
		write(client, plain, "k", ago)
		write(client, appended, "k", ago)
	}
	compacted := lagging(map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "max.compaction.lag.ms": "100"})
	for _, r := range []struct {
		key string
		ago time.Duration
	}{{"a", 5 * time.Hour}, {"b", 4 * time.Hour}, {"c", 3 * time.Hour}, {"b", 2 * time.Hour}, {"d", time.Hour}} {
		write(client, compacted, r.key, r.ago) // each starts a segment, and offset 3 replaces offset 1
	}

	inTransactions := lagging(map[string]string{"retention.ms": "-1"})
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		client := harness.NewClient(t, c, kgo.TransactionalID(fmt.Sprintf("%s-%d", group, i)))
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		write(client, inTransactions, "k", time.Duration(5-i)*time.Hour)
		if err := client.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	if err := harness.CommitOffsets(t.Context(), admin, group, offsets); err != nil {
		t.Fatal(err)
	}

	in := inspect.New(harness.NewClient(t, c))
	for topic, want := range map[string]struct {
		what   string
		age    time.Duration // at the start of the test; negative means newer than the start
		lostIn time.Duration // negative for unknown
	}{
		plain:          {"a plain topic", 2 * time.Hour, 8 * time.Hour},
		appended:       {"a topic with LogAppendTime", -time.Minute, 7 * 24 * time.Hour},
		compacted:      {"a compacted topic", 3 * time.Hour, -1},
		inTransactions: {"a topic with an aborted transaction", 3 * time.Hour, -1},
	} {
		harness.Eventually(t, "the age is correct in "+want.what, func() (bool, string) { // compaction takes time
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
			defer cancel()
			answer, err := in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true, Age: true}, group)
			if err != nil || len(answer.Data) != 1 || answer.Data[0].Lag == nil {
				return false, fmt.Sprintf("%v: %+v", err, answer)
			}
			for _, p := range answer.Data[0].Lag.Partitions {
				if p.Topic != topic || p.Age == nil {
					continue
				}
				age, since := p.Age.Duration(), time.Since(began)
				right := age > want.age+since-time.Second-time.Since(answer.ObservedAt) && age < want.age+since+time.Second
				if want.age < 0 {
					right = age < since
				}
				if want.lostIn >= 0 {
					right = right && p.LostIn != nil && p.LostIn.Duration() <= want.lostIn && p.LostIn.Duration() > want.lostIn-since-time.Second
				} else {
					right = right && p.LostIn == nil
				}
				return right, fmt.Sprintf("age %v, lost in %v, %v after the start", age, p.LostIn, since)
			}
			return false, fmt.Sprintf("%+v, %v", answer.Data[0].Lag, answer.Warnings)
		})
	}
}
