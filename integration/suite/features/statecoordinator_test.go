package features

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestComputedTransactionAndShareCoordinatorsMatchFindCoordinator(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	client := harness.NewClient(t, c)
	in := inspect.New(client, inspect.CreateInternalTopics())
	names := harness.GroupNames()
	agreed := func(kind, topic string, query func() (inspect.Answer[[]inspect.Coordinator], error)) []inspect.Coordinator {
		t.Helper()
		var rows []inspect.Coordinator
		// The partitions of a new topic load one by one.
		harness.Eventually(t, "each "+kind+" has a coordinator", func() (bool, string) {
			answer, err := query()
			if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
				return false, fmt.Sprint(err, answer.Warnings, len(answer.Errors))
			}
			rows = answer.Data
			for _, row := range rows {
				if row.Kind != kind || row.Topic != topic || *row.PartitionCount != 50 || row.Agrees == nil || !*row.Agrees {
					return false, fmt.Sprintf("%+v", row)
				}
			}
			return true, ""
		})
		return rows
	}
	rows := agreed("transaction", "__transaction_state", func() (inspect.Answer[[]inspect.Coordinator], error) {
		return in.TransactionCoordinators(t.Context(), names...)
	})
	harness.Eventually(t, "FindCoordinator returns the same brokers", func() (bool, string) {
		named := kadm.NewClient(client).FindTxnCoordinators(t.Context(), names...)
		for _, row := range rows {
			if by := named[row.Name]; by.Err != nil || by.NodeID != *row.Coordinator {
				return false, fmt.Sprintf("%q: got %d, FindCoordinator %+v", row.Name, *row.Coordinator, by)
			}
		}
		return true, ""
	})
	if len(rows) < 1000 {
		t.Errorf("got %d names, want at least 1000", len(rows))
	}

	topic := harness.NewTopic(t, c, 1)
	var keys []string
	for i, name := range names[:600] {
		if strings.TrimSpace(name) != "" && !strings.Contains(name, ":") { // Kafka has no coordinator for the other keys
			keys = append(keys, fmt.Sprintf("%s:%s:%d", name, topic, i))
		}
	}
	if rows := agreed("share", "__share_group_state", func() (inspect.Answer[[]inspect.Coordinator], error) {
		return in.ShareCoordinators(t.Context(), keys...)
	}); len(rows) != len(keys) {
		t.Errorf("got %d rows, want %d", len(rows), len(keys))
	}
}

// transactionsTopicIsCreatedOnRequest requires a cluster that has never had a transaction.
func transactionsTopicIsCreatedOnRequest(t *testing.T, c *cluster.Cluster) {
	client := harness.NewClient(t, c)
	query := func(options ...inspect.Option) inspect.Answer[[]inspect.Coordinator] {
		t.Helper()
		answer, err := inspect.New(client, options...).TransactionCoordinators(t.Context(), "writer")
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	for range 3 {
		if a := query(); len(a.Errors) != 1 || a.Errors[0].Code != inspect.CodeStateTopicAbsent || a.Data[0].Partition != nil || a.Data[0].Coordinator != nil {
			t.Fatalf("got %+v, want no coordinator and the error that the state topic is absent", a)
		}
	}
	harness.Eventually(t, "the topic is created, and has a coordinator", func() (bool, string) {
		a := query(inspect.CreateInternalTopics())
		return a.Err() == nil && a.Data[0].Agrees != nil && *a.Data[0].Agrees, fmt.Sprint(a.Err())
	})
	// A real transaction uses the same coordinator.
	producer := harness.NewClient(t, c, kgo.TransactionalID("writer"))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: harness.NewTopic(t, c, 1), Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the transaction has that coordinator", func() (bool, string) {
		described, err := kadm.NewClient(client).DescribeTransactions(t.Context(), "writer")
		a := query()
		return err == nil && described["writer"].Err == nil && a.Data[0].Coordinator != nil && described["writer"].Coordinator == *a.Data[0].Coordinator,
			fmt.Sprintf("%v: %+v, %+v", err, described, a)
	})
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Error(err)
	}
}
