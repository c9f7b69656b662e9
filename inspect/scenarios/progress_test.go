package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A member that commits nothing owns orders-0. Watch, Explain and DescribeGroups must agree on
// whether records are waiting for it, and why.
func TestAllViewsAgreeOnProgress(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	type step func(t *testing.T, fake *kafkatest.Cluster)
	write := func(t *testing.T, fake *kafkatest.Cluster) { fill(t, fake, "orders", 0, 2) }
	open := func(t *testing.T, fake *kafkatest.Cluster) *kgo.Client {
		return fill(t, fake, "orders", 0, 2, kgo.TransactionalID("payments-1"), kgo.TransactionTimeout(15*time.Minute))
	}
	ended := func(how kgo.TransactionEndTry) step {
		return func(t *testing.T, fake *kafkatest.Cluster) {
			if err := open(t, fake).EndTransaction(t.Context(), how); err != nil {
				t.Fatal(err)
			}
		}
	}
	leftOpen := func(t *testing.T, fake *kafkatest.Cluster) { open(t, fake) }
	nothing := func(*testing.T, *kafkatest.Cluster) {}
	for _, test := range []struct {
		name         string
		before, then step // before the member joins, and a minute after
		committed    int64
		denyRead     bool
		want         explain.Cause
	}{
		{"records wait", write, nothing, 1, false, explain.Stalled},
		{"only a marker is left", ended(kgo.TryCommit), nothing, 2, false, explain.Fine},
		{"only a marker is left, without READ", ended(kgo.TryCommit), nothing, 2, true, explain.Unexplained},
		{"records follow a marker", ended(kgo.TryCommit), write, 2, false, explain.Stalled},
		{"records follow a marker, without READ", ended(kgo.TryCommit), write, 2, true, explain.Stalled},
		{"only aborted records are left", ended(kgo.TryAbort), nothing, 0, false, explain.Fine},
		{"a transaction is open", leftOpen, nothing, 0, false, explain.OpenTransaction},
		{"a transaction opens after a marker", ended(kgo.TryCommit), leftOpen, 2, false, explain.OpenTransaction},
		{"records wait before an open transaction", write, leftOpen, 0, false, explain.Stalled},
		{"no commit, and no new records", write, nothing, -1, false, explain.Unexplained},
		{"no commit, and new records", write, write, -1, false, explain.Stalled},
	} {
		t.Run(test.name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
				test.before(t, fake)
				if test.committed >= 0 {
					commit(t, fake, "workers", "orders", test.committed)
				}
				time.Sleep(time.Second)
				joinGroup(t, fake, "workers", 1, kgo.DisableAutoCommit()).PauseFetchTopics("orders")
				if test.denyRead {
					fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
				}
				in := inspect.New(newClient(t, fake))
				w := startWatching(t, in, inspect.Watched{GroupNames: []string{"workers"}, StallAfter: 15 * time.Second})
				explained := make(chan explain.Verdict)
				go func() {
					answer, _ := inspect.New(newClient(t, fake)).Explain(t.Context(), "workers", inspect.Explaining{For: time.Minute, Limits: explain.Limits{StallAfter: 15 * time.Second}})
					explained <- answer.Data.Verdicts[0]
				}()
				time.Sleep(30 * time.Second)
				test.then(t, fake)

				blocked := test.want == explain.OpenTransaction
				isStalled := blocked || test.want == explain.Stalled
				if v := <-explained; v.Cause != test.want || blocked && !strings.Contains(v.Says, `"payments-1"`) {
					t.Errorf("Explain: got %+v, want %s", v, test.want)
				}
				isStall := func(e watch.Event) bool { return e.Lag != nil && e.Lag.Stalled }
				if got, want := w.count(isStall), isStalled; got > 1 || (got == 1) != want {
					t.Errorf("Watch: got %d stalls, want a stall: %t", got, want)
				} else if want {
					if got := w.await(t, "the stall", isStall).Lag.Transaction; (got != nil) != blocked || blocked && got.String() != `the transaction "payments-1"` {
						t.Errorf("Watch: got transaction %v, want payments-1: %t", got, blocked)
					}
				}
				answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
				if err != nil {
					t.Fatal(err)
				}
				row := answer.Data[0].Lag.Partitions[0]
				if waits := row.Age != nil && *row.Age > 0; test.committed >= 0 && waits != isStalled || (row.Transaction != nil) != blocked {
					t.Errorf("DescribeGroups: got age %v and transaction %v, want them to match %s", row.Age, row.Transaction, test.want)
				}
			})
		})
	}
}

func TestLagInAnUnsubscribedTopicIsNotLateness(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders", "refunds"), kfake.SeedTopics(50, offsetsTopic))
		fill(t, fake, "refunds", 0, 5)
		commit(t, fake, "workers", "refunds", 1)
		joinGroup(t, fake, "workers", 1)
		time.Sleep(2 * time.Minute)
		in := inspect.New(newClient(t, fake))
		answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
		if err != nil || !slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeTopicUnsubscribed}) ||
			!strings.HasSuffix(answer.Warnings[0].Message, "groupctl group delete-offsets workers --topic refunds") {
			t.Fatalf("got error %v and warnings %+v, want one warning that names delete-offsets", err, answer.Warnings)
		}
		if lag := answer.Data[0].Lag; lag.Records != 4 || lag.Age == nil || *lag.Age != 0 || *lag.Older(time.Minute) {
			t.Errorf("got %+v, want lag 4 and age 0", lag)
		}
		if v := explained(t, in, "workers", time.Second).Data.Verdicts[0]; v.Cause != explain.Fine {
			t.Errorf("got verdict %+v, want Fine", v)
		}
	})
}

func TestATimestampInTheFutureIsNamed(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		if err := newClient(t, fake).ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(30 * time.Minute)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		commit(t, fake, "workers", "orders", 0)
		answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
		if err != nil || !slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeTimestampUnusable}) || answer.Data[0].Lag.Partitions[0].Next == nil {
			t.Errorf("got error %v and answer %+v, want TIMESTAMP_UNUSABLE and the record's offset", err, answer)
		}
	})
}
