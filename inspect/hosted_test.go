package inspect_test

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

// The tests here stand in for services that nobody can run. "Shared clusters at Confluent …
// hide the topic" __consumer_offsets (redpanda-data/kminion#160), so it seems not to exist, and
// ListGroups can fail with CLUSTER_AUTHORIZATION_FAILED (kafbat/kafka-ui#1983). A cluster of
// kfake without that topic answers like the former.

func TestExplainFindsAGroupWhoseTopicIsNotShown(t *testing.T) {
	t.Parallel()
	for name, refused := range map[string][]int32{"groups are listed": nil, "groups are not listed": {0, 1, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(6, "orders"))
				joinGroup(t, fake, "workers", 1)
				failListing(fake, kerr.ClusterAuthorizationFailed, refused...)
				sent := countFindCoordinator(fake)
				answer := explained(t, inspect.New(newClient(t, fake)), "workers", 3*time.Second)
				if len(answer.Errors) > 0 {
					t.Errorf("errors %+v", answer.Errors)
				}
				if answer.Data.State != "Stable" {
					t.Errorf("the state is %q", answer.Data.State)
				}
				if slices.ContainsFunc(answer.Data.Verdicts, func(v explain.Verdict) bool { return v.Cause == explain.Empty }) {
					t.Errorf("verdicts %+v", answer.Data.Verdicts)
				}
				if !slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeOffsetsTopicConcealed}) {
					t.Errorf("not one warning that the log is not read: %+v", answer.Warnings)
				}
				if n := sent.Load(); n != 0 {
					t.Errorf("FindCoordinator, which could create the topic, was sent %d times", n)
				}
			})
		})
	}
}

// stallGroup joins a member that has committed the first record of orders and commits no more.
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

func TestWatchSeesGroupsWhoseTopicIsNotShown(t *testing.T) {
	t.Parallel()
	named := inspect.Watched{GroupNames: []string{"workers"}}
	for name, test := range map[string]struct {
		what    inspect.Watched
		refused []int32 // do not list groups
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
				failListing(fake, kerr.ClusterAuthorizationFailed, test.refused...)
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
					t.Errorf("a group that is always there changed %d times", n)
				}
				if n := w.count(func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Absent) > 0 }); n != 0 {
					t.Errorf("the group was absent %d times", n)
				}
				if n := sent.Load(); n != 0 {
					t.Errorf("FindCoordinator, which could create the topic, was sent %d times", n)
				}
			})
		})
	}
}

// Brokers before Kafka 3.0 read one group of OffsetFetch, and answer at its top level.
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
						t.Errorf("the lag of %s is %d", group, e.Lag.Lag)
					}
				}
			})
		})
	}
}

// hideTopicIDs answers like brokers of 3.1 to 3.9 with ZooKeeper whose
// inter.broker.protocol.version is below 2.8: Metadata has no topic IDs, and Fetch from v13 on,
// which the brokers list, fails with UNKNOWN_TOPIC_ID (KafkaApis.handleFetchRequest).
func hideTopicIDs(fake *kafkatest.Cluster) {
	leaders := make([]int32, 50)
	for p := range leaders {
		leaders[p] = fake.LeaderFor(offsetsTopic, int32(p))
	}
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		asked := req.(*kmsg.MetadataRequest)
		if len(asked.Topics) != 1 || asked.Topics[0].Topic == nil || *asked.Topics[0].Topic != offsetsTopic {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = brokersOf(fake)
		topic := kmsg.NewMetadataResponseTopic()
		topic.Topic = asked.Topics[0].Topic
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
		for _, asked := range req.(*kmsg.FetchRequest).Topics {
			topic := kmsg.NewFetchResponseTopic()
			topic.TopicID = asked.TopicID
			for _, p := range asked.Partitions {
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
			t.Errorf("the leader is %v: %+v", group.Leader, answer.Warnings)
		}
		history, err := in.OffsetsLog(testContext(t), "workers", inspect.LogRange{})
		if err != nil || history.Data == nil || len(history.Data.Entries) != 1 {
			t.Errorf("%v: history %+v, errors %+v", err, history.Data, history.Errors)
		}
		w := startWatching(t, in, inspect.Watched{GroupNames: []string{"workers"}})
		w.await(t, "there is a group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
		time.Sleep(10 * time.Second)
		if n := w.count(func(e watch.Event) bool { return e.Sight != nil && e.Sight.Part == "log" }); n != 0 {
			t.Error("Watch cannot read the log")
		}
	})
}

// Redpanda shows __consumer_offsets and places groups by jump_consistent_hash(xxhash64(group))
// (coordinator_ntp_mapper), so the partition that Kafka would choose has no record of them.
func TestAGroupIsNotSaidToBeMissingBecauseItsPartitionHasNoRecord(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		group   string
		refused []int32 // do not list groups
		code    inspect.Code
	}{
		"it is elsewhere":           {"workers", nil, inspect.CodeRecordNotFound},
		"it does not exist":         {"nobody", nil, inspect.CodeGroupNotFound},
		"nobody knows if it exists": {"nobody", []int32{1}, inspect.CodeRecordNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
				joinGroup(t, fake, "workers", 1)
				failListing(fake, kerr.ClusterAuthorizationFailed, test.refused...)
				answer, err := inspect.New(newClient(t, fake)).OffsetsLog(testContext(t), test.group, inspect.LogRange{})
				if err != nil {
					t.Fatal(err)
				}
				if got := codes(answer.Errors); !slices.Equal(got, []inspect.Code{test.code}) {
					t.Errorf("errors %+v", answer.Errors)
				}
			})
		})
	}
}

func TestAGroupIsDescribedWhoseTopicIsNotShownAndThatNoBrokerLists(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(6, "orders"))
		joinGroup(t, fake, "workers", 1)
		failListing(fake, kerr.ClusterAuthorizationFailed, 0, 1, 2)
		sent := countFindCoordinator(fake)
		in := inspect.New(newClient(t, fake))
		answer, err := in.Groups(testContext(t), "workers")
		if err != nil || len(answer.Errors) > 0 {
			t.Errorf("%v: %+v", err, answer.Errors)
		}
		if len(answer.Data) != 1 || len(answer.Data[0].Members) != 1 {
			t.Errorf("groups %+v", answer.Data)
		}
		history, err := in.OffsetsLog(testContext(t), "workers", inspect.LogRange{})
		if got := codes(history.Errors); err != nil || !slices.Equal(got, []inspect.Code{inspect.CodeOffsetsTopicConcealed}) {
			t.Errorf("what cannot be known is told as %+v, %v", history.Errors, err)
		}
		if n := sent.Load(); n != 0 {
			t.Errorf("FindCoordinator, which could create the topic, was sent %d times", n)
		}
	})
}

// Kafka 3.7 can have consumer groups, early. Its ListGroups (v4) has no types, to DescribeGroups
// they are "Dead", and it has no ConsumerGroupDescribe.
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
				t.Errorf("%v: %v: errors %+v", names, err, answer.Errors)
			}
			if len(answer.Data) != 1 || answer.Data[0].Type != nil || answer.Data[0].State == nil {
				t.Errorf("%v: groups %+v", names, answer.Data)
			}
		}
		explained := explained(t, in, "modern", 2*time.Second)
		if got := codes(explained.Errors); !slices.Equal(got, []inspect.Code{inspect.CodeUnsupported}) {
			t.Errorf("explain: errors %+v", explained.Errors)
		}
		w := startWatching(t, in, inspect.Watched{Groups: true})
		time.Sleep(time.Minute)
		if n := w.count(func(e watch.Event) bool { return e.Group != nil || e.Snapshot != nil && len(e.Snapshot.Absent) > 0 }); n != 0 {
			t.Errorf("%d events tell that the group is not there", n)
		}
	})
}
