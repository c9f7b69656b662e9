package scenarios

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// These tests imitate managed services that cannot be run locally. "Shared clusters at Confluent …
// hide the topic" __consumer_offsets (redpanda-data/kminion#160), so it appears to be absent, as it
// does in a kfake cluster without it. ListGroups can also fail with CLUSTER_AUTHORIZATION_FAILED
// (kafbat/kafka-ui#1983).

func TestExplainWithAConcealedOffsetsTopic(t *testing.T) {
	t.Parallel()
	for name, denied := range map[string][]int32{"groups are listed": nil, "groups are not listed": {0, 1, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(6, "orders"))
				joinGroup(t, fake, "workers", 1)
				failListing(fake, kerr.ClusterAuthorizationFailed, denied...)
				sent := countFindCoordinator(fake)
				answer := explained(t, inspect.New(newClient(t, fake)), "workers", 3*time.Second)
				if len(answer.Errors) > 0 {
					t.Errorf("got errors %+v, want none", answer.Errors)
				}
				if answer.Data.State != "Stable" {
					t.Errorf("got state %q, want Stable", answer.Data.State)
				}
				if slices.ContainsFunc(answer.Data.Verdicts, func(v explain.Verdict) bool { return v.Cause == explain.Empty }) {
					t.Errorf("got verdicts %+v, want none with the cause Empty", answer.Data.Verdicts)
				}
				if !slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeOffsetsTopicConcealed}) {
					t.Errorf("got warnings %+v, want one that the topic is concealed", answer.Warnings)
				}
				if n := sent.Load(); n != 0 {
					t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", n)
				}
			})
		})
	}
}

// stallGroup starts a member that commits offset 1 of orders and nothing after that.
func stallGroup(t *testing.T, fake *kafkatest.Cluster, group string) {
	t.Helper()
	client := joinGroup(t, fake, group, 1, kgo.DisableAutoCommit())
	failed := errors.New("nothing was committed")
	client.CommitOffsetsSync(testContext(t), map[string]map[int32]kgo.EpochOffset{"orders": {0: {Epoch: -1, Offset: 1}}},
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
			if failed = err; err == nil {
				failed = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
			}
		})
	if failed != nil {
		t.Fatal(failed)
	}
}

func TestWatchWithAConcealedOffsetsTopic(t *testing.T) {
	t.Parallel()
	named := inspect.Watched{GroupNames: []string{"workers"}}
	for name, test := range map[string]struct {
		what   inspect.Watched
		denied []int32 // brokers that deny ListGroups
	}{
		"named":                {named, nil},
		"named and not listed": {named, []int32{0, 1, 2}},
		"all":                  {inspect.Watched{Groups: true}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(1, "orders"))
				fill(t, fake, "orders", 0, 10)
				stallGroup(t, fake, "workers")
				failListing(fake, kerr.ClusterAuthorizationFailed, test.denied...)
				sent := countFindCoordinator(fake)
				test.what.StallAfter = 5 * time.Second
				w := startWatching(t, inspect.New(newClient(t, fake)), test.what)
				w.await(t, "there is a group", func(e watch.Event) bool {
					return e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, func(g watch.Group) bool { return g.State == "Stable" })
				})
				w.await(t, "the log is not read", func(e watch.Event) bool {
					return e.Sight != nil && e.Sight.Part == "log" && e.Sight.Code == string(inspect.CodeOffsetsTopicConcealed)
				})
				w.await(t, "the group lags", func(e watch.Event) bool { return e.Lag != nil && e.Lag.Group == "workers" })
				time.Sleep(time.Minute)
				if n := w.count(func(e watch.Event) bool { return e.Group != nil }); n != 0 {
					t.Errorf("got %d group changes, want 0", n)
				}
				if n := w.count(func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Absent) > 0 }); n != 0 {
					t.Errorf("got %d snapshots with the group absent, want 0", n)
				}
				if n := sent.Load(); n != 0 {
					t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", n)
				}
			})
		})
	}
}

// Before Kafka 3.0, OffsetFetch handles one group and returns it in the top-level fields.
func TestWatchReportsLagOnOldBrokers(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]kfake.Opt{"2.8": {kfake.MaxVersions(kversion.V2_8_0())}, "newest": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, append(options, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))...)
				fill(t, fake, "orders", 0, 10)
				groups := []string{"one", "two", "three"}
				for _, group := range groups {
					stallGroup(t, fake, group)
				}
				w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{GroupNames: groups, StallAfter: 5 * time.Second})
				for _, group := range groups {
					e := w.await(t, group+" lags", func(e watch.Event) bool { return e.Lag != nil && e.Lag.Group == group })
					if e.Lag.Lag != 9 {
						t.Errorf("%s: got lag %d, want 9", group, e.Lag.Lag)
					}
				}
			})
		})
	}
}

// hideTopicIDs imitates Kafka 3.1 to 3.9 in ZooKeeper mode with inter.broker.protocol.version below
// 2.8. Metadata has no topic IDs, and Fetch v13 and later is advertised but fails with
// UNKNOWN_TOPIC_ID (KafkaApis.handleFetchRequest).
func hideTopicIDs(fake *kafkatest.Cluster) {
	leaders := make([]int32, 50)
	for p := range leaders {
		leaders[p] = fake.LeaderFor(offsetsTopic, int32(p))
	}
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		requested := req.(*kmsg.MetadataRequest)
		if len(requested.Topics) != 1 || requested.Topics[0].Topic == nil || *requested.Topics[0].Topic != offsetsTopic {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = brokersOf(fake)
		topic := kmsg.NewMetadataResponseTopic()
		topic.Topic = requested.Topics[0].Topic
		for p, leader := range leaders {
			one := kmsg.NewMetadataResponseTopicPartition()
			one.Partition, one.Leader, one.Replicas, one.ISR = int32(p), leader, []int32{leader}, []int32{leader}
			topic.Partitions = append(topic.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if req.GetVersion() < 13 {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		for _, requested := range req.(*kmsg.FetchRequest).Topics {
			topic := kmsg.NewFetchResponseTopic()
			topic.TopicID = requested.TopicID
			for _, p := range requested.Partitions {
				one := kmsg.NewFetchResponseTopicPartition()
				one.Partition, one.ErrorCode = p.Partition, kerr.UnknownTopicID.Code
				topic.Partitions = append(topic.Partitions, one)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
}

func TestTheLogIsReadFromBrokersWithoutTopicIDs(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
		client := joinGroup(t, fake, "workers", 1)
		member, generation := client.GroupMetadata()
		writeLog(t, fake, "workers", kafkatest.GroupRecord("workers", member, generation))
		fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition("workers", 50), fake.CoordinatorFor("workers"))
		hideTopicIDs(fake)
		in := inspect.New(newClient(t, fake))
		group, answer := describeOne(t, fake, "workers")
		if group.Leader == nil || *group.Leader != member {
			t.Errorf("got leader %v, warnings %+v; want %s", group.Leader, answer.Warnings, member)
		}
		history, err := in.OffsetsLog(testContext(t), "workers", inspect.LogRange{})
		if err != nil || history.Data == nil || len(history.Data.Entries) != 1 {
			t.Errorf("got error %v, history %+v, errors %+v; want one entry", err, history.Data, history.Errors)
		}
		w := startWatching(t, in, inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "there is a group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
		time.Sleep(10 * time.Second)
		if n := w.count(func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "log" }); n != 0 {
			t.Errorf("got %d Sight events for the log, want 0", n)
		}
	})
}

// Redpanda exposes __consumer_offsets but places groups by jump_consistent_hash(xxhash64(group))
// (coordinator_ntp_mapper), so the partition that Kafka would choose has no record of the group. Here
// the cluster ID does not reveal such a server.
func TestAMissingRecordDoesNotImplyAMissingGroup(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		group  string
		denied []int32 // brokers that deny ListGroups
		code   inspect.Code
	}{
		"it is elsewhere":          {"workers", nil, inspect.CodeRecordNotFound},
		"it does not exist":        {"nobody", nil, inspect.CodeGroupNotFound},
		"its existence is unknown": {"nobody", []int32{1}, inspect.CodeRecordNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
				joinGroup(t, fake, "workers", 1)
				failListing(fake, kerr.ClusterAuthorizationFailed, test.denied...)
				answer, err := inspect.New(newClient(t, fake)).OffsetsLog(testContext(t), test.group, inspect.LogRange{})
				if err != nil {
					t.Fatal(err)
				}
				if got := codes(answer.Errors); !slices.Equal(got, []inspect.Code{test.code}) {
					t.Errorf("got errors %+v, want %s", answer.Errors, test.code)
				}
			})
		})
	}
}

func TestUnlistedGroupWithAConcealedOffsetsTopic(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(6, "orders"))
		joinGroup(t, fake, "workers", 1)
		failListing(fake, kerr.ClusterAuthorizationFailed, 0, 1, 2)
		sent := countFindCoordinator(fake)
		in := inspect.New(newClient(t, fake))
		answer, err := in.Groups(testContext(t), "workers")
		if err != nil || len(answer.Errors) > 0 {
			t.Errorf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		if len(answer.Data) != 1 || len(answer.Data[0].Members) != 1 {
			t.Errorf("got groups %+v, want one with one member", answer.Data)
		}
		history, err := in.OffsetsLog(testContext(t), "workers", inspect.LogRange{})
		if got := codes(history.Errors); err != nil || !slices.Equal(got, []inspect.Code{inspect.CodeOffsetsTopicConcealed}) {
			t.Errorf("OffsetsLog: got errors %+v, %v; want %s", history.Errors, err, inspect.CodeOffsetsTopicConcealed)
		}
		if n := sent.Load(); n != 0 {
			t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", n)
		}
	})
}

// Kafka 3.7 has early-access consumer groups. Its ListGroups (v4) has no types, DescribeGroups
// reports them as "Dead", and ConsumerGroupDescribe does not exist.
func TestGroupsThatAreListedAndCannotBeDescribed(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.ListGroups), 4)
		versions.SetMaxKeyVersion(int16(kmsg.ConsumerGroupDescribe), -1)
		fake := newFake(t, kfake.MaxVersions(versions), kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
		joinGroup(t, fake, "modern", 1, kgo.ServerSideBalancer())
		fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
			for _, name := range req.(*kmsg.DescribeGroupsRequest).Groups {
				group := kmsg.NewDescribeGroupsResponseGroup()
				group.Group, group.State = name, "Dead"
				resp.Groups = append(resp.Groups, group)
			}
			return resp, nil, true
		})
		in := inspect.New(newClient(t, fake))
		for _, names := range [][]string{nil, {"modern"}} {
			answer, err := in.Groups(testContext(t), names...)
			if got := codes(answer.Errors); err != nil || !slices.Equal(got, []inspect.Code{inspect.CodeUnsupported}) {
				t.Errorf("Groups(%v): got errors %v, %+v; want UNSUPPORTED", names, err, answer.Errors)
			}
			if len(answer.Data) != 1 || answer.Data[0].Type != nil || answer.Data[0].State == nil {
				t.Errorf("Groups(%v): got %+v, want one with a state but no type", names, answer.Data)
			}
		}
		explained := explained(t, in, "modern", 2*time.Second)
		if got := codes(explained.Errors); !slices.Equal(got, []inspect.Code{inspect.CodeUnsupported}) {
			t.Errorf("Explain: got errors %+v, want UNSUPPORTED", explained.Errors)
		}
		w := startWatching(t, in, inspect.Watched{Groups: true})
		time.Sleep(time.Minute)
		if n := w.count(func(e watch.Event) bool { return e.Group != nil || e.Snapshot != nil && len(e.Snapshot.Absent) > 0 }); n != 0 {
			t.Errorf("got %d events that the group changed or is absent, want 0", n)
		}
	})
}
