package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// duringOutage returns a cluster with the group "healthy".
func duringOutage(t *testing.T, outage kafkatest.OffsetsOutage) *kafkatest.Cluster {
	t.Helper()
	fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
	commit(t, fake, "healthy", "orders", 0)
	outage.Begin(t, fake)
	return fake
}

func TestOfflineOffsetsMakeAListingPartial(t *testing.T) {
	for want, replicas := range map[string]map[int32][]int32{
		"__consumer_offsets-3 has no leader; restore broker 7":                                          {3: {7}},
		"partitions 1, 3 of __consumer_offsets have no leader; restore the replicas on brokers 7, 8, 9": {3: {8, 7}, 1: {9, 8}},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := duringOutage(t, kafkatest.OffsetsOutage{Replicas: replicas})
			answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true})
			if err != nil || len(answer.Data) != 1 || len(answer.Errors) != 1 {
				t.Fatalf("got %+v, %v; want the healthy group, one problem and a nil error", answer, err)
			}
			if p := answer.Errors[0]; p.Code != inspect.CodeNoLeader || p.Target != offsetsTopic || !strings.Contains(p.Message, want) {
				t.Errorf("got %#v, want no leader for %s, with %q", p, offsetsTopic, want)
			}
		})
	}
}

func TestOfflineOffsetsAffectOnlyTheirNamedGroups(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		partition := inspect.OffsetsPartition("lost", 50)
		fake := duringOutage(t, kafkatest.OffsetsOutage{Replicas: map[int32][]int32{partition: {7}}, Groups: []string{"lost", "moving"}})
		in := inspect.New(newClient(t, fake))
		answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true}, "healthy")
		if err != nil || len(answer.Data) != 1 || len(answer.Errors)+len(answer.Warnings) > 0 {
			t.Errorf("got %+v, %v; want the healthy group without problems", answer, err)
		}
		for group, want := range map[string]string{"lost": fmt.Sprintf("%s-%d has no leader", offsetsTopic, partition), "moving": "try again"} {
			answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{}, group)
			if err != nil || !slices.Equal(codes(answer.Errors), []inspect.Code{"COORDINATOR_NOT_AVAILABLE"}) {
				t.Fatalf("%s: got %v, %v; want COORDINATOR_NOT_AVAILABLE and a nil error", group, answer.Errors, err)
			}
			if p := answer.Errors[0]; !errors.Is(p, kerr.CoordinatorNotAvailable) || !strings.Contains(p.Message, want) {
				t.Errorf("%s: got %#v, want the broker's error and %q", group, p, want)
			}
		}
	})
}

func TestOfflineOffsetsAreNotAssumedOfAnInvisibleTopic(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *kafkatest.Cluster){
		"absent":    func(*testing.T, *kafkatest.Cluster) {},
		"concealed": func(t *testing.T, fake *kafkatest.Cluster) { commit(t, fake, "healthy", "orders", 0) },
		"denied":    func(_ *testing.T, fake *kafkatest.Cluster) { hideOffsetsTopic(fake) },
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.SeedTopics(1, "orders"))
			prepare(t, fake)
			answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{})
			if err != nil || len(answer.Errors) > 0 {
				t.Errorf("%s: got %v, %v; want no errors", name, answer.Errors, err)
			}
		})
	}
}

func TestOfflineOffsetsWarnOfIncompletePredictions(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := duringOutage(t, kafkatest.OffsetsOutage{Replicas: map[int32][]int32{3: {7}}})
		answer, err := inspect.New(newClient(t, fake)).ElectionState(testContext(t))
		if err != nil || !slices.Contains(codes(answer.Warnings), inspect.CodeNoLeader) {
			t.Errorf("got %v, %v; want the warning %s", answer.Warnings, err, inspect.CodeNoLeader)
		}
	})
}
