package act_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// hiddenTopic is a topic that the client is not authorized to describe.
const hiddenTopic = "secrets"

// newCluster returns an actor for a fake cluster in which orders-0 is led by
// its second replica, orders-1 by its first, and orders-2 is offline. If many
// is given, there are that many partitions like orders-0 instead. answer
// handles each ElectLeaders request.
func newCluster(t *testing.T, answer func(*kmsg.ElectLeadersRequest, *kmsg.ElectLeadersResponse), many ...int) (*act.Actor, *atomic.Int32) {
	t.Helper()
	fake, elected := newFake(t, answer, many...)
	return act.New(fake.NewClient(t)), elected
}

// newFake is like newCluster, but returns the cluster.
func newFake(t *testing.T, answer func(*kmsg.ElectLeadersRequest, *kmsg.ElectLeadersResponse), many ...int) (*kafkatest.Cluster, *atomic.Int32) {
	t.Helper()
	fake := kafkatest.NewCluster(t, kfake.SeedTopics(3, "orders"))
	var elected atomic.Int32 // ElectLeaders requests received
	fake.ControlKey(int16(kmsg.ElectLeaders), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		elected.Add(1)
		resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
		answer(req.(*kmsg.ElectLeadersRequest), resp)
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.DescribeTopicPartitions), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
		topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
		topic.Topic = new("orders")
		leaders := []int32{1, 0, -1}
		if elected.Load() > 0 {
			leaders = []int32{0, 0, 2}
		}
		rows := [][]int32{{0, 1}, {0, 1}, {}}
		if len(many) > 0 {
			rows = slices.Repeat(rows[:1], many[0])
			leaders = slices.Repeat(leaders[:1], many[0])
		}
		for i, isr := range rows {
			p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
			p.Partition, p.LeaderID, p.Replicas, p.ISR = int32(i), leaders[i], []int32{0, 1}, isr
			p.EligibleLeaderReplicas, p.LastKnownELR = []int32{}, []int32{}
			if len(isr) == 0 {
				p.Replicas, p.OfflineReplicas = []int32{9, 2}, []int32{9}
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, topic)
		for _, requested := range req.(*kmsg.DescribeTopicPartitionsRequest).Topics {
			if requested.Topic == hiddenTopic {
				hidden := kmsg.NewDescribeTopicPartitionsResponseTopic()
				hidden.Topic, hidden.ErrorCode = new(hiddenTopic), kerr.TopicAuthorizationFailed.Code
				resp.Topics = append(resp.Topics, hidden)
			}
		}
		return resp, nil, true
	})
	return fake, &elected
}

// grant responds with success for every requested partition.
func grant(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
	for _, requested := range req.Topics {
		topic := kmsg.NewElectLeadersResponseTopic()
		topic.Topic = requested.Topic
		for _, number := range requested.Partitions {
			p := kmsg.NewElectLeadersResponseTopicPartition()
			p.Partition = number
			topic.Partitions = append(topic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, topic)
	}
}

func orders(numbers ...int32) []predict.TopicPartition {
	var all []predict.TopicPartition
	for _, number := range numbers {
		all = append(all, predict.TopicPartition{Topic: "orders", Partition: number})
	}
	return all
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func TestPreviewChangesNothing(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, elected := newCluster(t, grant)
		for _, partitions := range [][]predict.TopicPartition{nil, orders(predict.AllPartitions), orders(2, 0)} {
			answer, err := actor.Preview(within(t, 10*time.Second), act.Unclean(""), partitions...)
			if err != nil || answer.Err() != nil {
				t.Fatalf("got errors %v and %v, want none", err, answer.Err())
			}
			row := answer.Data[0]
			if row.String() != "orders-2" || row.From != nil || *row.Predicted != 2 || row.Reason != predict.RuleUnclean || row.Result != predict.ElectionDone || row.Done || row.To != nil {
				t.Errorf("got row %+v, want orders-2 predicted to elect broker 2 uncleanly, and not done", row)
			}
			if named := len(partitions) == 2; named != (len(answer.Data) == 2) {
				t.Errorf("got %d rows for %v, want a row for each named partition, or only for the offline one", len(answer.Data), partitions)
			}
		}
		if elected.Load() > 0 {
			t.Error("got an ElectLeaders request from a preview, want none")
		}
	})
}

func TestUncleanElectionRequiresConsent(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, elected := newCluster(t, grant)
		for _, consent := range []act.Consent{"", "yes"} {
			answer, err := actor.Elect(within(t, 10*time.Second), act.Unclean(consent), orders(2)...)
			if problem, ok := errors.AsType[inspect.Problem](err); !ok || problem.Code != act.CodeConsent || !errors.Is(err, act.ErrConsent) || len(answer.Errors) != 1 {
				t.Errorf("consent %q: got %v, %+v, want ErrConsent", consent, err, answer)
			}
		}
		if elected.Load() > 0 {
			t.Fatal("got an ElectLeaders request without consent, want none")
		}
		answer, err := actor.Elect(within(t, 10*time.Second), act.Unclean(act.RecordsMayBeLost))
		if err != nil || answer.Err() != nil || len(answer.Data) != 1 || !answer.Data[0].Done || *answer.Data[0].To != 2 {
			t.Errorf("got %v, %+v, want broker 2 elected", err, answer)
		}
	})
}

func TestElectRequestsOnlyNeededPartitions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		var requested []int32
		actor, _ := newCluster(t, func(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
			for _, topic := range req.Topics {
				requested = append(requested, topic.Partitions...)
			}
			grant(req, resp)
		})
		answer, err := actor.Elect(within(t, 10*time.Second), act.Preferred(), orders(1, 0, 7)...)
		if err != nil || len(answer.Data) != 2 || !slices.Equal(requested, []int32{0}) {
			t.Fatalf("got error %v, requested partitions %v and %+v, want two rows and a request for partition 0 only", err, requested, answer)
		}
		if row := answer.Data[0]; row.Partition != 1 || row.Done || row.Result != predict.ElectionNotNeeded {
			t.Errorf("got row %+v, want partition 1 with ELECTION_NOT_NEEDED", row)
		}
		if row := answer.Data[1]; *row.From != 1 || *row.To != 0 || !row.Done || row.Reason != predict.RulePreferred {
			t.Errorf("got row %+v, want a preferred election from broker 1 to 0", row)
		}
		if len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeTopicNotFound || answer.Errors[0].Target != "orders-7" {
			t.Errorf("got errors %+v, want TOPIC_NOT_FOUND for orders-7", answer.Errors)
		}
	})
}

func TestElectReportsRejections(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, _ := newCluster(t, func(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
			grant(req, resp)
			resp.Topics[0].Partitions[0].ErrorCode = kerr.PreferredLeaderNotAvailable.Code
			stray := kmsg.NewElectLeadersResponseTopic()
			stray.Topic, stray.Partitions = "nobody asked", resp.Topics[0].Partitions
			resp.Topics = append(resp.Topics, stray)
		})
		answer, err := actor.Elect(within(t, 10*time.Second), act.Preferred(), orders(0)...)
		if err != nil || len(answer.Data) != 1 || answer.Data[0].Result != predict.ElectionPreferredUnavailable || len(answer.Errors) != 1 || !strings.Contains(answer.Errors[0].Message, "stays with broker 1") {
			t.Errorf("got %v, %+v, want one row and one error for the unavailable preferred leader", err, answer)
		}

		actor, _ = newCluster(t, func(_ *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
			resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		})
		answer, err = actor.Elect(within(t, 10*time.Second), act.Preferred())
		if problem, ok := errors.AsType[inspect.Problem](err); !ok || problem.Code != inspect.CodeNotAuthorized || !strings.Contains(problem.Message, "ALTER on the cluster") || len(answer.Errors) != 1 {
			t.Errorf("got %v, %+v, want NOT_AUTHORIZED naming ALTER on the cluster", err, answer)
		}
		if len(answer.Data) == 0 || slices.ContainsFunc(answer.Data, func(row act.Election) bool { return row.Done || row.Result != "CLUSTER_AUTHORIZATION_FAILED" }) {
			t.Errorf("got rows %+v, want CLUSTER_AUTHORIZATION_FAILED in each", answer.Data)
		}
	})
}

// The brokers' metadata never reflects the election.
func TestElectWarnsOfUnpredictedLeader(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, elected := newCluster(t, grant)
		began := time.Now()
		elected.Store(-1) // the fake keeps reporting the old leaders
		answer, err := actor.Elect(within(t, 2*time.Second), act.Preferred(), orders(0)...)
		if err != nil || answer.Err() != nil || len(answer.Warnings) == 0 {
			t.Fatalf("got %v, %+v, want a warning and no error", err, answer)
		}
		last := answer.Warnings[len(answer.Warnings)-1]
		if last.Code != act.CodeNotAsPredicted || !strings.Contains(last.Message, "led by broker 1 after the election, but broker 0 was predicted") {
			t.Errorf("got warning %+v, want LEADER_NOT_AS_PREDICTED with brokers 1 and 0", last)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("Elect took %v, want at most 2s", took)
		}
	})
}

// One controller omits partitions from its response, and another fails the
// second of two requests.
func TestElectWithIncompleteResponses(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, elected := newCluster(t, func(*kmsg.ElectLeadersRequest, *kmsg.ElectLeadersResponse) {})
		elected.Store(-1) // nothing is elected
		answer, err := actor.Elect(within(t, 10*time.Second), act.Preferred(), orders(0, 1)...)
		if err != nil || len(answer.Data) != 2 || len(answer.Errors) != 1 || answer.Errors[0].Target != "orders-0" || !strings.Contains(answer.Errors[0].Message, "omits the preferred election of orders-0") {
			t.Fatalf("got %v, %+v, want two rows and an error that orders-0 was omitted", err, answer)
		}
		if row := answer.Data[0]; row.Done || row.Result != act.ResultUnknown || row.To == nil || *row.To != 1 {
			t.Errorf("got row %+v, want UNKNOWN with broker 1 still leading", row)
		}
		if row := answer.Data[1]; row.Result != predict.ElectionNotNeeded {
			t.Errorf("got row %+v, want ELECTION_NOT_NEEDED", row)
		}

		const many = 1001
		requests := 0
		actor, _ = newCluster(t, func(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
			if requests++; requests > 1 {
				resp.ErrorCode = kerr.NotController.Code
				return
			}
			grant(req, resp)
		}, many)
		answer, err = actor.Elect(within(t, 10*time.Second), act.Preferred())
		if err != nil || len(answer.Data) != many || len(answer.Errors) != 1 || answer.Errors[0].Code != "NOT_CONTROLLER" {
			t.Fatalf("got %v, %d rows and errors %+v, want 1001 rows and one NOT_CONTROLLER", err, len(answer.Data), answer.Errors)
		}
		if first, last := answer.Data[0], answer.Data[many-1]; !first.Done || first.Result != predict.ElectionDone || last.Done || last.Result != act.ResultUnknown {
			t.Errorf("got first row %+v and last row %+v, want ELECTED and UNKNOWN", first, last)
		}
	})
}

// An unauthorized topic is reported once, and not as missing.
func TestElectWithUnauthorizedTopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, elected := newCluster(t, grant)
		named := append(orders(0), predict.TopicPartition{Topic: hiddenTopic}, predict.TopicPartition{Topic: hiddenTopic, Partition: 1})
		for what, call := range map[string]func(context.Context, act.Kind, ...predict.TopicPartition) (inspect.Answer[[]act.Election], error){"preview": actor.Preview, "election": actor.Elect} {
			answer, err := call(within(t, 10*time.Second), act.Preferred(), named...)
			if err != nil || len(answer.Data) != 1 || answer.Data[0].Topic != "orders" {
				t.Errorf("%s: got %v, %+v, want one row for orders", what, err, answer.Data)
			}
			if len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeNotAuthorized || !strings.Contains(answer.Errors[0].Message, `DESCRIBE on the topic "secrets"`) {
				t.Errorf("%s: got errors %+v, want one NOT_AUTHORIZED for secrets", what, answer.Errors)
			}
		}
		if elected.Load() > 1 {
			t.Errorf("got %d ElectLeaders requests, want at most 1", elected.Load())
		}
	})
}

// A request that was never sent must not be reported as a malformed response.
func TestElectionThatTheClientDoesNotSend(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, elected := newFake(t, grant)
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.ElectLeaders), -1)
		_, err := act.New(fake.NewClient(t, kgo.MaxVersions(versions))).Elect(t.Context(), act.Preferred(), orders(0)...)
		problem, ok := errors.AsType[inspect.Problem](err)
		if !ok || problem.Code != inspect.CodeRequestFailed || strings.Contains(problem.Message, "is malformed") || !strings.Contains(problem.Message, "the outcome is unknown") {
			t.Errorf("got error %v, want REQUEST_FAILED with an unknown outcome", err)
		}
		if n := elected.Load(); n > 0 {
			t.Errorf("got %d ElectLeaders requests, want 0", n)
		}
	})
}

// ElectLeaders v0 (Kafka 2.2 and 2.3) has no election type, so it would run a
// preferred election instead. The Java client rejects this too.
func TestUncleanElectionIsRejectedOnOldBrokers(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake, elected := newFake(t, grant)
		versions := fake.NewClient(t)
		request := kmsg.NewPtrApiVersionsRequest()
		request.ClientSoftwareName, request.ClientSoftwareVersion = "test", "1"
		known, err := request.RequestWith(t.Context(), versions)
		if err != nil {
			t.Fatal(err)
		}
		for i := range known.ApiKeys {
			if known.ApiKeys[i].ApiKey == int16(kmsg.ElectLeaders) {
				known.ApiKeys[i].MaxVersion = 0
			}
		}
		fake.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			copied := *known
			copied.Version = req.GetVersion()
			return &copied, nil, true
		})
		actor := act.New(fake.NewClient(t))
		answer, err := actor.Elect(t.Context(), act.Unclean(act.RecordsMayBeLost), orders(2)...)
		if problem, ok := errors.AsType[inspect.Problem](err); !ok || problem.Code != inspect.CodeUnsupported {
			t.Errorf("got %v, %+v, want UNSUPPORTED", err, answer)
		}
		if len(answer.Data) != 1 || answer.Data[0].Result != "UNSUPPORTED_VERSION" {
			t.Errorf("got rows %+v, want one with UNSUPPORTED_VERSION", answer.Data)
		}
		if n := elected.Load(); n != 0 {
			t.Errorf("got %d ElectLeaders requests, want 0", n)
		}
		if _, err = actor.Elect(t.Context(), act.Preferred(), orders(0)...); err != nil {
			t.Error(err)
		}
	})
}

// holdUntilTimeout delays a response by the request's timeout and a round trip.
func holdUntilTimeout(req *kmsg.ElectLeadersRequest) {
	time.Sleep(time.Duration(req.TimeoutMillis+100) * time.Millisecond)
}

func TestElectReadsAResultThatIsHeldUntilTheRequestTimeout(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		actor, _ := newCluster(t, func(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
			holdUntilTimeout(req)
			grant(req, resp)
		})
		answer, err := actor.Elect(within(t, time.Minute), act.Preferred(), orders(0)...)
		if err != nil || answer.Data[0].Result != predict.ElectionDone {
			t.Errorf("got %v and %+v, want a completed election", err, answer.Data)
		}
		time.Sleep(time.Second) // for the broker to finish
	})
}

func TestElectReportsAnUnknownOutcomeAfterTheRequestTimeout(t *testing.T) {
	for _, perPartition := range []bool{false, true} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			actor, _ := newCluster(t, func(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
				holdUntilTimeout(req)
				grant(req, resp)
				if perPartition {
					resp.Topics[0].Partitions[0].ErrorCode = kerr.RequestTimedOut.Code
				} else {
					resp.ErrorCode = kerr.RequestTimedOut.Code
				}
			})
			answer, err := actor.Elect(within(t, time.Minute), act.Preferred(), orders(0)...)
			if !errors.Is(err, context.DeadlineExceeded) || answer.Errors[0].Code != inspect.CodeTimeout || answer.Data[0].Result != act.ResultUnknown {
				t.Errorf("per partition: %t; got %v and %+v, want a timeout and an unknown outcome", perPartition, err, answer)
			}
			time.Sleep(time.Second) // for the broker to finish
		})
	}
}

func TestElectGivesTheControllerMostOfTheRemainingTime(t *testing.T) {
	for remaining, want := range map[time.Duration]time.Duration{
		8 * time.Second: 7200 * time.Millisecond, // groupctl's default
		time.Minute:     30 * time.Second,
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			actor, _ := newCluster(t, func(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
				if got := time.Duration(req.TimeoutMillis) * time.Millisecond; got != want {
					t.Errorf("with %v left, got a request timeout of %v, want %v", remaining, got, want)
				}
				holdUntilTimeout(req)
				grant(req, resp)
			})
			answer, err := actor.Elect(within(t, remaining), act.Preferred(), orders(0)...)
			if err != nil || !answer.Data[0].Done {
				t.Errorf("with %v left, got %v and %+v, want a completed election", remaining, err, answer.Data)
			}
		})
	}
}
