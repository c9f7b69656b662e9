package scenarios

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// readersOf returns the names of the groups that DescribeGroups selects, and its errors.
func readersOf(t *testing.T, fake *kafkatest.Cluster, details inspect.GroupDetails) ([]string, []inspect.Problem) {
	t.Helper()
	answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), details)
	if err != nil {
		t.Fatal(err)
	}
	names := []string{}
	for _, g := range answer.Data {
		names = append(names, g.Group)
	}
	return names, answer.Errors
}

func TestConsumersOfATopic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders", "other", "unread"), kfake.SeedTopics(50, offsetsTopic))
		joinGroup(t, fake, "classic", 1)
		joinGroup(t, fake, "modern", 1, kgo.ServerSideBalancer())
		commit(t, fake, "stopped", "orders", 0)
		commit(t, fake, "elsewhere", "other", 0)
		for topic, want := range map[string][]string{
			"orders": {"classic", "modern", "stopped"}, "other": {"elsewhere"}, "unread": {},
		} {
			got, problems := readersOf(t, fake, inspect.GroupDetails{Topic: topic})
			if !slices.Equal(got, want) || len(problems) > 0 {
				t.Errorf("%s is read by %v, want %v; %v", topic, got, want, problems)
			}
		}
		if got, problems := readersOf(t, fake, inspect.GroupDetails{Topic: "none"}); len(got) > 0 || !slices.Equal(codes(problems), []inspect.Code{inspect.CodeTopicNotFound}) {
			t.Errorf("absent topic: got groups %v, problems %v; want none and TOPIC_NOT_FOUND", got, problems)
		}
	})
}

// A group that may consume the topic is reported as an error, neither listed nor silently omitted.
func TestUndeterminedConsumersAreReported(t *testing.T) {
	for name, test := range map[string]struct {
		fault   kfake.Fault
		want    []string // a group with members is matched by its assignment
		message string
	}{
		"commits are hidden":  {kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed, Count: -1}, []string{"working"}, `"stopped"`},
		"the topic is hidden": {kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1}, []string{"stopped", "working"}, `DESCRIBE on the topic "orders"`},
		"members are unknown": {kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Group: "working", Err: kerr.CoordinatorLoadInProgress, Count: -1}, []string{"stopped"}, `"working"`},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
				joinGroup(t, fake, "working", 1, kgo.DisableAutoCommit())
				commit(t, fake, "stopped", "orders", 0)
				fake.Fault(test.fault)
				got, problems := readersOf(t, fake, inspect.GroupDetails{Topic: "orders"})
				if !slices.Equal(got, test.want) {
					t.Errorf("read by %v, want %v", got, test.want)
				}
				if len(problems) != 1 || !strings.Contains(problems[0].Message, test.message) {
					t.Errorf("problems %v, want one with %s", problems, test.message)
				}
			})
		})
	}
}
