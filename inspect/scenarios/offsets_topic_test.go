package scenarios

import (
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
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// entryPoints are the read-only calls that need the coordinator of "workers". Each reports whether it
// found the group or its coordinator.
var entryPoints = map[string]func(*testing.T, *inspect.Inspector) bool{
	"Coordinators": func(t *testing.T, in *inspect.Inspector) bool {
		answer, _ := in.Coordinators(testContext(t), "workers")
		return answer.Data[0].Coordinator != nil && answer.Err() == nil
	},
	"DescribeGroups": func(t *testing.T, in *inspect.Inspector) bool {
		answer, _ := in.DescribeGroups(testContext(t), inspect.GroupDetails{Log: true, Lag: true}, "workers", "unlisted")
		return len(answer.Data) == 1 && answer.Data[0].Lag != nil
	},
	"Explain": func(t *testing.T, in *inspect.Inspector) bool {
		answer, _ := in.Explain(testContext(t), "workers", inspect.Explaining{For: time.Second})
		return answer.Data.State != "" && answer.Err() == nil
	},
	"Watch": func(t *testing.T, in *inspect.Inspector) bool {
		w := startWatching(t, in, inspect.Watched{GroupNames: []string{"workers"}})
		time.Sleep(20 * time.Second)
		return w.count(func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) > 0 }) > 0
	},
}

// coordinateNoGroups makes every broker deny being a coordinator, as Kafka does without __consumer_offsets.
func coordinateNoGroups(fake *kafkatest.Cluster) {
	fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups, kmsg.OffsetFetch}, Err: kerr.NotCoordinator, Count: -1})
}

// commitClaimed commits as member.RunPartitions does, which makes DescribeGroups look for a second group.
func commitClaimed(t *testing.T, fake *kafkatest.Cluster) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", LeaderEpoch: -1, Metadata: "a groupkit.owner=1"})
	if err := kadm.NewClient(newClient(t, fake)).CommitAllOffsets(t.Context(), "workers", offsets); err != nil {
		t.Fatal(err)
	}
}

func TestOffsetsTopicIsNeverCreated(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	visible := kfake.SeedTopics(50, offsetsTopic)
	for name, state := range map[string]struct {
		options                              []kfake.Opt
		denied, listed, coordinated, mayFind bool
	}{
		"visible":           {options: []kfake.Opt{visible}, listed: true, coordinated: true, mayFind: true},
		"Redpanda":          {options: []kfake.Opt{visible, kfake.ClusterID("redpanda.1")}, listed: true, coordinated: true, mayFind: true},
		"denied":            {denied: true, listed: true, coordinated: true, mayFind: true},
		"denied and absent": {denied: true},
		"absent":            {},
		"concealed":         {listed: true, coordinated: true},
		"just deleted":      {listed: true},
	} {
		// inState returns the number of FindCoordinator requests that a call sends.
		inState := func(t *testing.T, call func(*testing.T, *kgo.Client)) (lookups int32) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, append(state.options, kfake.SeedTopics(1, "orders"))...)
				if state.listed {
					commitClaimed(t, fake)
				}
				if state.denied {
					hideOffsetsTopic(fake)
				}
				if !state.coordinated {
					coordinateNoGroups(fake)
				}
				sent := countFindCoordinator(fake)
				call(t, newClient(t, fake))
				lookups = sent.Load()
			})
			return lookups
		}
		check := func(entry string, call func(*testing.T, *kgo.Client)) {
			t.Run(name+"/"+entry, func(t *testing.T) {
				if lookups := inState(t, call); lookups > 0 && !state.mayFind {
					t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", lookups)
				}
			})
		}
		isConsistent := state.listed == state.coordinated
		for entry, call := range entryPoints {
			check(entry, func(t *testing.T, client *kgo.Client) {
				if found := call(t, inspect.New(client)); isConsistent && found != state.listed {
					t.Errorf("found the group: %t, want %t", found, state.listed)
				}
			})
		}
		check("OffsetsLog", func(t *testing.T, client *kgo.Client) {
			answer, err := inspect.New(client).OffsetsLog(testContext(t), "workers", inspect.LogRange{})
			if isRead := answer.Data != nil; err != nil || isRead != (name == "visible") {
				t.Errorf("got %v and %+v, want a history only from Kafka's visible topic", err, answer)
			}
		})
		check("ElectionState", func(t *testing.T, client *kgo.Client) {
			answer, err := inspect.New(client).ElectionState(testContext(t))
			if isPlaced := len(answer.Data.Groups) > 0; err != nil || isPlaced != (name == "visible") {
				t.Errorf("got %v and the groups %+v, want groups only in Kafka's visible topic", err, answer.Data.Groups)
			}
		})
		// The client routes the requests of these two, so a listed group suffices; see rpc.LookupGrounds.NoAlternative.
		t.Run(name+"/PlanReset", func(t *testing.T) {
			lookups := inState(t, func(t *testing.T, client *kgo.Client) {
				answer, err := act.New(client).PlanReset(testContext(t), "workers", act.ToStart(), predict.TopicPartition{Topic: "orders"})
				if state.coordinated && (err != nil || answer.Data == nil) {
					t.Errorf("got %v and %+v, want a plan", err, answer)
				}
			})
			if (lookups > 0) != state.listed {
				t.Errorf("got %d FindCoordinator requests, want some only if a group is listed", lookups)
			}
		})
		t.Run(name+"/PlanReplay", func(t *testing.T) {
			lookups := inState(t, func(t *testing.T, client *kgo.Client) {
				_, err := deadletters.In(client, "orders").PlanReplay(testContext(t), deadletters.Request{})
				if isConsistent && err != nil {
					t.Error(err)
				}
			})
			if (lookups > 0) != state.listed {
				t.Errorf("got %d FindCoordinator requests, want some only if a group is listed", lookups)
			}
		})
		t.Run(name+"/CreateInternalTopics", func(t *testing.T) {
			lookups := inState(t, func(t *testing.T, client *kgo.Client) {
				entryPoints["Coordinators"](t, inspect.New(client, inspect.CreateInternalTopics()))
			})
			if lookups == 0 {
				t.Error("got no FindCoordinator request, want at least 1")
			}
		})
	}
}

func TestOffsetsPartitionIsUnknownOnRedpanda(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.ClusterID("redpanda.1"), kfake.SeedTopics(16, offsetsTopic), kfake.SeedTopics(1, "orders"))
		commit(t, fake, "workers", "orders", 0)
		describeSubscriber(fake, []string{"orders"}, 0)
		fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
			list, isList := req.(*kmsg.ListOffsetsRequest)
			listsLog := isList && list.Topics[0].Topic == offsetsTopic
			if listsLog || req.Key() == int16(kmsg.Fetch) {
				t.Errorf("got %+v, want no read of the log", req)
			}
			return nil, nil, false
		})
		checkProblems := func(call string, err error, warnings []inspect.Problem) {
			if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0].Message, "Redpanda") {
				t.Errorf("%s: got %v and the warnings %v, want only a warning about Redpanda", call, err, warnings)
			}
		}
		in := inspect.New(newClient(t, fake))

		coordinators, _ := in.Coordinators(testContext(t), "workers")
		checkProblems("Coordinators", coordinators.Err(), coordinators.Warnings)
		if row := coordinators.Data[0]; row.Partition != nil || row.Agrees != nil || *row.Coordinator != fake.CoordinatorFor("workers") {
			t.Errorf("got %+v, want only the coordinator", row)
		}

		groups, _ := in.Groups(testContext(t), "workers")
		checkProblems("Groups", groups.Err(), groups.Warnings)
		if partition := groups.Data[0].OffsetsPartition; partition != nil {
			t.Errorf("got partition %d, want none", *partition)
		}

		diagnosis, _ := in.Explain(testContext(t), "workers", inspect.Explaining{})
		checkProblems("Explain", diagnosis.Err(), diagnosis.Warnings)
		if got := diagnosis.Data.Verdicts[0]; got.Cause != explain.Fine || got.Sure != explain.Likely {
			t.Errorf("got %+v, want fine (likely)", got)
		}

		w := startWatching(t, in, inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "the group has no partition", func(e watch.Event) bool {
			return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 && e.Snapshot.Groups[0].OffsetsPartition == nil
		})
		w.await(t, "the log is not read", func(e watch.Event) bool { return e.Sight != nil && strings.Contains(e.Sight.Message, "Redpanda") })
	})
}
