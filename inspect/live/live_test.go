package live

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

// newCluster returns a client of a fake cluster in which the classic group
// "workers" has one member on the two partitions of "orders".
func newCluster(t *testing.T) (context.Context, *kgo.Client) {
	t.Helper()
	fake := kafkatest.NewCluster(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	t.Cleanup(cancel)
	polling, stop := context.WithCancel(ctx)
	member := fake.NewClient(t, kgo.ConsumerGroup("workers"), kgo.ConsumeTopics("orders"), kgo.InstanceID("one"))
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for polling.Err() == nil {
			member.PollFetches(polling)
		}
	}()
	t.Cleanup(func() { stop(); <-polled })
	if _, err := fake.WaitGroupStable(ctx, "workers", 1); err != nil {
		t.Fatal(err)
	}
	return ctx, fake.NewClient(t)
}

func TestReadGivesAValidAssignorInput(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		ctx, client := newCluster(t)
		for range 3 {
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		// Nothing is committed, so the whole log counts as lag.
		answer, err := Read(ctx, inspect.New(client, inspect.SkipMinISR()), "workers", Options{WeighLag: true})
		if err != nil || answer.Data == nil {
			t.Fatalf("got %v, %+v, want a group", err, answer)
		}
		problem := answer.Data.Problem
		if answer.Data.Seen.Group != "workers" || len(problem.Members) != 1 || problem.Members[0].Instance != "one" || !slices.Equal(problem.Members[0].Topics, []string{"orders"}) ||
			len(problem.Topics) != 1 || problem.Topics[0].Name != "orders" || problem.Topics[0].Partitions != 2 {
			t.Fatalf("got %+v, want workers with the instance one on 2 partitions of orders", answer.Data)
		}
		if w := problem.Topics[0].Weights; len(w) != 2 {
			t.Errorf("got weights %v, want 2", w)
		}
		plan, err := assign.Balanced{}.Assign(problem)
		if err != nil || len(assign.Diff(problem.Ownership(), plan.Assignment)) > 0 {
			t.Errorf("got error %v and plan %+v, want the current ownership %+v", err, plan, problem.Ownership())
		}
	})
}

func TestReadErrors(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		ctx, client := newCluster(t)
		admin := kadm.NewClient(client)
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 0, -1)
		if _, err := admin.CommitOffsets(ctx, "idle", offsets); err != nil {
			t.Fatal(err)
		}
		in := inspect.New(client, inspect.SkipMinISR())
		for group, want := range map[string]inspect.Code{"nobody": inspect.CodeGroupNotFound, "idle": CodeNoMembers} {
			answer, err := Read(ctx, in, group, Options{})
			if err == nil || answer.Data != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != want {
				t.Errorf("%s: got %v, %+v, want only the error %s", group, err, answer, want)
			}
		}
		ended, cancel := context.WithCancel(ctx)
		cancel()
		if answer, err := Read(ended, in, "workers", Options{WeighLag: true}); err == nil || answer.Data != nil {
			t.Errorf("canceled context: got %v, %+v, want an error and no data", err, answer)
		}
	})
}

func TestOnlyUncommittedPartitionsWeighTheWholeLog(t *testing.T) {
	row := inspect.PartitionLag{Topic: "orders", Start: new(int64(10)), End: new(int64(50))}
	if weight, known := toConsume(&row); known {
		t.Errorf("got weight %v with an unknown committed offset, want none", weight)
	}
	row.Uncommitted = true
	if weight, known := toConsume(&row); !known || weight != 40 {
		t.Errorf("got %v, %v, want 40, true", weight, known)
	}
}

func TestRetryTopicsOfTheGroupGetTheirSource(t *testing.T) {
	for name, want := range map[string]string{"orders-2": "", "orders-billing-retry-10000": "orders", "orders-retry-0": "", "orders-audit-retry-10000": "", "clicks-billing-retry-10000": ""} {
		topics := []assign.Topic{{Name: name}, {Name: "orders"}}
		markRetryTopics(topics, "billing")
		if got := topics[0].Source; got != want {
			t.Errorf("got the source %q for %s, want %q", got, name, want)
		}
	}
}

func TestReadNamesAnUnknownLeader(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		ctx, client := newCluster(t)
		answer, err := Read(ctx, inspect.New(client, inspect.SkipMinISR()), "workers", Options{})
		if err != nil || len(answer.Warnings) != 1 || answer.Warnings[0].Code != inspect.CodeRecordNotFound {
			t.Errorf("got the error %v and the warnings %v, want one about the leader", err, answer.Warnings)
		}
	})
}

func TestMemberHasWhatTheLeaderSees(t *testing.T) {
	labels := map[string]string{"groupkit.refused": `{"t":[1]}`}
	seen := inspect.Member{ID: "a", Topics: []string{"t"}, Data: []byte("warm"), Traits: &inspect.Traits{Labels: labels}, WarmUps: make([]inspect.WarmUp, 1)}
	want := assign.Member{
		ID: "a", Topics: []string{"t"}, Data: []byte("warm"), Labels: labels, Leader: true,
		Refused: []assign.TopicPartitions{{Topic: "t", Partitions: []int32{1}}},
	}
	r := new(reader)
	if got := r.member(inspect.Group{Leader: new("a")}, seen); !reflect.DeepEqual(got, want) || len(r.warnings) != 1 {
		t.Errorf("got %+v with the warnings %v, want %+v with one about the warm-up", got, r.warnings, want)
	}
}
