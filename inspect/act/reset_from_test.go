package act_test

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func inOrders(partition int32) predict.TopicPartition {
	return predict.TopicPartition{Topic: "orders", Partition: partition}
}

func TestPlanResetToOffsetsFromElsewhere(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, 8, -1)
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "others", offsets); err != nil {
			t.Fatal(err)
		}
		for name, test := range map[string]struct {
			group    string
			position act.Position
			at       []predict.TopicPartition
			want     map[predict.TopicPartition]int64
			errors   []inspect.Code
			warnings []inspect.Code
		}{
			"another group":   {"workers", act.ToGroup("others"), nil, map[predict.TopicPartition]int64{inOrders(0): 8}, nil, []inspect.Code{act.CodeKeepsState, act.CodeNotCommitted}},
			"a new group":     {"new", act.ToGroup("others"), nil, map[predict.TopicPartition]int64{inOrders(0): 8}, nil, []inspect.Code{inspect.CodeGroupNotFound}},
			"a missing group": {"workers", act.ToGroup("nobody"), nil, nil, []inspect.Code{inspect.CodeGroupNotFound}, []inspect.Code{act.CodeKeepsState}},
			"another group has nothing there": {
				"workers", act.ToGroup("others"), []predict.TopicPartition{inOrders(0), inOrders(1)}, map[predict.TopicPartition]int64{inOrders(0): 8},
				[]inspect.Code{act.CodeNotCommitted}, []inspect.Code{act.CodeKeepsState},
			},
			"offsets": {
				"workers", act.ToOffsets(map[predict.TopicPartition]int64{inOrders(0): 1, inOrders(1): 7}), nil, map[predict.TopicPartition]int64{inOrders(0): 1, inOrders(1): 0},
				nil, []inspect.Code{act.CodeKeepsState, act.CodeOutOfRange},
			},
			"some offsets": {
				"workers", act.ToOffsets(map[predict.TopicPartition]int64{inOrders(0): 1, {Topic: "returns"}: 0}), []predict.TopicPartition{inOrders(predict.AllPartitions)},
				map[predict.TopicPartition]int64{inOrders(0): 1}, nil, []inspect.Code{act.CodeKeepsState},
			},
		} {
			plan, _ := act.New(client).PlanReset(t.Context(), test.group, test.position, test.at...)
			got := map[predict.TopicPartition]int64{}
			if plan.Data != nil {
				for _, p := range plan.Data.Partitions {
					got[p.TopicPartition] = p.To.Offset
				}
			}
			if !maps.Equal(got, test.want) {
				t.Errorf("%s: the plan is %v, want %v", name, got, test.want)
			}
			if got := codesOf(plan.Errors); !slices.Equal(got, test.errors) {
				t.Errorf("%s: the errors are %v, want %v", name, plan.Errors, test.errors)
			}
			if got := codesOf(plan.Warnings); !slices.Equal(got, test.warnings) {
				t.Errorf("%s: the warnings are %v, want %v", name, plan.Warnings, test.warnings)
			}
		}
	})
}

func codesOf(problems []inspect.Problem) []inspect.Code {
	var codes []inspect.Code
	for _, p := range problems {
		codes = append(codes, p.Code)
	}
	return codes
}

// A plan is stored as JSON and applied after the group or its topic has
// changed.
func TestPlanAgain(t *testing.T) {
	for name, test := range map[string]struct {
		between func(t *testing.T, client *kgo.Client)
		anyway  bool
		errors  []inspect.Code
		after   string
	}{
		"nothing happened":              {after: "orders-0:2"},
		"new records":                   {between: func(t *testing.T, client *kgo.Client) { fillOrders(t, client, time.Now()) }, after: "orders-0:2"},
		"it committed":                  {between: commitSix, errors: []inspect.Code{act.CodeOffsetsMoved}, after: "orders-0:6"},
		"it committed, anyway":          {between: commitSix, anyway: true, after: "orders-0:2"},
		"records were deleted":          {between: deleteFive, errors: []inspect.Code{act.CodeOutOfRange}, after: "orders-0:3"},
		"they were deleted, anyway":     {between: deleteFive, anyway: true, after: "orders-0:5"},
		"committed and deleted, anyway": {between: func(t *testing.T, client *kgo.Client) { commitSix(t, client); deleteFive(t, client) }, anyway: true, after: "orders-0:5"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				_, client, from := newFilledGroup(t)
				actor := act.New(client)
				plan, err := actor.PlanReset(t.Context(), "workers", act.ToTime(from.Add(2*time.Minute)), inOrders(0))
				if err != nil {
					t.Fatal(err)
				}
				text, err := json.Marshal(plan)
				if err != nil {
					t.Fatal(err)
				}
				if test.between != nil {
					test.between(t, client)
				}
				var read inspect.Answer[*act.Reset]
				if err := json.Unmarshal(text, &read); err != nil {
					t.Fatal(err)
				}
				again, err := actor.PlanAgain(t.Context(), read, test.anyway)
				if err != nil {
					t.Fatal(err)
				}
				if got := codesOf(again.Errors); !slices.Equal(got, test.errors) {
					t.Errorf("the errors are %v, want %v", again.Errors, test.errors)
				}
				if _, err := actor.Reset(t.Context(), again, save); (err != nil) != (len(test.errors) > 0) {
					t.Errorf("Reset returned %v, want failure = %t", err, len(test.errors) > 0)
				}
				if now := offsetsOf(t, client)[0]; now != test.after {
					t.Errorf("the group is at %s, want %s", now, test.after)
				}
			})
		})
	}
}

// The error for a partition that could not be planned carries over.
func TestPlanAgainKeepsPartitionErrors(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		plan, err := actor.PlanReset(t.Context(), "workers", act.ToStart(), inOrders(0), predict.TopicPartition{Topic: "nothing"})
		if err != nil || len(plan.Data.Partitions) != 1 {
			t.Fatalf("got %v, %+v, want a plan with one partition", err, plan.Data)
		}
		again, err := actor.PlanAgain(t.Context(), plan, true)
		if got := codesOf(again.Errors); err != nil || !slices.Equal(got, []inspect.Code{inspect.CodeTopicNotFound}) {
			t.Errorf("got %v, %v, want only TOPIC_NOT_FOUND in Errors", err, again.Errors)
		}
		if _, err := actor.Reset(t.Context(), again, save); err == nil {
			t.Error("Reset succeeded, want the plan rejected")
		}
		plan.Errors = []inspect.Problem{{Code: act.CodeGroupNotEmpty}, {Code: act.CodeCannotPause}} // the members have left since
		if again, err = actor.PlanAgain(t.Context(), plan, false); err != nil || len(again.Errors) > 0 {
			t.Errorf("got %v, %v, want no errors", err, again.Errors)
		}
	})
}

func commitSix(t *testing.T, client *kgo.Client) {
	t.Helper()
	commitWithMetadata(t, client, "orders", 0, 6, "")
}

func deleteFive(t *testing.T, client *kgo.Client) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 5, -1)
	if _, err := kadm.NewClient(client).DeleteRecords(t.Context(), offsets); err != nil {
		t.Fatal(err)
	}
}

func TestStatefulApplicationsAreDetected(t *testing.T) {
	for name, test := range map[string]struct {
		topics  []string
		consume string // a topic in which the group committed
		others  string // the name of another group
		client  string // the client ID of a member, if any
		says    string
	}{
		"a changelog":                    {topics: []string{"workers-counts-changelog"}, says: "Kafka Streams"},
		"a repartition topic":            {topics: []string{"workers-by-key-repartition"}, consume: "workers-by-key-repartition", says: "Kafka Streams"},
		"a thread of Streams":            {client: "workers-1-StreamThread-1-consumer", says: "Kafka Streams"},
		"a topic of another application": {topics: []string{"workers-eu-counts-changelog"}, others: "workers-eu", says: "Flink"},
		"a topic named like a changelog": {topics: []string{"workers-db-changelog"}, consume: "workers-db-changelog", says: "Flink"},
		"only offsets":                   {says: "Flink"},
		"a plain member":                 {client: "kgo"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, append(test.topics, "orders")...))
				client := fake.NewClient(t)
				commitWithMetadata(t, client, "orders", 0, 0, "")
				if test.consume != "" {
					commitWithMetadata(t, client, test.consume, 0, 0, "")
				}
				if test.others != "" {
					offsets := kadm.Offsets{}
					offsets.AddOffset("orders", 0, 0, -1)
					if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), test.others, offsets); err != nil {
						t.Fatal(err)
					}
				}
				if test.client != "" {
					join(t, fake, "orders", kgo.ClientID(test.client))
				}
				plan, err := act.New(client).PlanReset(t.Context(), "workers", act.ToStart())
				if err != nil {
					t.Fatal(err)
				}
				i := slices.IndexFunc(plan.Warnings, func(p inspect.Problem) bool { return p.Code == act.CodeKeepsState })
				if (i >= 0) != (test.says != "") || i >= 0 && !strings.Contains(plan.Warnings[i].Message, test.says) {
					t.Errorf("the warnings are %v, want %q", plan.Warnings, test.says)
				}
			})
		})
	}
}

func TestAwaitEmpty(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, client := newGroup(t)
		stop := join(t, fake, "orders", kgo.InstanceID("web-1"))
		actor := act.New(client).WithCommands("groupctl", "-b", "kafka:9092")
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		var seen []int
		err := actor.AwaitEmpty(ctx, "workers", func(left []inspect.Member) { seen = append(seen, len(left)) })
		problem, ok := errors.AsType[inspect.Problem](err)
		if !ok || problem.Code != act.CodeGroupNotEmpty {
			t.Errorf("with a member: got %v, want NON_EMPTY_GROUP", err)
		}
		if advice := "with: groupctl -b kafka:9092 group remove-member workers --instance web-1"; !strings.Contains(problem.Message, advice) || strings.Contains(problem.Message, "--execute") {
			t.Errorf("got message %q, want it to contain %q", problem.Message, advice)
		}
		if !slices.Equal(seen, []int{1}) {
			t.Errorf("waiting was called with %v members, want [1]", seen)
		}
		time.AfterFunc(3*time.Second, stop)
		if err := actor.AwaitEmpty(t.Context(), "workers", nil); err != nil {
			t.Errorf("after the member left: got %v, want nil", err)
		}
		if err := actor.AwaitEmpty(t.Context(), "nobody", nil); err != nil {
			t.Errorf("missing group: got %v, want nil", err)
		}
	})
}

func TestLiveIsNotAdvisedWhereNoMemberCanPause(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, "orders"))
		join(t, fake, "orders", kgo.Balancers(kgo.StickyBalancer()))
		plan, _ := act.New(fake.NewClient(t)).PlanReset(t.Context(), "workers", act.ToStart(), inOrders(0))
		if len(plan.Errors) != 1 || plan.Errors[0].Code != act.CodeGroupNotEmpty || strings.Contains(plan.Errors[0].Message, "--live") {
			t.Errorf("got errors %v, want NON_EMPTY_GROUP without --live", plan.Errors)
		}
	})
}
