package features

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// copyInTransactions is a member with hooks that copies a topic. Each poll is one transaction,
// which also commits the offsets.
func copyInTransactions(ctx context.Context, cfg harness.ProcessConfig, send func(harness.Report)) error {
	hooks, err := member.NewHooks(member.HooksConfig{
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
		OnEvent:   func(e member.Event) { send(harness.Report{Event: e.Kind, Member: e.Member}) },
		Lead: func(ctx context.Context, term member.Term) error {
			send(harness.Report{Lead: "begin", Member: term.Member})
			<-ctx.Done()
			send(harness.Report{Lead: "end", Member: term.Member})
			return nil
		},
	})
	if err != nil {
		return err
	}
	session, err := kgo.NewGroupTransactSession(append(hooks.Opts(),
		kgo.SeedBrokers(cfg.Seeds...), kgo.ConsumerGroup(cfg.Group), kgo.ConsumeTopics(cfg.Topic),
		kgo.DefaultProduceTopic(cfg.To), kgo.TransactionalID(transactionalID(cfg.Group, os.Getpid())),
		kgo.TransactionTimeout(5*time.Minute),    // so that it does not expire on a busy machine
		kgo.MetadataMinAge(100*time.Millisecond), // each write that a busy broker rejects waits this long
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.SessionTimeout(10*time.Second), kgo.HeartbeatInterval(200*time.Millisecond),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)...)
	if err != nil {
		return err
	}
	defer session.Close()
	if err := hooks.Attach(session.Client()); err != nil {
		return err
	}
	defer hooks.Close()
	for ctx.Err() == nil {
		fetches := session.PollRecords(ctx, 5) // many small transactions
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		failed := kgo.AbortingFirstErrPromise(session.Client())
		var values []string
		fetches.EachRecord(func(r *kgo.Record) {
			values = append(values, string(r.Value))
			session.Produce(ctx, &kgo.Record{Value: r.Value}, failed.Promise())
		})
		committed, err := session.End(ctx, failed.Err() == nil)
		if err != nil && ctx.Err() == nil {
			return err
		}
		if committed {
			send(harness.Report{Handled: values})
		}
	}
	return nil
}

func transactionalID(group string, pid int) string { return fmt.Sprintf("%s-%d", group, pid) }

// Hooks work with a kgo.GroupTransactSession, also in the leader and when the leader is killed.
func TestTransactionsCopyEachRecordOnceThoughTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	const partitions, records = 6, 600
	c := cluster.Shared(t)
	from := harness.NewTopic(t, c, partitions)
	to := harness.NewTopic(t, c, 3)
	group := harness.UniqueName(t, "group")
	processes := make([]*harness.Process, 3)
	for i := range processes {
		processes[i] = harness.StartProcessOf(t, harness.ProcessConfig{Seeds: c.Seeds(), Group: group, Topic: from, To: to})
	}
	harness.WaitStable(t, c, group, from, len(processes), partitions)
	leader := harness.OnlyLeader(t, processes)

	producer := harness.NewClient(t, c, kgo.DefaultProduceTopic(from), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	copied := make(map[string]int)
	reader := harness.NewClient(t, c, kgo.ConsumeTopics(to), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	read := func() {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { copied[string(r.Value)]++ })
	}
	for i := range records {
		producer.Produce(t.Context(), kgo.StringRecord(fmt.Sprint(i)), func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("producing record %d: %v", i, err)
			}
		})
		if i == records/2 {
			if err := producer.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, "the leader copies records too", func() (bool, string) {
				read()
				counts := harness.HandledCounts([]*harness.Process{leader})
				return counts[0] > 0, fmt.Sprint(counts, len(copied))
			})
			leader.Kill(t) // records are waiting, so it is in a transaction
			// Its open transaction blocks the successor's offset fetch until the transactional ID
			// is taken over, as a restarted process would do.
			replacement := harness.NewClient(t, c, kgo.TransactionalID(transactionalID(group, leader.PID())))
			if _, _, err := replacement.ProducerID(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := producer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	// On a busy broker, each of the many transactions takes seconds, so only a lack of progress fails.
	for len(copied) < records {
		before := len(copied)
		harness.Eventually(t, "more records are copied", func() (bool, string) {
			read()
			return len(copied) > before, fmt.Sprintf("%d of %d", len(copied), records)
		})
	}
	var rest []*harness.Process
	for _, p := range processes {
		if p != leader {
			rest = append(rest, p)
		}
	}
	harness.OnlyLeader(t, rest)
	for range 10 {
		read() // catches late duplicates
	}
	for value, n := range copied {
		if n != 1 {
			t.Errorf("record %s was copied %d times, want 1", value, n)
		}
	}
}
