package scenarios

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// newElectionFake returns a cluster with two partitions of orders, one of __consumer_offsets, and
// voters 0, 1 and 9. Broker 7 is down, and orders-1 has a failed disk on broker 1. quorumCode is
// the error code of DescribeQuorum.
func newElectionFake(t *testing.T, quorumCode int16, before ...func(*kafkatest.Cluster)) *kafkatest.Cluster {
	t.Helper()
	return newElectionFakeUpTo(t, 0, quorumCode, before...)
}

// newElectionFakeUpTo also caps the DescribeQuorum version; 0 means no cap.
func newElectionFakeUpTo(t *testing.T, version, quorumCode int16, before ...func(*kafkatest.Cluster)) *kafkatest.Cluster {
	t.Helper()
	fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(1, offsetsTopic))
	if err := fake.CreateTopic("lossy", 1, map[string]string{"min.insync.replicas": "2", "unclean.leader.election.enable": "true"}); err != nil {
		t.Fatal(err)
	}
	describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
		add := func(name string, partitions ...kmsg.DescribeTopicPartitionsResponseTopicPartition) {
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic, topic.IsInternal, topic.Partitions = &name, name == offsetsTopic, partitions
			resp.Topics = append(resp.Topics, topic)
		}
		row := func(number, leader int32, replicas, isr, offline []int32) kmsg.DescribeTopicPartitionsResponseTopicPartition {
			p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			p.Partition, p.LeaderID, p.Replicas, p.ISR, p.OfflineReplicas = number, leader, replicas, isr, offline
			p.EligibleLeaderReplicas, p.LastKnownELR = []int32{}, []int32{}
			return p
		}
		add(offsetsTopic, row(0, 0, []int32{0, 1, 2}, []int32{0, 1, 2}, nil))
		add("lossy", row(0, 0, []int32{0, 2}, []int32{0}, nil))
		add("orders", row(0, 0, []int32{0, 7, 2}, []int32{0, 2}, []int32{7}), row(1, 0, []int32{0, 1, 2}, []int32{0, 2}, []int32{1}))
	})
	for _, prepare := range before {
		prepare(fake)
	}
	answer := kmsg.NewPtrDescribeQuorumResponse()
	answer.ErrorCode, answer.Version = quorumCode, version
	topic := kmsg.NewDescribeQuorumResponseTopic()
	topic.Topic = "__cluster_metadata"
	partition := kmsg.NewDescribeQuorumResponseTopicPartition()
	partition.LeaderID, partition.LeaderEpoch = 1, 4
	for _, voter := range []struct {
		id        int32
		fetchedAt int64
	}{{9, 80_000}, {1, 100_000}, {0, 99_500}} {
		state := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		state.ReplicaID, state.LogEndOffset, state.LastFetchTimestamp = voter.id, 7, voter.fetchedAt
		partition.CurrentVoters = append(partition.CurrentVoters, state)
	}
	topic.Partitions = append(topic.Partitions, partition)
	answer.Topics = append(answer.Topics, topic)
	serveFetchingVoters(fake, answer)
	kafkatest.ServeQuorum(t, fake, answer)
	return fake
}

// serveFetchingVoters responds to DescribeQuorum with fetch times that advance with the clock. Call it before ServeQuorum.
func serveFetchingVoters(fake *kafkatest.Cluster, first *kmsg.DescribeQuorumResponse) {
	began := time.Now()
	fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		quorum := first.Topics[0].Partitions[0]
		quorum.CurrentVoters = slices.Clone(quorum.CurrentVoters)
		for i := range quorum.CurrentVoters {
			quorum.CurrentVoters[i].LastFetchTimestamp += time.Since(began).Milliseconds()
		}
		resp := *first
		resp.Version = req.GetVersion()
		resp.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: first.Topics[0].Topic, Partitions: []kmsg.DescribeQuorumResponseTopicPartition{quorum}}}
		return &resp, nil, true
	})
}

func TestElectionState(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, 0)
		joinGroup(t, fake, "workers", 1)
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
			t.Fatalf("got error %v, errors %+v, warnings %+v; want none", err, answer.Errors, answer.Warnings)
		}
		c := answer.Data
		down := []int32{}
		for _, b := range c.Brokers {
			if b.Down != b.Fenced {
				t.Errorf("got broker %+v, want Down equal to Fenced", b)
			}
			if b.Down {
				down = append(down, b.ID)
			}
		}
		if len(c.Brokers) != 4 || !slices.Equal(down, []int32{7}) {
			t.Errorf("got brokers %+v, want 4, with only 7 down", c.Brokers)
		}
		if want := []predict.Voter{{ID: 0}, {ID: 1}, {ID: 9, Down: true}}; !slices.Equal(c.Voters, want) || *c.Controller != 1 {
			t.Errorf("got voters %+v, controller %v; want %+v and 1", c.Voters, c.Controller, want)
		}
		if want := []predict.Group{{Name: "workers", Partition: 0}}; !slices.Equal(c.Groups, want) {
			t.Errorf("got groups %+v, want %+v", c.Groups, want)
		}
		if len(c.Partitions) != 4 {
			t.Fatalf("got partitions %+v, want 4", c.Partitions)
		}
		lossy, orders := c.Partitions[1], c.Partitions[3]
		if !lossy.Unclean || lossy.MinISR != 2 || orders.Unclean || orders.MinISR != 1 {
			t.Errorf("got %+v and %+v, want unclean with min ISR 2, and clean with min ISR 1", lossy, orders)
		}
		if !slices.Equal(orders.FailedReplicas, []int32{1}) || len(c.Partitions[2].FailedReplicas) > 0 {
			t.Errorf("got %+v and %+v, want failed replica 1 in the first only", orders, c.Partitions[2])
		}
	})
}

// KRaft before 3.9 never holds unclean elections, whatever the configuration (see
// ConfigurationControlManager in Kafka 3.7 and 3.8). Those versions support DescribeQuorum up to v1.
func TestOldControllersHoldNoUncleanElections(t *testing.T) {
	for name, test := range map[string]struct {
		version int16
		unclean bool
		codes   []inspect.Code
	}{
		"3.8": {1, false, []inspect.Code{inspect.CodeUnsupported}},
		"3.9": {2, true, []inspect.Code{}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newElectionFakeUpTo(t, test.version, 0)
				answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
				if err != nil {
					t.Fatal(err)
				}
				for _, p := range answer.Data.Partitions {
					if want := test.unclean && p.Topic == "lossy"; p.Unclean != want {
						t.Errorf("unclean elections of %s: %v, want %v", p.Topic, p.Unclean, want)
					}
				}
				if got := codes(answer.Warnings); !slices.Equal(got, test.codes) {
					t.Errorf("got warnings %+v, want %v", answer.Warnings, test.codes)
				}
			})
		})
	}
}

func TestSilentVoterWithoutAControllerTimestamp(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t)
		kafkatest.ServeQuorum(t, fake, quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
			for i, at := range []int64{80_000, -1, 99_000} {
				p.CurrentVoters[i].LastFetchTimestamp = at
			}
		}))
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		if err != nil || len(answer.Data.Voters) != 3 {
			t.Fatalf("got error %v, answer %+v; want 3 voters", err, answer)
		}
		for _, voter := range answer.Data.Voters {
			if voter.Down != (voter.ID == 3) {
				t.Errorf("got voters %+v, want only 3 down", answer.Data.Voters)
			}
		}
	})
}

// A voter is up only if it keeps fetching. Node 7 is a fenced broker, and node 9 a dedicated controller.
func TestVotersAreUpIfTheyKeepFetching(t *testing.T) {
	for name, voter := range map[string]struct {
		id             int32
		fetches, moves bool // it keeps fetching; the controller fails over
		isParked       bool // the controller completes its last fetch later
		before         int64
		down           bool
	}{
		"that fetches":                           {id: 7, fetches: true},
		"that fetches from another controller":   {id: 7, fetches: true, moves: true},
		"that has just died":                     {id: 7, down: true},
		"that has just exited":                   {id: 7, isParked: true, down: true},
		"that has just died with the controller": {id: 7, moves: true, down: true},
		"that died before the broker was fenced": {id: 7, before: 5_000, down: true},
		"that resumes fetching too late":         {id: 7, before: 2_500, fetches: true, down: true},
		"dedicated, that fetches":                {id: 9, fetches: true},
		"dedicated, that has just exited":        {id: 9, isParked: true, down: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newElectionFake(t, 0, func(fake *kafkatest.Cluster) {
					began, now := time.Now(), int64(1_000_000)
					fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
						fake.KeepControl()
						passed := time.Since(began).Milliseconds()
						again := passed > 600
						answer := quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
							p.LeaderID, p.LeaderEpoch = 1, 4
							at := now - voter.before - 100
							clock := now + passed
							if again && voter.moves {
								p.LeaderID, p.LeaderEpoch = 2, 5
								clock -= 70_000
								at -= 70_000
							}
							if voter.fetches {
								at += passed / 300 * 300
							}
							if voter.isParked && passed >= 300 {
								at += 300
							}
							for i, v := range []int64{clock, clock, at} {
								p.CurrentVoters[i].ReplicaID, p.CurrentVoters[i].LastFetchTimestamp = []int32{1, 2, voter.id}[i], v
							}
						})
						answer.Version = req.GetVersion()
						return answer, nil, true
					})
				})
				answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
				if want := []predict.Voter{{ID: 1}, {ID: 2}, {ID: voter.id, Down: voter.down, Unconfirmed: voter.id == 7 && !voter.down}}; err != nil || !slices.Equal(answer.Data.Voters, want) {
					t.Errorf("got error %v, voters %+v, errors %+v; want %+v", err, answer.Data.Voters, answer.Errors, want)
				}
			})
		})
	}
}

func TestElectionStateFollowsAChangeOfController(t *testing.T) {
	for name, hasExited := range map[string]bool{"that has exited": true, "that is a follower now": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newElectionFake(t, 0, func(fake *kafkatest.Cluster) {
					began := time.Now()
					fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
						fake.KeepControl()
						passed := time.Since(began)
						answer := quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
							for i, id := range []int32{1, 2, 9} {
								p.CurrentVoters[i].ReplicaID, p.CurrentVoters[i].LogEndOffset = id, 100
								p.CurrentVoters[i].LastFetchTimestamp = 1_000_000 + passed.Milliseconds()
							}
							if passed < 300*time.Millisecond {
								p.LeaderID, p.LeaderEpoch = 9, 4
								return
							}
							p.LeaderID, p.LeaderEpoch = 2, 5
							if hasExited {
								p.CurrentVoters[2].LastFetchTimestamp = -1
							}
						})
						answer.Version = req.GetVersion()
						return answer, nil, true
					})
				})
				answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
				if err != nil || answer.Err() != nil {
					t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
				}
				if want := []predict.Voter{{ID: 1}, {ID: 2}, {ID: 9, Down: hasExited}}; !slices.Equal(answer.Data.Voters, want) {
					t.Errorf("got voters %+v, want %+v", answer.Data.Voters, want)
				}
				if got := *answer.Data.Controller; got != 2 {
					t.Errorf("got controller %d, want 2", got)
				}
			})
		})
	}
}

func TestElectionStateNamesAControllerThatStopsResponding(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, 0, func(fake *kafkatest.Cluster) {
			began := time.Now()
			fake.ControlKey(int16(kmsg.DescribeQuorum), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				answer := quorumResponse(func(response *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
					p.LeaderID, p.LeaderEpoch = 9, 4
					for i, id := range []int32{1, 2, 9} {
						p.CurrentVoters[i].ReplicaID = id
						p.CurrentVoters[i].LastFetchTimestamp = 1_000_000
					}
					if time.Since(began) > 300*time.Millisecond {
						response.ErrorCode = kerr.RequestTimedOut.Code
					}
				})
				answer.Version = req.GetVersion()
				return answer, nil, true
			})
		})
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		isController := func(p inspect.Problem) bool { return p.Target == "node 9" }
		if err != nil || !slices.ContainsFunc(answer.Errors, isController) {
			t.Errorf("got error %v, errors %+v; want only errors, one of them for node 9", err, answer.Errors)
		}
	})
}

func TestElectionStateWithoutGroups(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, 0)
		joinGroup(t, fake, "workers", 1)
		fake.ControlKey(int16(kmsg.ListGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
			t.Error("got a ListGroups request, want none")
			return nil, nil, false
		})
		answer, err := inspect.New(newClient(t, fake), inspect.SkipGroups()).ElectionState(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Data.Groups) > 0 || len(answer.Data.Partitions) != 4 {
			t.Errorf("got error %v, answer %+v; want 4 partitions, no groups and no errors", err, answer)
		}
	})
}

// doubtsOnlyTheSpares reports whether errs are those of stopping broker 0 of newElectionFake, where both
// partitions of orders lack a replica.
func doubtsOnlyTheSpares(errs []inspect.Problem) bool {
	const want = `2 partitions would keep only one in-sync replica ("orders-0", "orders-1"); wait until nodes 1, 7 are up and in sync`
	return len(errs) == 1 && errs[0].Code == inspect.CodeUnconfirmed && errs[0].Message == want
}

func TestPredictUsesTheClusterState(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, 0)
		joinGroup(t, fake, "workers", 1)
		answer, err := inspect.New(newClient(t, fake)).Predict(testContext(t), predict.Stop(0))
		if err != nil || !doubtsOnlyTheSpares(answer.Errors) {
			t.Fatalf("got error %v, errors %+v; want only the advice to wait for brokers 1 and 7", err, answer.Errors)
		}
		got := map[string]int32{}
		for _, p := range answer.Data.Partitions {
			if *p.From != 0 || p.To == nil {
				t.Fatalf("got change %+v, want one from broker 0 to a new leader", p)
			}
			got[p.Topic+" by "+string(p.Reason)] = *p.To
		}
		if len(got) != 3 || got[offsetsTopic+" by in-sync"] != 1 || got["lossy by unclean"] != 2 || got["orders by in-sync"] != 2 {
			t.Errorf("got leaders %v, want 1 for __consumer_offsets, and 2 for lossy (unclean) and orders", got)
		}
		if c := answer.Data.Coordinators; len(c) != 1 || c[0].Group != "workers" || *c[0].To != 1 {
			t.Errorf("got coordinators %+v, want workers moving to broker 1", c)
		}
		// Voter 9 is already down, so stopping 0 loses the majority.
		if q := answer.Data.Controller.Quorum; *q.Kept || *q.Majority != 2 || !slices.Equal(q.Up, []int32{1}) {
			t.Errorf("got quorum %+v, want the majority of 2 lost, with only voter 1 up", q)
		}

		answer, err = inspect.New(newClient(t, fake)).Predict(testContext(t), predict.Crash(4))
		if !errors.Is(err, predict.ErrUnknownNode) || answer.Data.Partitions != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeNodeNotFound ||
			!strings.Contains(answer.Errors[0].Message, "no such node as 4; choose from 0, 1, 2, 7, 9") {
			t.Errorf("unknown node: got error %v, answer %+v; want no prediction and NODE_NOT_FOUND with the choices", err, answer)
		}

		answer, err = inspect.New(newClient(t, fake)).Predict(testContext(t), predict.Crash(7), predict.Return(1))
		if err != nil || answer.Err() != nil || len(answer.Warnings) != 2 || answer.Warnings[0].Code != inspect.CodeNoEffect ||
			answer.Warnings[0].Message != "node 7 is already down, so stopping it has no effect" || answer.Warnings[1].Message != "node 1 is already up, so its return has no effect" {
			t.Errorf("steps without effect: got error %v, answer %+v; want a NO_EFFECT warning for each", err, answer)
		}
	})
}

func TestPredictRolling(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, 0)
		answer, err := inspect.New(newClient(t, fake)).PredictRolling(testContext(t), predict.Stop(0), predict.Stop(7), predict.Stop(1))
		if err != nil || !doubtsOnlyTheSpares(answer.Errors) || len(answer.Data.Rounds) != 3 || len(answer.Data.Rounds[0].Partitions) != 4 || len(answer.Data.Rounds[1].Nodes) != 0 {
			t.Fatalf("got error %v, answer %+v; want 3 steps, the first moving 4 partitions and the second without nodes", err, answer)
		}
		if len(answer.Warnings) != 1 || answer.Warnings[0].Message != "node 7 is already down, so stopping it has no effect" {
			t.Errorf("got warnings %+v, want one that node 7 is already down", answer.Warnings)
		}
		answer, err = inspect.New(newClient(t, fake)).PredictRolling(testContext(t), predict.Stop(0), predict.Stop(4))
		if !errors.Is(err, predict.ErrUnknownNode) || answer.Data.Rounds != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeNodeNotFound {
			t.Errorf("unknown node: got error %v, answer %+v; want no prediction and NODE_NOT_FOUND", err, answer)
		}
	})
}

func TestPredictWarnsOfReassignments(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, 0)
		fake.ControlKey(int16(kmsg.ListPartitionReassignments), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
			topic := kmsg.NewListPartitionReassignmentsResponseTopic()
			partition := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
			topic.Topic, topic.Partitions = "orders", append(topic.Partitions, partition)
			resp.Topics = append(resp.Topics, topic)
			return resp, nil, true
		})
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		if err != nil || answer.Err() != nil || len(answer.Warnings) != 1 || answer.Warnings[0].Code != inspect.CodeReassigning || !strings.Contains(answer.Warnings[0].Message, `"orders-0"`) {
			t.Errorf("got error %v, errors %+v, warnings %+v; want one REASSIGNING warning for orders-0", err, answer.Errors, answer.Warnings)
		}
	})
}

func TestPredictReportsUnpredictableCoordinators(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders", offsetsTopic))
		joinGroup(t, fake, "workers", 1)
		describePartitions(fake, func(*kmsg.DescribeTopicPartitionsResponse) {}) // no partition is visible
		hideOffsetsTopic(fake)
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		if err != nil || len(answer.Data.Groups) > 0 {
			t.Fatalf("got error %v, data %+v; want no groups", err, answer.Data)
		}
		if !slices.ContainsFunc(answer.Errors, func(p inspect.Problem) bool {
			return p.Code == inspect.CodeNotAuthorized && p.Target == offsetsTopic && strings.Contains(p.Message, "coordinators of 1 groups")
		}) {
			t.Errorf("got errors %+v, want NOT_AUTHORIZED for the coordinator of 1 group", answer.Errors)
		}
	})
}

// Pagination fails after 3 of the 5 partitions of __consumer_offsets. Groups must still be hashed
// modulo 5.
func TestPredictPlacesGroupsWithMissingPartitions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(5, offsetsTopic))
		near, far := "group-0", "group-0"
		for i := 0; inspect.OffsetsPartition(near, 5) != 2 || inspect.OffsetsPartition(near, 3) == 2; i++ {
			near = fmt.Sprintf("group-%d", i)
		}
		for i := 0; inspect.OffsetsPartition(far, 5) != 4; i++ {
			far = fmt.Sprintf("group-%d", i)
		}
		joinGroup(t, fake, near, 1)
		joinGroup(t, fake, far, 1)
		fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic, topic.IsInternal = new(offsetsTopic), true
			if req.(*kmsg.DescribeTopicPartitionsRequest).Cursor == nil {
				for number := range int32(3) {
					p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
					p.Partition, p.LeaderID, p.Replicas, p.ISR = number, 0, []int32{0, 1}, []int32{0, 1}
					topic.Partitions = append(topic.Partitions, p)
				}
			}
			resp.Topics = append(resp.Topics, topic)
			// On the second page, this cursor does not advance.
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: offsetsTopic, Partition: 3}
			return resp, nil, true
		})
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		if want := []predict.Group{{Name: near, Partition: 2}}; err != nil || !slices.Equal(answer.Data.Groups, want) {
			t.Fatalf("%v, %+v, want %+v", err, answer.Data.Groups, want)
		}
		if !slices.ContainsFunc(answer.Errors, func(p inspect.Problem) bool {
			return p.Target == offsetsTopic && strings.Contains(p.Message, "coordinators of 1 groups, \""+far+"\": their partitions of __consumer_offsets were not read")
		}) {
			t.Errorf("got errors %+v, want one that the partition of %s was not read", answer.Errors, far)
		}
	})
}

func TestPredictReportsItsAssumptions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newElectionFake(t, kerr.ClusterAuthorizationFailed.Code)
		fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
			for _, requested := range req.(*kmsg.DescribeConfigsRequest).Resources {
				resource := kmsg.NewDescribeConfigsResponseResource()
				resource.ResourceName, resource.ErrorCode = requested.ResourceName, kerr.TopicAuthorizationFailed.Code
				resp.Resources = append(resp.Resources, resource)
			}
			return resp, nil, true
		})
		answer, err := inspect.New(newClient(t, fake)).Predict(testContext(t), predict.Crash(0))
		if err != nil || len(answer.Data.Partitions) != 4 || answer.Data.Controller.Quorum.Kept != nil {
			t.Fatalf("got error %v, answer %+v; want 4 partitions and an unknown quorum", err, answer)
		}
		if len(answer.Errors) != 2 || !strings.Contains(answer.Errors[0].Message, "assume that the controller quorum keeps its majority") ||
			!strings.Contains(answer.Errors[1].Message, "DESCRIBE_CONFIGS") || answer.Data.UnderMinISR != nil {
			t.Errorf("got errors %+v and %+v, want one for the quorum, one for the configs, and no UnderMinISR", answer.Errors, answer.Data.UnderMinISR)
		}
	})
}

// Voter 9 is a dedicated controller, which does not have the brokers' own settings.
func TestPredictDoubtsUncleanElectionsThatOnlyABrokerAllows(t *testing.T) {
	for source, want := range map[kmsg.ConfigSource][]int32{
		kmsg.ConfigSourceStaticBrokerConfig:         {predict.NoLeader},
		kmsg.ConfigSourceDynamicBrokerConfig:        {predict.NoLeader},
		kmsg.ConfigSourceDynamicDefaultBrokerConfig: {},
		kmsg.ConfigSourceDynamicTopicConfig:         {},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newElectionFake(t, 0)
			fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
				for _, requested := range req.(*kmsg.DescribeConfigsRequest).Resources {
					resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
						ResourceName: requested.ResourceName,
						Configs: []kmsg.DescribeConfigsResponseResourceConfig{
							{Name: "min.insync.replicas", Value: new("1")},
							{Name: "unclean.leader.election.enable", Value: new("true"), Source: source},
						},
					})
				}
				return resp, nil, true
			})
			answer, err := inspect.New(newClient(t, fake)).Predict(testContext(t), predict.Stop(0))
			if err != nil || !doubtsOnlyTheSpares(answer.Errors) {
				t.Fatal(err, answer.Errors)
			}
			if got := answer.Data.Partitions[1]; got.Topic != "lossy" || got.Reason != predict.RuleUnclean || !slices.Equal(got.Alternatives, want) {
				t.Errorf("%v: got %+v, want an unclean election with the alternatives %v", source, got, want)
			}
		})
	}
}

// BenchmarkPredict predicts the crash of one of three brokers, with 100,000 partitions and 10,000
// groups. live-MiB is the heap that the answer retains.
func BenchmarkPredict(b *testing.B) {
	fake := newFake(b, kfake.SeedTopics(50, offsetsTopic))
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if req.(*kmsg.DescribeTopicPartitionsRequest).Cursor != nil {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
		topic.Topic, topic.IsInternal = new(offsetsTopic), true
		for number := range int32(50) {
			p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			p.Partition, p.LeaderID, p.Replicas = number, number%3, []int32{number % 3, (number + 1) % 3, (number + 2) % 3}
			p.ISR, p.EligibleLeaderReplicas, p.LastKnownELR = p.Replicas, []int32{}, []int32{}
			topic.Partitions = append(topic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, topic)
		resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: "topic-00000"}
		return resp, nil, true
	})
	serveManyPartitions(fake, func() {})
	fake.ControlKey(int16(kmsg.ListGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
		for i := range 10_000 {
			group := kmsg.NewListGroupsResponseGroup()
			group.Group = fmt.Sprintf("group-%d", i)
			resp.Groups = append(resp.Groups, group)
		}
		return resp, nil, true
	})
	in := inspect.New(newClient(b, fake))
	before := liveHeap()
	var answer inspect.Answer[predict.Outcome]
	for b.Loop() {
		var err error
		if answer, err = in.Predict(b.Context(), predict.Crash(1)); err != nil || len(answer.Data.After.Partitions) != manyTopics*manyOfEach+50 || len(answer.Data.After.Groups) != 10_000 {
			b.Fatalf("got %d partitions, %d groups, error %v; want %d and 10000", len(answer.Data.After.Partitions), len(answer.Data.After.Groups), err, manyTopics*manyOfEach+50)
		}
	}
	b.ReportMetric(mib(liveHeap()-before), "live-MiB")
	runtime.KeepAlive(answer)
}
