package act_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func warns[T any](answer inspect.Answer[T], code inspect.Code) bool {
	return slices.Contains(codesOf(answer.Warnings), code)
}

func TestResetRefusesMistakes(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, from := newFilledGroup(t)
		actor := act.New(client)
		for name, test := range map[string]struct {
			position act.Position
			want     []inspect.Code
		}{
			"a future time":            {act.ToTime(time.Now().Add(time.Hour)), []inspect.Code{act.CodeFutureTime}},
			"milliseconds":             {act.ToOffset(from.UnixMilli()), []inspect.Code{act.CodeTimestampAsOffset}},
			"seconds in a file":        {act.ToOffsets(map[predict.TopicPartition]int64{inOrders(0): from.Unix()}), []inspect.Code{act.CodeTimestampAsOffset}},
			"an offset past the end":   {act.ToOffset(11), []inspect.Code{act.CodeOutOfRange}},
			"now, by a clock ahead":    {act.ToTime(time.Now().Add(time.Second)), nil},
			"the end":                  {act.ToOffset(10), nil},
			"past an empty partition":  {act.ToOffsets(map[predict.TopicPartition]int64{inOrders(1): 99}), nil},
			"a shift past the log end": {act.ShiftBy(99), nil},
		} {
			plan, err := actor.PlanReset(t.Context(), "workers", test.position)
			if err != nil || !slices.Equal(codesOf(plan.Errors), test.want) {
				t.Errorf("%s: got %v and the errors %v, want %v", name, err, plan.Errors, test.want)
			}
			if test.want == nil {
				continue
			}
			if _, err := actor.Reset(t.Context(), plan, nil); err == nil || !strings.Contains(err.Error(), "--to end") {
				t.Errorf("%s: got %v, want a refusal that names --to end", name, err)
			}
		}
		undo := act.SavedOffsets{Group: "workers", Offsets: []act.SavedOffset{{TopicPartition: inOrders(0), Commit: &act.Commit{Offset: 11}}}}
		if plan, _ := actor.PlanUndo(t.Context(), undo); !slices.Equal(codesOf(plan.Errors), []inspect.Code{act.CodeOutOfRange}) {
			t.Errorf("an undo past the end: got the errors %v, want OFFSET_OUT_OF_RANGE", plan.Errors)
		}
		if now := offsetsOf(t, client); !slices.Equal(now, before) {
			t.Errorf("got offsets %v, want %v", now, before)
		}
	})
}

func TestResetToATimeBeforeTheLogWarns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		client := kafkatest.NewCluster(t, kfake.SeedTopics(3, "orders")).NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		ago := func(days int) time.Time { return time.Now().AddDate(0, 0, -days) }
		for partition, days := range [][]int{{10, 5, 3}, {2}, {}} {
			for _, age := range days {
				if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: int32(partition), Timestamp: ago(age)}).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
		}
		check := func(days int, want ...string) {
			t.Helper()
			plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ToTime(ago(days)), inOrders(predict.AllPartitions))
			var got []string
			for _, w := range plan.Warnings {
				if w.Code == act.CodeOutOfRange {
					got = append(got, w.Target)
				}
			}
			if err != nil || len(plan.Errors) > 0 || !slices.Equal(got, want) {
				t.Errorf("%d days ago: got %v, %v and the warnings %v, want them for %v", days, err, plan.Errors, plan.Warnings, want)
			}
		}
		check(9) // partition 1 is newer, but has lost nothing
		check(10)
		check(400, "orders-0", "orders-1")
		if _, err := kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 1}}}); err != nil {
			t.Fatal(err)
		}
		check(9, "orders-0", "orders-1")
		check(4)
		check(0)
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 2, Timestamp: ago(20)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		check(9, "orders-0")
	})
}

func TestResetWarnsOfAnotherGroupsLines(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		file, err := act.ReadPosition(strings.NewReader("workers,orders,0,1\nworker,orders,1,0\n"), "workers")
		if err != nil {
			t.Fatal(err)
		}
		if plan, err := act.New(client).PlanReset(t.Context(), "workers", file); err != nil || !warns(plan, act.CodeOtherGroups) {
			t.Errorf("got %v and the warnings %v, want %s", err, plan.Warnings, act.CodeOtherGroups)
		}
	})
}

func TestShiftOverATransactionMarkerWarns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		producer := fake.NewClient(t, kgo.TransactionalID("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for range 3 { // records at 0, 2 and 4; the group is at 3
			if err := producer.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"})
			if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
				t.Fatal(err)
			}
		}
		for shift, want := range map[int64]bool{1: true, 2: false} {
			plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ShiftBy(shift), inOrders(0))
			if err != nil || warns(plan, act.CodeSkipsNoRecord) != want {
				t.Errorf("shift by %d: got %v and the warnings %v, want SKIPS_NO_RECORD = %t", shift, err, plan.Warnings, want)
			}
		}
	})
}

func TestUndoChecksItsTargets(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		var saved act.SavedOffsets
		actor := act.New(client)
		plan, _ := actor.PlanReset(t.Context(), "workers", act.ToEnd(), inOrders(0))
		if _, err := actor.Reset(t.Context(), plan, func(s act.SavedOffsets) error { saved = s; return nil }); err != nil {
			t.Fatal(err)
		}
		deleteFive(t, client)
		plan, err := actor.PlanUndo(t.Context(), saved)
		if err != nil || !warns(plan, act.CodeOutOfRange) || len(plan.Errors) > 0 || plan.Data.Partitions[0].To.Offset != 5 {
			t.Errorf("after retention: got %v, %+v, want offset 5 with OFFSET_OUT_OF_RANGE", err, plan)
		}
		plan.Data.Partitions[0].To.Offset = 11
		if again, _ := actor.PlanAgain(t.Context(), plan, false); !slices.Equal(codesOf(again.Errors), []inspect.Code{act.CodeOutOfRange}) {
			t.Errorf("an edited plan: got errors %v, want OFFSET_OUT_OF_RANGE", again.Errors)
		}

		admin := kadm.NewClient(client)
		if _, err := admin.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.CreateTopic(t.Context(), 2, 1, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // the client caches metadata
		if plan, err = actor.PlanUndo(t.Context(), saved); err != nil || !slices.Equal(codesOf(plan.Errors), []inspect.Code{act.CodeTopicRecreated}) {
			t.Errorf("after recreating the topic: got %v and the errors %v, want TOPIC_RECREATED", err, plan.Errors)
		}
	})
}

// FindCoordinator makes the brokers create __consumer_offsets.
func TestPlanOnANewClusterLooksUpNoCoordinator(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t)
		client := fake.NewClient(t)
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		fake.ControlKey(int16(kmsg.FindCoordinator), func(kmsg.Request) (kmsg.Response, error, bool) {
			t.Error("got a FindCoordinator request, want none")
			return nil, nil, false
		})
		if plan, err := act.New(client).PlanReset(t.Context(), "new", act.ToStart(), inOrders(0)); err != nil || len(plan.Data.Partitions) != 1 {
			t.Errorf("got %v, %+v, want a plan with one partition", err, plan)
		}
	})
}

// Members discard an offset whose metadata names another topic ID.
func TestResetDropsTheTopicID(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		commitWithMetadata(t, client, "orders", 0, 3, "a groupkit.fence=7 groupkit.id=FDVwRwQtPaxA groupkit.partitions=2")
		var saved act.SavedOffsets
		apply := func(step string, plan inspect.Answer[*act.Reset]) {
			if _, err := actor.Reset(t.Context(), plan, func(s act.SavedOffsets) error { saved = s; return nil }); err != nil {
				t.Fatal(err)
			}
			const want = "a groupkit.fence=7 groupkit.partitions=2"
			if got := metadataOf(t, client, "orders", 0); got != want {
				t.Errorf("after the %s: got metadata %q, want %q", step, got, want)
			}
		}
		plan, _ := actor.PlanReset(t.Context(), "workers", act.ToOffset(3), inOrders(0))
		apply("reset", plan)
		plan, _ = actor.PlanUndo(t.Context(), saved)
		apply("undo", plan)
	})
}

// openTransaction leaves a transaction open from offset 10 to 15 of orders-0.
func openTransaction(t *testing.T, fake *kafkatest.Cluster) *kgo.Client {
	t.Helper()
	producer := fake.NewClient(t, kgo.TransactionalID("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return producer
}

func TestResetToEndCutsNoTransaction(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		openTransaction(t, fake)
		actor := act.New(client)
		check := func(group string, want int64) {
			t.Helper()
			plan, err := actor.PlanReset(t.Context(), group, act.ToEnd(), inOrders(0))
			if err != nil || len(plan.Errors) > 0 {
				t.Fatal(err, plan.Errors)
			}
			row := plan.Data.Partitions[0]
			advises := strings.Contains(fmt.Sprint(plan.Warnings), "--to 15 --topic orders:0")
			if row.To.Offset != want || row.End != 15 || advises != (want < 15) {
				t.Errorf("from %v: got %v of %d with %v, want %d of 15, and advice only if they differ", row.From, row.To, row.End, plan.Warnings, want)
			}
		}
		check("new", 10)
		for committed, want := range map[int64]int64{3: 10, 10: 10, 11: 15, 15: 15} {
			plan, _ := actor.PlanReset(t.Context(), "workers", act.ToOffset(committed), inOrders(0))
			if _, err := actor.Reset(t.Context(), plan, save); err != nil {
				t.Fatal(err)
			}
			check("workers", want)
		}

		beyond := kadm.Offsets{}
		beyond.AddOffset("orders", 0, 1000, -1) // as after the topic was recreated
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "workers", beyond); err != nil {
			t.Fatal(err)
		}
		check("workers", 10)
	})
}

// The high watermark is read first. It lies within a transaction that continues, and ends before the next request.
func TestResetToEndCutsNoTransactionThatEndsMeanwhile(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		producer := openTransaction(t, fake)
		var finish sync.Once
		fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if req.(*kmsg.ListOffsetsRequest).IsolationLevel == 1 {
				finish.Do(func() { go commitOneMore(t, producer) })
				fake.SleepControl(func() { time.Sleep(time.Second) })
			}
			return nil, nil, false
		})
		plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ToEnd(), inOrders(0))
		if err != nil || len(plan.Errors) > 0 || warns(plan, act.CodeOutOfRange) || plan.Data.Partitions[0].To.Offset != 17 {
			t.Errorf("got %v, %+v, want offset 17, after the transaction's marker", err, plan)
		}
	})
}

func commitOneMore(t *testing.T, producer *kgo.Client) {
	err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr()
	if err := errors.Join(err, producer.EndTransaction(t.Context(), kgo.TryCommit)); err != nil {
		t.Error(err)
	}
}
