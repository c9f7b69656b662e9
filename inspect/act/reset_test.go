package act_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// fillOrders writes ten records to orders-0, one minute apart starting at from.
func fillOrders(t *testing.T, client *kgo.Client, from time.Time) {
	t.Helper()
	for i := range 10 {
		r := &kgo.Record{Topic: "orders", Value: []byte("x"), Timestamp: from.Add(time.Duration(i) * time.Minute)}
		if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

func newFilledGroup(t *testing.T) (*kafkatest.Cluster, *kgo.Client, time.Time) {
	t.Helper()
	fake, client := newGroup(t)
	from := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
	fillOrders(t, fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner())), from)
	return fake, client, from
}

func save(act.SavedOffsets) error { return nil }

// offsetsOf returns the group's committed offsets, sorted.
func offsetsOf(t *testing.T, client *kgo.Client) []string {
	t.Helper()
	offsets, err := kadm.NewClient(client).FetchOffsets(t.Context(), "workers")
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	offsets.Each(func(r kadm.OffsetResponse) { all = append(all, fmt.Sprintf("%s-%d:%d", r.Topic, r.Partition, r.At)) })
	slices.Sort(all)
	return all
}

var before = []string{"orders-0:3", "orders-1:4", "returns-0:5"}

func TestPlanReset(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, from := newFilledGroup(t)
		for _, test := range []struct {
			name           string
			position       act.Position
			to             int64
			again, skipped int64
		}{
			{"start", act.ToStart(), 0, 3, 0},
			{"end", act.ToEnd(), 10, 0, 7},
			{"the time of a record", act.ToTime(from.Add(5 * time.Minute)), 5, 0, 2},
			{"between two records", act.ToTime(from.Add(90 * time.Second)), 2, 1, 0},
			{"before the first record", act.ToTime(from.Add(-time.Hour)), 0, 3, 0},
			{"after the last record", act.ToTime(from.Add(time.Hour)), 10, 0, 7},
			{"an offset", act.ToOffset(8), 8, 0, 5},
			{"back", act.ShiftBy(-2), 1, 2, 0},
			{"back beyond the start", act.ShiftBy(-9), 0, 3, 0},
			{"forward", act.ShiftBy(4), 7, 0, 4},
			{"forward with overflow", act.ShiftBy(1<<63 - 1), 10, 0, 7},
		} {
			plan, err := act.New(client).PlanReset(t.Context(), "workers", test.position)
			if err != nil || len(plan.Errors) > 0 || len(plan.Data.Partitions) != 3 {
				t.Fatalf("%s: got %v, %+v, want a plan with 3 partitions", test.name, err, plan)
			}
			p := plan.Data.Partitions[0]
			if p.To.Offset != test.to || *p.Again != test.again || *p.Skipped != test.skipped {
				t.Errorf("%s: to %v, again %d, skipped %d, want %d, %d, %d", test.name, p.To, *p.Again, *p.Skipped, test.to, test.again, test.skipped)
			}
			if empty := plan.Data.Partitions[1]; empty.To.Offset != 0 {
				t.Errorf("%s: got target %v for an empty partition, want 0", test.name, empty.To)
			}
		}
		if now := offsetsOf(t, client); !slices.Equal(now, before) {
			t.Errorf("got offsets %v after planning, want %v", now, before)
		}
	})
}

func TestResetAndUndo(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		plan, err := actor.PlanReset(t.Context(), "workers", act.ToEnd(), predict.TopicPartition{Topic: "orders"})
		if err != nil {
			t.Fatal(err)
		}
		var saved act.SavedOffsets
		answer, err := actor.Reset(t.Context(), plan, func(s act.SavedOffsets) error {
			saved = s
			if now := offsetsOf(t, client); !slices.Equal(now, before) {
				t.Errorf("got offsets %v while saving, want %v", now, before)
			}
			return nil
		})
		if err != nil || !answer.Data.Done || !answer.Data.Partitions[0].Done || len(answer.Errors) > 0 {
			t.Fatalf("got %v, %+v, want a completed reset", err, answer)
		}
		if now := offsetsOf(t, client); !slices.Equal(now, []string{"orders-0:10", "orders-1:4", "returns-0:5"}) {
			t.Errorf("got offsets %v after the reset, want only orders-0 changed, to 10", now)
		}
		if plan, err = actor.PlanUndo(t.Context(), saved); err != nil {
			t.Fatal(err)
		}
		if answer, err = actor.Reset(t.Context(), plan, save); err != nil || !answer.Data.Done {
			t.Errorf("undo: got %v, %+v, want a completed reset", err, answer)
		}
		if now := offsetsOf(t, client); !slices.Equal(now, before) {
			t.Errorf("got offsets %v after the undo, want %v", now, before)
		}
	})
}

// A first commit is undone by deleting it.
func TestUndoOfAFirstCommit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		saved := act.SavedOffsets{Group: "workers", Offsets: []act.SavedOffset{{TopicPartition: predict.TopicPartition{Topic: "returns"}}}}
		plan, err := actor.PlanUndo(t.Context(), saved)
		if err != nil {
			t.Fatal(err)
		}
		if answer, err := actor.Reset(t.Context(), plan, save); err != nil || !answer.Data.Done {
			t.Errorf("got %v, %+v, want a completed reset", err, answer)
		}
		if now := offsetsOf(t, client); !slices.Equal(now, before[:2]) {
			t.Errorf("got offsets %v, want %v", now, before[:2])
		}
	})
}

func TestRejectedResetChangesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		// between runs after planning, and save just before the commit.
		between func(t *testing.T, fake *kafkatest.Cluster, client *kgo.Client)
		save    func(t *testing.T, fake *kafkatest.Cluster) error
		code    inspect.Code
		says    string
		after   []string
	}{
		"a member joins": {
			between: func(t *testing.T, fake *kafkatest.Cluster, _ *kgo.Client) {
				join(t, fake, "orders", kgo.InstanceID("web-1"))
			},
			code: act.CodeGroupNotEmpty, says: "web-1", after: before,
		},
		"it cannot be saved": {
			save: func(*testing.T, *kafkatest.Cluster) error { return errors.New("disk full") },
			code: act.CodeNotSaved, says: "disk full", after: before,
		},
		"it committed meanwhile": {
			between: func(t *testing.T, _ *kafkatest.Cluster, client *kgo.Client) {
				offsets := kadm.Offsets{}
				offsets.AddOffset("orders", 0, 6, -1)
				if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "workers", offsets); err != nil {
					t.Fatal(err)
				}
			},
			code: act.CodeOffsetsMoved, says: "orders-0", after: []string{"orders-0:6", "orders-1:4", "returns-0:5"},
		},
		"it committed the same offset in a later term": {
			between: func(t *testing.T, _ *kafkatest.Cluster, client *kgo.Client) {
				commitWithMetadata(t, client, "orders", 0, 3, "b groupkit.fence=9")
			},
			code: act.CodeOffsetsMoved, says: "orders-0", after: before,
		},
		"a member joins at the last moment": {
			save: func(t *testing.T, fake *kafkatest.Cluster) error { join(t, fake, "orders"); return nil },
			code: act.CodeNotReset, says: "orders-0 is at 3 instead of the planned 10", after: before,
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake, client, _ := newFilledGroup(t)
				actor := act.New(client)
				plan, err := actor.PlanReset(t.Context(), "workers", act.ToEnd())
				if err != nil {
					t.Fatal(err)
				}
				if test.between != nil {
					test.between(t, fake, client)
				}
				answer, _ := actor.Reset(t.Context(), plan, func(act.SavedOffsets) error {
					if test.save == nil {
						return nil
					}
					return test.save(t, fake)
				})
				if len(answer.Errors) == 0 || answer.Errors[0].Code != test.code || !strings.Contains(answer.Errors[0].Message, test.says) {
					t.Errorf("got errors %+v, want %s mentioning %q", answer.Errors, test.code, test.says)
				}
				if now := offsetsOf(t, client); !slices.Equal(now, test.after) {
					t.Errorf("the offsets are %v, want %v", now, test.after)
				}
			})
		})
	}
}

// The coordinator rejects every partition of the commit.
func TestResetReportsEachFailedPartition(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		actor := act.New(client)
		plan, err := actor.PlanReset(t.Context(), "workers", act.ToEnd())
		if err != nil {
			t.Fatal(err)
		}
		fake.ControlKey(int16(kmsg.OffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
			for _, requested := range req.(*kmsg.OffsetCommitRequest).Topics {
				topic := kmsg.NewOffsetCommitResponseTopic()
				topic.Topic, topic.TopicID = requested.Topic, requested.TopicID
				for _, at := range requested.Partitions {
					p := kmsg.NewOffsetCommitResponseTopicPartition()
					p.Partition, p.ErrorCode = at.Partition, kerr.InvalidCommitOffsetSize.Code
					topic.Partitions = append(topic.Partitions, p)
				}
				resp.Topics = append(resp.Topics, topic)
			}
			return resp, nil, true
		})
		answer, err := actor.Reset(t.Context(), plan, save)
		if err != nil || answer.Data.Done || len(answer.Errors) != 3 {
			t.Fatalf("got %v, %+v, want 3 partition errors", err, answer)
		}
		if p := answer.Errors[2]; p.Target != "returns-0" || !strings.Contains(p.Message, "INVALID_COMMIT_OFFSET_SIZE") {
			t.Errorf("got error %+v, want INVALID_COMMIT_OFFSET_SIZE for returns-0", p)
		}
		if advice := "group reset workers --to 10 --topic orders:0"; !strings.HasSuffix(answer.Errors[0].Message, advice) {
			t.Errorf("got message %q, want it to end with %q", answer.Errors[0].Message, advice)
		}
	})
}

func TestInvalidPlans(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		for _, test := range []struct {
			group    string
			position act.Position
			at       []predict.TopicPartition
			code     inspect.Code
		}{
			{"nobody", act.ToEnd(), nil, inspect.CodeGroupNotFound},
			{"nobody", act.ShiftBy(1), []predict.TopicPartition{{Topic: "orders"}}, act.CodeNotCommitted},
			{"workers", act.ToEnd(), []predict.TopicPartition{{Topic: "orders", Partition: 7}}, inspect.CodeTopicNotFound},
			{"workers", act.ToEnd(), []predict.TopicPartition{{Topic: "nothing", Partition: predict.AllPartitions}}, inspect.CodeTopicNotFound},
		} {
			plan, _ := actor.PlanReset(t.Context(), test.group, test.position, test.at...)
			if len(plan.Errors) != 1 || plan.Errors[0].Code != test.code {
				t.Errorf("%s %v: got errors %+v, want %s", test.group, test.at, plan.Errors, test.code)
			}
			if _, err := actor.Reset(t.Context(), plan, func(act.SavedOffsets) error { t.Error("save was called, want the plan rejected"); return nil }); err == nil {
				t.Errorf("%s %v: Reset succeeded, want the plan rejected", test.group, test.at)
			}
		}
	})
}

// commitWithMetadata commits with metadata, as members do.
func commitWithMetadata(t *testing.T, client *kgo.Client, topic string, partition int32, at int64, metadata string) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, Partition: partition, At: at, LeaderEpoch: -1, Metadata: metadata})
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "workers", offsets); err != nil {
		t.Fatal(err)
	}
}

func metadataOf(t *testing.T, client *kgo.Client, topic string, partition int32) string {
	t.Helper()
	offsets, err := kadm.NewClient(client).FetchOffsets(t.Context(), "workers")
	if err != nil {
		t.Fatal(err)
	}
	at, _ := offsets.Lookup(topic, partition)
	return at.Metadata
}

// A reset keeps groupkit's commit metadata, and drops that of other clients,
// which describes the old offset.
func TestResetKeepsMemberMetadata(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		commitWithMetadata(t, client, "orders", 0, 3, "a groupkit.fence=7 groupkit.partitions=2")
		commitWithMetadata(t, client, "orders", 1, 4, "a groupkit.fence=6")
		commitWithMetadata(t, client, "returns", 0, 5, "AgAAAZ")
		var saved act.SavedOffsets
		reset := func(plan inspect.Answer[*act.Reset], err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			answer, err := actor.Reset(t.Context(), plan, func(s act.SavedOffsets) error { saved = s; return nil })
			if err != nil || !answer.Data.Done {
				t.Fatalf("got %v, %+v, want a completed reset", err, answer)
			}
		}
		expect := func(when string, want ...string) {
			t.Helper()
			got := []string{metadataOf(t, client, "orders", 0), metadataOf(t, client, "orders", 1), metadataOf(t, client, "returns", 0)}
			if !slices.Equal(got, want) {
				t.Errorf("%s: the metadata is %q, want %q", when, got, want)
			}
		}
		reset(actor.PlanReset(t.Context(), "workers", act.ToEnd()))
		expect("after the reset", "a groupkit.fence=7 groupkit.partitions=2", "a groupkit.fence=6", "")

		commitWithMetadata(t, client, "orders", 1, 0, "b groupkit.fence=9") // a later term
		reset(actor.PlanUndo(t.Context(), saved))
		expect("after it was undone", "a groupkit.fence=9 groupkit.partitions=2", "a groupkit.fence=9", "AgAAAZ groupkit.fence=9")
	})
}

// leaveWithoutLeader makes metadata report a partition as leaderless.
func leaveWithoutLeader(t *testing.T, fake *kafkatest.Cluster, client *kgo.Client, topic string, partition int32) {
	t.Helper()
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	for i := range all.Topics {
		for j := range all.Topics[i].Partitions {
			if p := &all.Topics[i].Partitions[j]; *all.Topics[i].Topic == topic && p.Partition == partition {
				p.Leader, p.ErrorCode = -1, kerr.LeaderNotAvailable.Code
			}
		}
	}
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := *all
		resp.SetVersion(req.GetVersion())
		return &resp, nil, true
	})
}

// The topic's other partitions are still planned, and can be reset by naming
// them.
func TestOnePartitionWithoutLeaderFailsAlone(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, _ := newFilledGroup(t)
		leaveWithoutLeader(t, fake, client, "orders", 1)
		actor := act.New(fake.NewClient(t))
		saved := act.SavedOffsets{Group: "workers", Offsets: []act.SavedOffset{
			{TopicPartition: predict.TopicPartition{Topic: "orders"}, Commit: &act.Commit{Offset: 1, LeaderEpoch: -1}},
			{TopicPartition: predict.TopicPartition{Topic: "orders", Partition: 1}, Commit: &act.Commit{Offset: 1, LeaderEpoch: -1}},
		}}
		for name, make := range map[string]func() (inspect.Answer[*act.Reset], error){
			"undo": func() (inspect.Answer[*act.Reset], error) { return actor.PlanUndo(t.Context(), saved) },
			"reset": func() (inspect.Answer[*act.Reset], error) {
				return actor.PlanReset(t.Context(), "workers", act.ToEnd(), predict.TopicPartition{Topic: "orders", Partition: predict.AllPartitions})
			},
		} {
			plan, err := make()
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if len(plan.Errors) != 1 || plan.Errors[0].Target != "orders-1" || !strings.Contains(plan.Errors[0].Message, "LEADER_NOT_AVAILABLE") {
				t.Errorf("%s: got errors %+v, want LEADER_NOT_AVAILABLE for orders-1", name, plan.Errors)
			}
			if len(plan.Data.Partitions) != 1 || plan.Data.Partitions[0].End != 10 {
				t.Errorf("%s: got partitions %+v, want one with end offset 10", name, plan.Data.Partitions)
			}
		}
		saved.Offsets = saved.Offsets[:1]
		plan, err := actor.PlanUndo(t.Context(), saved)
		if err != nil {
			t.Fatal(err)
		}
		if answer, err := actor.Reset(t.Context(), plan, save); err != nil || !answer.Data.Done {
			t.Errorf("got %v, %+v, want a completed reset", err, answer)
		}
		if now := offsetsOf(t, client); !slices.Equal(now, []string{"orders-0:1", "orders-1:4", "returns-0:5"}) {
			t.Errorf("got offsets %v, want only orders-0 changed, to 1", now)
		}
	})
}

func TestPlanResetCoversTheOtherPartitionsIfALeaderIsDown(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client, from := newFilledGroup(t)
		up := fake.CoordinatorFor("workers")
		down := (up + 1) % 3
		err := errors.Join(fake.MoveTopicPartition("orders", 0, up), fake.MoveTopicPartition("orders", 1, down), fake.MoveTopicPartition("returns", 0, up))
		if err != nil {
			t.Fatal(err)
		}
		fake.Refuse(down)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		plan, err := act.New(client).PlanReset(ctx, "workers", act.ToTime(from))
		if err != nil || len(plan.Data.Partitions) != 2 {
			t.Fatalf("got %+v and %v, want a plan for two partitions", plan.Data, err)
		}
		if len(plan.Errors) != 1 || plan.Errors[0].Code != inspect.CodeUnreachable || plan.Errors[0].Target != "orders-1" {
			t.Errorf("got the errors %+v, want BROKER_UNREACHABLE for orders-1", plan.Errors)
		}
	})
}
