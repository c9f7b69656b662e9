package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestCoordinatorsAgreeWithTheLeaderOfThePartition(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		in := inspect.New(newClient(t, fake))
		// The names hash to different partitions, so each can be moved to kfake's coordinator.
		for _, group := range []string{"orders", "hello"} {
			if err := fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition(group, 50), fake.CoordinatorFor(group)); err != nil {
				t.Fatal(err)
			}
		}
		answer, err := in.Coordinators(testContext(t), "orders", "hello", "orders")
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
			t.Fatalf("got error %v, errors %+v, warnings %+v; want none", err, answer.Errors, answer.Warnings)
		}
		if len(answer.Data) != 2 || answer.Data[0].Name != "orders" || answer.Data[1].Name != "hello" {
			t.Fatalf("rows %+v, want orders and hello once each", answer.Data)
		}
		row := answer.Data[0]
		if row.Hash != -1008770331 || *row.Partition != 31 || *row.PartitionCount != 50 ||
			*row.Leader != fake.CoordinatorFor("orders") || *row.Coordinator != *row.Leader || !*row.Agrees || len(row.ISR) == 0 {
			t.Errorf("got row %+v, want partition 31 of 50, led by the coordinator", row)
		}
		if *answer.ClusterID != "fake" {
			t.Errorf("got cluster %q, want fake", *answer.ClusterID)
		}
	})
}

func TestCoordinatorsShowAMismatch(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		elsewhere := (fake.CoordinatorFor("orders") + 1) % 3
		if err := fake.MoveTopicPartition(offsetsTopic, 31, elsewhere); err != nil {
			t.Fatal(err)
		}
		answer, err := inspect.New(newClient(t, fake)).Coordinators(testContext(t), "orders")
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		if row := answer.Data[0]; *row.Agrees || *row.Leader != elsewhere || *row.Coordinator == elsewhere {
			t.Errorf("got row %+v, want a leader that differs from the coordinator", row)
		}
		if got := codes(answer.Warnings); !slices.Equal(got, []inspect.Code{inspect.CodeCoordinatorMismatch}) {
			t.Errorf("got warnings %v, want %s", got, inspect.CodeCoordinatorMismatch)
		}
	})
}

func TestCoordinatorsDoNotCreateTheOffsetsTopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		requests := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Observe: true, Count: -1})
		answer, err := inspect.New(newClient(t, fake)).Coordinators(testContext(t), "orders")
		if err != nil {
			t.Fatal(err)
		}
		if got := codes(answer.Errors); !slices.Equal(got, []inspect.Code{inspect.CodeOffsetsTopicAbsent}) {
			t.Errorf("got errors %v, want %s", got, inspect.CodeOffsetsTopicAbsent)
		}
		row := answer.Data[0]
		if row.Hash != -1008770331 || row.Partition != nil || row.PartitionCount != nil || row.Coordinator != nil || row.Agrees != nil || row.ISR != nil {
			t.Errorf("got row %+v, want only the hash", row)
		}
		if hits := requests.Hits(); hits > 0 {
			t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", hits)
		}
		answer, err = inspect.New(newClient(t, fake), inspect.CreateInternalTopics()).Coordinators(testContext(t), "orders")
		if err != nil || answer.Data[0].Coordinator == nil {
			t.Fatalf("with CreateInternalTopics: got error %v, answer %+v; want a coordinator", err, answer)
		}
		if requests.Hits() == 0 {
			t.Error("got no FindCoordinator request with CreateInternalTopics, want one")
		}
	})
}

func TestCoordinatorsOfThousandsOfNamesTakeFewRequests(t *testing.T) {
	var names []string
	for i := range 3500 {
		names = append(names, fmt.Sprintf("group-%d-%s", i, strings.Repeat("é", i%20)))
	}
	for _, test := range []struct {
		name        string
		options     []kfake.Opt
		maxRequests int64
	}{
		{"batched", nil, 4},
		{"one by one", []kfake.Opt{kfake.MaxVersions(kversion.V2_8_0())}, 40},
	} {
		t.Run(test.name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				some := names
				if test.maxRequests > 4 {
					some = names[:40]
				}
				fake := newFake(t, append(test.options, kfake.SeedTopics(50, offsetsTopic))...)
				requests := 0
				fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
					if !isProbe(req) {
						requests++
					}
					return nil, nil, false
				})
				answer, err := inspect.New(newClient(t, fake)).Coordinators(testContext(t), some...)
				if err != nil || answer.Err() != nil {
					t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
				}
				for i, row := range answer.Data {
					if row.Name != some[i] || row.Coordinator == nil || *row.Coordinator != fake.CoordinatorFor(row.Name) {
						t.Fatalf("row %d: got %+v, want %q with kfake's coordinator", i, row, some[i])
					}
				}
				// The mismatch causes a second lookup, and each lookup is cross-checked on three
				// brokers.
				if int64(requests) > 2*(test.maxRequests+3) {
					t.Errorf("got %d requests for %d names; want at most %d", requests, len(some), 2*(test.maxRequests+3))
				}
			})
		})
	}
}

func TestCoordinatorsNameTheMissingACL(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		fake.Fault(
			kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Group: "secret", Err: kerr.GroupAuthorizationFailed, Count: -1},
		)
		answer, err := inspect.New(newClient(t, fake)).Coordinators(testContext(t), "secret", "orders")
		if err != nil {
			t.Fatal(err)
		}
		if len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeNotAuthorized || answer.Errors[0].Target != "secret" ||
			!strings.Contains(answer.Errors[0].Message, `DESCRIBE on the group "secret"`) {
			t.Errorf("got errors %+v, want one that names the ACL for the group secret", answer.Errors)
		}
		if answer.Data[0].Leader == nil || answer.Data[0].Coordinator != nil || answer.Data[0].Agrees != nil {
			t.Errorf("got row %+v, want a leader but no coordinator", answer.Data[0])
		}
		if answer.Data[1].Coordinator == nil {
			t.Errorf("authorized group: got row %+v, want a coordinator", answer.Data[1])
		}
	})
}

func TestCoordinatorsWithAHiddenOffsetsTopic(t *testing.T) {
	for name, test := range map[string]struct {
		listed, described, create bool
		found                     bool
	}{
		"no sign of the topic":            {},
		"creation is allowed":             {create: true, found: true},
		"another group is listed":         {listed: true, found: true},
		"a broker responds for the group": {described: true, found: true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(1, "payments"))
				if test.listed {
					if err := kadm.NewClient(newClient(t, fake)).CommitAllOffsets(t.Context(), "other", kadm.OffsetsFromRecords(kgo.Record{Topic: "payments"})); err != nil {
						t.Fatal(err)
					}
				}
				if !test.described {
					fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: kerr.CoordinatorNotAvailable, Count: -1})
				}
				hideOffsetsTopic(fake)
				requests := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Observe: true, Count: -1})
				var options []inspect.Option
				if test.create {
					options = append(options, inspect.CreateInternalTopics())
				}
				answer, err := inspect.New(newClient(t, fake), options...).Coordinators(testContext(t), "orders")
				if err != nil {
					t.Fatal(err)
				}
				named, other := answer.Errors, answer.Warnings
				if test.found {
					named, other = other, named
				}
				if len(other) > 0 || len(named) != 1 || named[0].Code != inspect.CodeNotAuthorized || !strings.Contains(named[0].Message, "DESCRIBE on the topic __consumer_offsets") {
					t.Errorf("got errors %+v and warnings %+v, want the topic ACL named once, as a warning: %t", answer.Errors, answer.Warnings, test.found)
				}
				row := answer.Data[0]
				if found := row.Coordinator != nil && *row.Coordinator == fake.CoordinatorFor("orders"); row.Hash == 0 || row.Partition != nil || row.Agrees != nil || found != test.found {
					t.Errorf("got row %+v, want the hash, no partition, and the coordinator: %t", row, test.found)
				}
				if (requests.Hits() > 0) != test.found {
					t.Errorf("got %d FindCoordinator requests, want any: %t", requests.Hits(), test.found)
				}
			})
		})
	}
}

func TestInvalidNamesAreRejected(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		in := inspect.New(newClient(t, fake))
		for _, name := range []string{"\xff\xfe", strings.Repeat("a", 1<<15)} {
			_, err := in.Coordinators(testContext(t), "fine", name)
			var problem inspect.Problem
			if p, ok := err.(inspect.Problem); ok {
				problem = p
			}
			if problem.Code != inspect.CodeInvalidName {
				t.Errorf("%.10q: got error %v, want %s", name, err, inspect.CodeInvalidName)
			}
		}
	})
}

func TestCoordinatorsOfThousandsTakeARequestForEachBroker(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		requests := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Observe: true, Count: -1})
		var names []string
		for i := range 9000 {
			name := fmt.Sprintf("group-%d", i)
			names = append(names, name)
			// Align the leader with kfake's coordinator, to avoid a second lookup.
			if err := fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition(name, 50), fake.CoordinatorFor(name)); err != nil {
				t.Fatal(err)
			}
		}
		// kfake places groups differently from Kafka, so ignore the mismatch warnings.
		answer, err := inspect.New(newClient(t, fake)).Coordinators(testContext(t), names...)
		if err != nil || answer.Err() != nil || len(answer.Data) != len(names) {
			t.Fatalf("got %d rows, errors %v, %v; want %d rows and no errors", len(answer.Data), err, answer.Err(), len(names))
		}
		for i, row := range answer.Data {
			if row.Name != names[i] || row.Kind != "group" || row.Coordinator == nil || *row.Coordinator != fake.CoordinatorFor(row.Name) {
				t.Fatalf("row %d: got %+v, want the group %q with kfake's coordinator", i, row, names[i])
			}
		}
		polls := 1
		if len(answer.Warnings) > 0 {
			polls = 2 // a mismatch causes a second lookup
		}
		// Per broker: a batch and a cross-check for each lookup, and four modulus probes.
		if hits := requests.Hits(); hits > 3*(2*polls+4) {
			t.Errorf("got %d requests to 3 brokers, want at most %d", hits, 3*(2*polls+4))
		}
	})
}

func TestCoordinatorsOfTransactions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		in := inspect.New(newClient(t, fake))
		requests := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Observe: true, Count: -1})
		answer, err := in.TransactionCoordinators(testContext(t), "writer-1")
		if err != nil || len(answer.Data) != 1 || !slices.Equal(codes(answer.Errors), []inspect.Code{inspect.CodeStateTopicAbsent}) || requests.Hits() > 0 {
			t.Fatalf("got error %v, answer %+v; want one row, an absent state topic, and no FindCoordinator request", err, answer)
		}
		if !strings.Contains(answer.Errors[0].Message, "__transaction_state") || !strings.Contains(answer.Errors[0].Message, "transactional producer") {
			t.Errorf("got errors %v, want the topic and a transactional producer named", answer.Errors)
		}
		if err := fake.CreateTopic("__transaction_state", 5, nil); err != nil {
			t.Fatal(err)
		}
		partition := inspect.OffsetsPartition("writer-1", 5)
		fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			find := req.(*kmsg.FindCoordinatorRequest)
			if find.CoordinatorType != 1 {
				t.Errorf("got coordinator type %d, want 1 (transaction)", find.CoordinatorType)
			}
			resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
			for _, key := range find.CoordinatorKeys {
				c := kmsg.NewFindCoordinatorResponseCoordinator()
				c.Key, c.NodeID = key, fake.LeaderFor("__transaction_state", partition)
				if key == "secret" {
					c.NodeID, c.ErrorCode = -1, kerr.TransactionalIDAuthorizationFailed.Code
				}
				resp.Coordinators = append(resp.Coordinators, c)
			}
			return resp, nil, true
		})
		answer, err = in.TransactionCoordinators(testContext(t), "writer-1", "secret")
		if err != nil || len(answer.Data) != 2 {
			t.Fatalf("got error %v, answer %+v; want 2 rows", err, answer)
		}
		if row := answer.Data[0]; row.Kind != "transaction" || row.Topic != "__transaction_state" || *row.Partition != partition || *row.PartitionCount != 5 || !*row.Agrees {
			t.Errorf("got row %+v, want partition %d of 5 in __transaction_state, led by the coordinator", row, partition)
		}
		if len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeNotAuthorized || !strings.Contains(answer.Errors[0].Message, `DESCRIBE on the transactional id "secret"`) {
			t.Errorf("got errors %v, want one that names the ACL for the transactional ID secret", answer.Errors)
		}
	})
}

func TestCoordinatorsOfShareGroups(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(4, "__share_group_state"))
		in := inspect.New(newClient(t, fake))
		id := fake.TopicInfo("orders").TopicID
		written := inspect.ShareKey("my group", id, 1)
		fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
			for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
				c := kmsg.NewFindCoordinatorResponseCoordinator()
				c.Key, c.NodeID = key, fake.LeaderFor("__share_group_state", inspect.OffsetsPartition(key, 4))
				resp.Coordinators = append(resp.Coordinators, c)
			}
			return resp, nil, true
		})
		answer, err := in.ShareCoordinators(testContext(t), "my group:orders:1", written, "g:missing:0")
		if err != nil || len(answer.Data) != 1 {
			t.Fatalf("got error %v, answer %+v; want one row", err, answer)
		}
		if row := answer.Data[0]; row.Name != written || row.Kind != "share" || row.Topic != "__share_group_state" || row.Hash != inspect.Hash(written) || !*row.Agrees {
			t.Errorf("got row %+v, want the share key %q, led by its coordinator", row, written)
		}
		if !slices.Equal(codes(answer.Errors), []inspect.Code{inspect.CodeTopicNotFound}) || answer.Errors[0].Target != "g:missing:0" {
			t.Errorf("got errors %v, want TOPIC_NOT_FOUND for g:missing:0", answer.Errors)
		}
		for _, bad := range []string{"", "orders", "orders:0", "g:orders:x", "g:orders:-1", ":orders:0", "g::0", "g:orders:99999999999", " \t:orders:0", "g:" + strings.Repeat("x", 40_000) + ":0"} {
			_, err := in.ShareCoordinators(testContext(t), bad)
			if p, ok := errors.AsType[inspect.Problem](err); !ok || p.Code != inspect.CodeInvalidName {
				t.Errorf("%q: got error %v, want %s", bad, err, inspect.CodeInvalidName)
			}
		}
	})
}

// Many 22-character topic names are also valid base64 topic IDs.
func TestShareKeysOfTopicsWhoseNamesLookLikeIDs(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		names := []string{"orders-and-payments-v2", "orders-and-payments-vw"}
		fake := newFake(t, kfake.SeedTopics(1, names...), kfake.SeedTopics(4, "__share_group_state"))
		in := inspect.New(newClient(t, fake))
		for _, name := range names {
			answer, err := in.ShareCoordinators(testContext(t), "g:"+name+":0")
			if want := inspect.ShareKey("g", fake.TopicInfo(name).TopicID, 0); err != nil || len(answer.Data) != 1 || answer.Data[0].Name != want {
				t.Errorf("%s: %v, %+v, want %s", name, err, answer.Data, want)
			}
		}
		answer, err := in.ShareCoordinators(testContext(t), "g:orders-and-payments-v3:0", "g:"+strings.Repeat("x", 300)+":0")
		if err != nil || len(answer.Data) != 0 || !slices.Equal(codes(answer.Errors), []inspect.Code{inspect.CodeTopicNotFound, inspect.CodeTopicNotFound}) {
			t.Errorf("got error %v, answer %+v; want no rows and TOPIC_NOT_FOUND twice", err, answer)
		}
	})
}

func TestShareCoordinatorsRequireClusterAction(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "__share_group_state"))
		fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
			for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
				c := kmsg.NewFindCoordinatorResponseCoordinator()
				c.Key, c.NodeID, c.ErrorCode = key, -1, kerr.ClusterAuthorizationFailed.Code
				resp.Coordinators = append(resp.Coordinators, c)
			}
			return resp, nil, true
		})
		id := [16]byte{1}
		answer, err := inspect.New(newClient(t, fake)).ShareCoordinators(testContext(t), inspect.ShareKey("g", id, 0), inspect.ShareKey("g", id, 1))
		if err != nil || len(answer.Data) != 2 || answer.Data[1].Leader == nil || len(answer.Errors) != 1 || !strings.Contains(answer.Errors[0].Message, "CLUSTER_ACTION on the cluster") {
			t.Errorf("got error %v, answer %+v; want 2 rows and one error that names CLUSTER_ACTION", err, answer)
		}
	})
}
