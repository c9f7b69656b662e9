package scenarios

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// After startup, coordinators return transient errors until they have loaded their groups.
func TestACoordinatorThatIsNotReadyIsAwaited(t *testing.T) {
	t.Parallel()
	for _, transient := range []*kerr.Error{kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable} {
		for name, test := range map[string]struct {
			ready time.Duration
			codes []inspect.Code
		}{
			"ready in time": {8 * time.Second, []inspect.Code{}},
			"not ready":     {time.Hour, []inspect.Code{inspect.Code(transient.Message)}},
		} {
			t.Run(transient.Message+", "+name, func(t *testing.T) {
				t.Parallel()
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
					joinGroup(t, fake, "workers", 1)
					began := time.Now()
					fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
						fake.KeepControl()
						if time.Since(began) > test.ready {
							return nil, nil, false
						}
						resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
						for _, name := range req.(*kmsg.DescribeGroupsRequest).Groups {
							group := kmsg.NewDescribeGroupsResponseGroup()
							group.Group, group.ErrorCode = name, transient.Code
							resp.Groups = append(resp.Groups, group)
						}
						return resp, nil, true
					})
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					answer, err := inspect.New(newClient(t, fake)).DescribeGroups(ctx, inspect.GroupDetails{}, "workers")
					if err != nil {
						t.Fatal(err)
					}
					if got := codes(answer.Errors); !slices.Equal(got, test.codes) {
						t.Errorf("got errors %+v, want %v", answer.Errors, test.codes)
					}
				})
			})
		}
	}
}

func TestListingIsRetriedWhileTheCoordinatorLoads(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		ready time.Duration
		codes []inspect.Code
		rows  int
	}{
		"ready in time": {8 * time.Second, []inspect.Code{}, 1},
		"not ready":     {time.Hour, []inspect.Code{"COORDINATOR_LOAD_IN_PROGRESS"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
				joinGroup(t, fake, "workers", 1)
				began := time.Now()
				fake.ControlKey(int16(kmsg.ListGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
					resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
					return resp, nil, time.Since(began) < test.ready
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				answer, _ := inspect.New(newClient(t, fake)).DescribeGroups(ctx, inspect.GroupDetails{})
				if got := codes(answer.Errors); !slices.Equal(got, test.codes) {
					t.Errorf("got errors %+v, want %v", answer.Errors, test.codes)
				}
				if len(answer.Data) != test.rows {
					t.Errorf("got %d groups, want %d", len(answer.Data), test.rows)
				}
			})
		})
	}
}

func TestABrokerThatCannotBeReachedIsNamedWithTheCause(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
		joinGroup(t, fake, "workers", 1)
		client := newClient(t, fake)
		fake.Refuse(fake.CoordinatorFor("workers"))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		answer, err := inspect.New(client).DescribeGroups(ctx, inspect.GroupDetails{}, "workers")
		if err != nil {
			t.Fatal(err)
		}
		if len(answer.Errors) == 0 || !strings.Contains(answer.Err().Error(), "connection refused") {
			t.Errorf("got errors %+v, want \"connection refused\"", answer.Errors)
		}
	})
}

// The seed broker responds, but its advertised address is unreachable.
func TestUnreachableAdvertisedAddress(t *testing.T) {
	t.Parallel()
	const advertised = "kafka-1.internal:9092"
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(6, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.MetadataResponse)
			broker := kmsg.NewMetadataResponseBroker()
			broker.Host, broker.Port = "kafka-1.internal", 9092
			resp.Brokers = append(resp.Brokers, broker)
			return resp, nil, true
		})
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == advertised {
				return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("%s: %w", address, syscall.ECONNREFUSED)}
			}
			return fake.Dial(ctx, network, address)
		}
		in := inspect.New(newClient(t, fake, kgo.Dialer(dial)))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		answer, err := in.DescribeGroups(ctx, inspect.GroupDetails{}, "workers")
		joined := errors.Join(err, answer.Err())
		if joined == nil || !strings.Contains(joined.Error(), "connection refused") || !strings.Contains(joined.Error(), advertised) {
			t.Errorf("got error %v, want a refused connection to %s", joined, advertised)
		}
	})
}
