package scenarios

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestCoordinatorsWithAConcealedOffsetsTopic(t *testing.T) {
	for name, denied := range map[string][]int32{"groups are listed": nil, "groups are not listed": {0, 1, 2}} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(1, "orders"))
				joinGroup(t, fake, "workers", 1)
				failListing(fake, kerr.ClusterAuthorizationFailed, denied...)
				sent := countFindCoordinator(fake)
				answer, err := inspect.New(newClient(t, fake)).Coordinators(testContext(t), "workers", "unused")
				if err != nil || answer.Err() != nil {
					t.Fatalf("got error %v, errors %v; want none", err, answer.Errors)
				}
				for _, row := range answer.Data {
					want := fake.CoordinatorFor(row.Name)
					if row.Coordinator == nil || *row.Coordinator != want || row.Agrees != nil {
						t.Errorf("got %+v, want the unverified coordinator %d", row, want)
					}
				}
				concealed := slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeOffsetsTopicConcealed})
				if !concealed || !strings.Contains(answer.Warnings[0].Message, "cannot verify the partition") {
					t.Errorf("got warnings %v, want one that names the unverified fields", answer.Warnings)
				}
				if n := sent.Load(); n != 0 {
					t.Errorf("got %d FindCoordinator requests, which could create the topic; want 0", n)
				}
			})
		})
	}
}

func TestCoordinatorsWithTooFewBrokers(t *testing.T) {
	const setting = "offsets.topic.replication.factor"
	create := []inspect.Option{inspect.CreateInternalTopics()}
	for name, test := range map[string]struct {
		replicas string // empty if unknown
		options  []inspect.Option
		want     string
	}{
		"read-only":       {"4", nil, setting + " is 4, but the number of live brokers is 3"},
		"creating":        {"4", create, setting + " is 4, but the number of live brokers is 3"},
		"unknown setting": {"", create, setting + " is at most 3"},
		"enough brokers":  {"3", nil, "--create-internal-topic"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t)
				fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1})
				fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
					resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
					resp.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
						{Name: "offsets.topic.num.partitions", Value: new("50")}, {Name: setting, Value: &test.replicas},
					}}}
					return resp, nil, true
				})
				answer, _ := inspect.New(newClient(t, fake), test.options...).Coordinators(testContext(t), "workers")
				if len(answer.Errors) != 1 || !strings.Contains(answer.Errors[0].Message, test.want) {
					t.Errorf("got errors %v, want one with %q", answer.Errors, test.want)
				}
			})
		})
	}
}
