package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// If one of three brokers hangs, disconnects or returns garbage, only its own data is missing, and
// the deadline is met.
func TestAFaultyBrokerAffectsOnlyItsOwnData(t *testing.T) {
	const bad = 1
	faults := map[string]func(*kafkatest.Cluster) (kmsg.Response, error){
		"silent":  func(*kafkatest.Cluster) (kmsg.Response, error) { return nil, nil },
		"closing": func(*kafkatest.Cluster) (kmsg.Response, error) { return nil, errors.New("closed by the test") },
		"garbage": func(fake *kafkatest.Cluster) (kmsg.Response, error) {
			garbage := kmsg.NewPtrMetadataResponse()
			garbage.ClusterID = new(strings.Repeat("\xff\x7f", 500))
			return garbage, nil
		},
	}
	for _, key := range []kmsg.Key{kmsg.ListGroups, kmsg.DescribeGroups, kmsg.OffsetFetch, kmsg.ListOffsets, kmsg.Fetch} {
		for name, fault := range faults {
			t.Run(fmt.Sprintf("%s of %s", name, key.Name()), func(t *testing.T) {
				t.Parallel()
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					fake := newFake(t, kfake.SeedTopics(40, "orders"), kfake.SeedTopics(50, offsetsTopic))
					var groups []string
					good := 0
					for i := range 12 {
						group := fmt.Sprintf("group-%d", i)
						commit(t, fake, group, "orders", make([]int64, 40)...)
						groups = append(groups, group)
						if fake.CoordinatorFor(group) != bad {
							good++
						}
					}
					fake.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
						fake.KeepControl()
						if fake.CurrentNode() != bad {
							return nil, nil, false
						}
						resp, err := fault(fake)
						return resp, err, true
					})
					client := newClient(t, fake, kgo.RequestRetries(1), kgo.RequestTimeoutOverhead(time.Second), kgo.RetryTimeout(time.Second))
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					start := time.Now()
					answer, err := inspect.New(client, inspect.LogBudget(0, 0, 500*time.Millisecond)).DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true}, groups...)
					if took := time.Since(start); took > 10*time.Second {
						t.Errorf("took %v, want at most 10s", took)
					}
					if err != nil {
						t.Fatal(err)
					}
					complete := 0
					for _, g := range answer.Data {
						if g.Lag != nil && len(g.Lag.Partitions) > 0 && g.Coordinator != nil && *g.Coordinator != bad {
							complete++
						}
					}
					if complete != good {
						t.Errorf("got lag for %d groups on healthy coordinators, want %d; errors %v", complete, good, answer.Errors)
					}
					problems := append(slices.Clone(answer.Errors), answer.Warnings...)
					if key != kmsg.Fetch && key != kmsg.ListGroups && len(answer.Errors) == 0 {
						t.Errorf("got no errors, want at least one; warnings %+v", answer.Warnings)
					}
					for _, p := range problems {
						if p.Message == "" || p.Target == "" || !slices.Contains([]inspect.Code{inspect.CodeTimeout, inspect.CodeUnreachable, inspect.CodeRequestFailed, inspect.CodeRecordNotFound}, p.Code) {
							t.Errorf("got %s for %q: %s; want a timeout or request failure with a target and a message", p.Code, p.Target, p.Message)
						}
					}
				})
			})
		}
	}
}
