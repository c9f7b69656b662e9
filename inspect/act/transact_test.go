package act_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestARewindThatTransactionsWouldSkipIsRefused(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for range 5 {
			producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 1})
		}
		var stored kadm.Offsets
		for partition, at := range []int64{5, 2} {
			commitWithMetadata(t, client, "orders", int32(partition), 5, "m groupkit.owner=70")
			stored.AddOffset("orders", int32(partition), at, -1)
		}
		a, ctx := act.New(client), t.Context()
		orders := inOrders(-1)
		earlier, _ := a.PlanReset(ctx, "workers", act.ToStart(), orders)
		if err := kadm.NewClient(client).CommitAllOffsets(ctx, "workers.transact", stored); err != nil || len(earlier.Errors) > 0 {
			t.Fatalf("got %v and %v, want a plan without errors before the second group exists", err, earlier.Errors)
		}

		errorsOf := func(answer inspect.Answer[*act.Reset], _ error) []inspect.Problem { return answer.Errors }
		for command, problems := range map[string][]inspect.Problem{
			"--topic orders":   errorsOf(a.PlanAgain(ctx, earlier, true)),
			"--topic orders:0": errorsOf(a.PlanReset(ctx, "workers", act.ToOffset(3), orders)),
		} {
			if want := "group delete-offsets workers.transact " + command; len(problems) != 1 || problems[0].Code != act.CodeTransacted || !strings.HasSuffix(problems[0].Message, want) {
				t.Errorf("got %v, want TRANSACTED with the command %q", problems, want)
			}
		}
		if problems := errorsOf(a.PlanReset(ctx, "workers", act.ToEnd(), orders)); len(problems) > 0 {
			t.Errorf("got %v for a reset to the end, want no error", problems)
		}
		if removal, _ := a.PreviewDeleteGroup(ctx, "workers"); !slices.Contains(codesOf(removal.Warnings), act.CodeTransacted) {
			t.Errorf("got the warnings %v for a deletion, want TRANSACTED", removal.Warnings)
		}

		commitWithMetadata(t, client, "orders", 0, 1, "") // after a crash, and a reset by another tool
		commitWithMetadata(t, client, "orders", 1, 3, "")
		if problems := errorsOf(a.PlanReset(ctx, "workers", act.ToOffset(3), orders)); !slices.Equal(codesOf(problems), []inspect.Code{act.CodeTransacted}) {
			t.Errorf("got %v for a reset to between the two offsets, want TRANSACTED", problems)
		}

		if _, err := a.DeleteOffsets(ctx, "workers.transact", orders); err != nil {
			t.Fatal(err)
		}
		if problems := errorsOf(a.PlanReset(ctx, "workers", act.ToStart(), orders)); len(problems) > 0 {
			t.Errorf("got %v after the suggested deletion, want no error", problems)
		}
	})
}

// The second group's offsets pass the target only after the plan was made.
func TestALiveRewindThatTransactionsWouldSkipIsRefused(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		g := newLiveGroup(t, member.Config{})
		actor := act.New(g.client)
		plan := plannedLive(t, actor, act.ToOffset(10))
		var stored kadm.Offsets
		stored.AddOffset("orders", 0, 20, -1)
		if err := kadm.NewClient(g.client).CommitAllOffsets(t.Context(), "workers.transact", stored); err != nil {
			t.Fatal(err)
		}
		answer, err := actor.ResetLive(t.Context(), plan, nil)
		if problem, _ := errors.AsType[inspect.Problem](errors.Join(err, answer.Err())); problem.Code != act.CodeTransacted {
			t.Errorf("got %v and %v, want TRANSACTED", err, answer.Errors)
		}
		if time.Sleep(20 * time.Second); g.times(1, 10) != 1 {
			t.Errorf("a record was handled %d times, want once", g.times(1, 10))
		}
	})
}

func TestToGroupCopiesTheOffsetThatTransactionsResumeFrom(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		admin := kadm.NewClient(client)
		metadata, err := admin.Metadata(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		entryOf := func(cluster string) string {
			return string(memberbytes.OffsetMetadata("").WithTopicID(memberbytes.TopicOffset{Cluster: cluster, TopicID: metadata.Topics["orders"].ID, Offset: 4}))
		}
		commitWithMetadata(t, client, "orders", 0, 2, "m groupkit.owner=70")
		for name, c := range map[string]struct {
			second int64
			note   string
			want   int64
		}{
			"higher":             {4, entryOf(metadata.Cluster), 4},
			"without a note":     {4, "", 4},
			"lower":              {1, "", 2},
			"of another cluster": {4, entryOf("other"), 2},
			"past the log end":   {5000, "", 2},
		} {
			var stored kadm.Offsets
			stored.Add(kadm.Offset{Topic: "orders", At: c.second, LeaderEpoch: -1, Metadata: c.note})
			if err := admin.CommitAllOffsets(t.Context(), "workers.transact", stored); err != nil {
				t.Fatal(err)
			}
			plan, err := act.New(client).PlanReset(t.Context(), "renamed", act.ToGroup("workers"), inOrders(0))
			if err != nil || len(plan.Errors) > 0 {
				t.Fatalf("%s: got %v and %v, want a plan", name, err, plan.Errors)
			}
			if got := plan.Data.Partitions[0].To.Offset; got != c.want {
				t.Errorf("%s: got the offset %d, want %d", name, got, c.want)
			}
		}
	})
}

func TestResetFromAGroupNeedsToSeeItsSecondGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Group: "workers.transact", Err: kerr.GroupAuthorizationFailed, Count: -1})
		actor := act.New(client)
		if plan, _ := actor.PlanReset(t.Context(), "renamed", act.ToGroup("workers"), inOrders(0)); len(plan.Errors) > 0 {
			t.Errorf("without RunPartitions: got %v, want no error", plan.Errors)
		}
		commitWithMetadata(t, client, "orders", 0, 2, "m groupkit.owner=70")
		plan, _ := actor.PlanReset(t.Context(), "renamed", act.ToGroup("workers"), inOrders(0))
		if len(plan.Errors) != 1 || plan.Errors[0].Code != inspect.CodeNotAuthorized || plan.Errors[0].Target != "workers.transact" {
			t.Errorf("got %v, want NOT_AUTHORIZED for workers.transact", plan.Errors)
		}
		if plan, _ = actor.PlanReset(t.Context(), "workers", act.ToStart()); len(plan.Errors) > 0 {
			t.Errorf("a rewind: got %v, want no error", plan.Errors)
		}
	})
}
