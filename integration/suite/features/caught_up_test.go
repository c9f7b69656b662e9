package features

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// Three copies copy a transactional topic exactly once, while its traffic continues. One of them dies.
func TestCaughtUpWithTransactionsAndAKilledCopy(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	const owed = 600
	input, output, group := harness.NewTopic(t, c, 6), harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	producer := transactionalProducer(t, c, input)
	writeTransaction(t, producer, "owed", owed, kgo.TryCommit)
	writeTransaction(t, producer, "aborted", 30, kgo.TryAbort)
	awaitStableEnds(t, c, input)

	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	var background, survivors sync.WaitGroup
	defer background.Wait()
	defer cancel()
	live := harness.NewClient(t, c, kgo.DefaultProduceTopic(input), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	background.Go(func() {
		for ctx.Err() == nil {
			_ = live.ProduceSync(ctx, kgo.StringRecord("live")) // fails when the test ends
		}
	})

	var killed atomic.Bool
	for i := range 3 {
		cfg := member.Config{Group: group, Topics: []string{input}, Client: []kgo.Opt{
			kgo.SeedBrokers(c.Seeds()...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(500 * time.Millisecond),
		}}
		isVictim := i == 0
		if isVictim {
			cfg.Client = append(cfg.Client, kgo.Dialer(harness.CutBy(&killed)))
			cfg.StopTimeout = 5 * time.Second
		}
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		running, stop := context.WithCancel(ctx)
		background.Go(func() {
			defer stop()
			_ = transact.Run(running, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				time.Sleep(10 * time.Millisecond)
				if isVictim && r.Offset >= 50 {
					killed.Store(true)
				}
				return []*kgo.Record{{Topic: output, Value: r.Value}}, nil
			})
		})
		if isVictim {
			harness.Eventually(t, "the first copy dies with unfinished records", func() (bool, string) { return killed.Load(), m.Health().String() })
			continue
		}
		survivors.Go(func() {
			defer stop()
			if err := m.WaitCaughtUp(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	survivors.Wait()
	cancel()
	background.Wait()

	// No member runs any more, so all output was written before the calls returned, or during a shutdown.
	reader := harness.NewClient(t, c, kgo.ConsumeTopics(output), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	reading, stopReading := context.WithTimeout(t.Context(), harness.Patience)
	defer stopReading()
	copied := make(map[string]bool)
	for len(copied) < owed && reading.Err() == nil {
		reader.PollFetches(reading).EachRecord(func(r *kgo.Record) {
			value := string(r.Value)
			if strings.HasPrefix(value, "aborted") || copied[value] {
				t.Errorf("got %s in the output, want each committed record once", value)
			}
			if strings.HasPrefix(value, "owed") {
				copied[value] = true
			}
		})
	}
	if len(copied) != owed {
		t.Errorf("got %d records in the output, want %d", len(copied), owed)
	}
}

func transactionalProducer(t *testing.T, c *cluster.Cluster, topic string) *kgo.Client {
	return harness.NewClient(t, c, kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
}

// writeTransaction writes records whose key and value are prefix and a number.
func writeTransaction(t *testing.T, producer *kgo.Client, prefix string, n int, end kgo.TransactionEndTry) {
	t.Helper()
	var records []*kgo.Record
	for i := range n {
		name := fmt.Sprint(prefix, i)
		records = append(records, kgo.KeyStringRecord(name, name))
	}
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := producer.EndTransaction(t.Context(), end); err != nil {
		t.Fatal(err)
	}
}

// awaitStableEnds waits for the markers, which brokers write after a transaction has ended.
func awaitStableEnds(t *testing.T, c *cluster.Cluster, topic string) {
	admin := kadm.NewClient(harness.NewClient(t, c))
	harness.Eventually(t, "no transaction is open", func() (bool, string) {
		stable, stableErr := admin.ListCommittedOffsets(t.Context(), topic)
		ends, endsErr := admin.ListEndOffsets(t.Context(), topic)
		isStable := errors.Join(stableErr, endsErr, stable.Error(), ends.Error()) == nil
		ends.Each(func(end kadm.ListedOffset) { isStable = isStable && stable[topic][end.Partition].Offset == end.Offset })
		return isStable, fmt.Sprint(stable, ends)
	})
}

// The cleaner removes all but the first 5 records, and leaves two markers.
func TestCaughtUpAtACompactedTail(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic := harness.NewTopicWith(t, c, 1, map[string]string{
		"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "max.compaction.lag.ms": "100",
	})
	producer := transactionalProducer(t, c, topic)
	writeTransaction(t, producer, "kept", 5, kgo.TryCommit)
	writeTransaction(t, producer, "aborted", 20, kgo.TryAbort)

	// The cleaner leaves the active segment alone. A transaction that stays open starts a new one.
	time.Sleep(200 * time.Millisecond) // so that its timestamp is later than segment.ms allows
	open := harness.NewClient(t, c, kgo.TransactionalID(topic+"-open"), kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic(topic))
	awaitStableEnds(t, c, topic)
	if err := errors.Join(open.BeginTransaction(), open.ProduceSync(t.Context(), kgo.KeyStringRecord("open", "open")).FirstErr()); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the cleaner has removed the aborted records", func() (bool, string) {
		reader := harness.NewClient(t, c, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(6)}}))
		defer reader.Close()
		fetches := reader.PollRecords(t.Context(), 1)
		if fetches.NumRecords() == 0 {
			return false, fmt.Sprint(fetches.Err())
		}
		next := string(fetches.Records()[0].Value)
		return next == "open", next
	})

	log := harness.NewRecordLog()
	r := harness.StartRunner(t, c, harness.UniqueName(t, "group"), topic, log, func(cfg *member.Config) {
		cfg.Client = append(cfg.Client, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	})
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	harness.Eventually(t, "the error names the open transaction", func() (bool, string) {
		brief, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		text := fmt.Sprint(r.WaitCaughtUp(brief))
		return strings.Contains(text, "must wait for the transaction"), text
	})
	if err := open.EndTransaction(ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	if err := r.WaitCaughtUp(ctx); err != nil || log.Distinct() != 5 {
		t.Errorf("got %v after %d records, want nil after 5", err, log.Distinct())
	}
}

func TestCaughtUpFailsIfItsTopicIsDeleted(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic := harness.NewTopic(t, c, 2)
	harness.Produce(t, c, topic, 10)
	r := harness.StartRunner(t, c, harness.UniqueName(t, "group"), topic, harness.NewRecordLog(), nil)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	if err := r.WaitCaughtUp(ctx); err != nil {
		t.Fatal(err)
	}

	r.PauseAll()
	harness.Produce(t, c, topic, 10)
	// A call with a deadline shares the requests of the first, so its error shows when that has seen the topic.
	result := make(chan error, 1)
	go func() { result <- r.WaitCaughtUp(ctx) }()
	harness.Eventually(t, "the ends are listed", func() (bool, string) {
		brief, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		text := fmt.Sprint(r.WaitCaughtUp(brief))
		return strings.Contains(text, "of 10 (it is paused)"), text
	})
	if _, err := kadm.NewClient(harness.NewClient(t, c)).DeleteTopic(ctx, topic); err != nil {
		t.Fatal(err)
	}
	if err := <-result; err == nil || !strings.Contains(err.Error(), "was deleted during the wait") {
		t.Errorf("got %v, want an error that names the deletion", err)
	}
}

// A plain client does not commit past the marker and the aborted records that end the log.
func TestCaughtUpGatesAPlainClientsGroup(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	groupctl := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	producer := transactionalProducer(t, c, topic)
	writeTransaction(t, producer, "committed", 5, kgo.TryCommit)
	writeTransaction(t, producer, "aborted", 5, kgo.TryAbort)
	awaitStableEnds(t, c, topic)
	commit := func(offset int64) {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, offset, -1)
		if err := harness.CommitOffsets(t.Context(), kadm.NewClient(producer), group, offsets); err != nil {
			t.Fatal(err)
		}
	}

	var state inspect.CatchUp
	commit(4)
	harness.Eventually(t, "the group is reported as behind", func() (bool, string) {
		_, err := groupctl.TryJSON(t, 4, &state, "group", "wait", group, "--timeout", "3s")
		return err == nil, fmt.Sprint(err)
	})
	commit(5)
	groupctl.Run(t, 0, &state, "group", "wait", group)
	if !state.CaughtUp || *state.Partitions[0].End != 12 {
		t.Errorf("got %+v, want a group that has caught up with offset 12", state)
	}
}
