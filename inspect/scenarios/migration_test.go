package scenarios

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// serveMigration makes the nodes advertise a migration from ZooKeeper while migrating is set. Only
// the nodes in kraft support DescribeQuorum.
func serveMigration(t *testing.T, fake *kafkatest.Cluster, migrating *atomic.Bool, kraft ...int32) {
	t.Helper()
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "test", "1"
	versions, err := request.RequestWith(t.Context(), newClient(t, fake))
	if err != nil {
		t.Fatal(err)
	}
	fake.ControlKey(request.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := *versions
		resp.Version, resp.ZkMigrationReady = req.GetVersion(), migrating.Load()
		if slices.Contains(kraft, fake.CurrentNode()) {
			resp.ApiKeys = append(slices.Clone(resp.ApiKeys), kmsg.ApiVersionsResponseApiKey{ApiKey: int16(kmsg.DescribeQuorum), MaxVersion: 2})
		}
		return &resp, nil, true
	})
	kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
}

func namesController(e watch.Event) bool {
	return e.Controller != nil || e.Snapshot != nil && e.Snapshot.Controller != nil
}

func TestWatchDoesNotTakeAMigratingQuorumLeaderForTheController(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		brokers, controllers := newFake(t), newFake(t, kfake.NumBrokers(1))
		var migrating atomic.Bool
		migrating.Store(true)
		serveMigration(t, controllers, &migrating, 0)
		w := startWatching(t, inspect.New(newClient(t, brokers)), inspect.Watched{Elections: true, Controllers: newClient(t, controllers)})
		w.await(t, "reports the migration", func(e watch.Event) bool { return e.Sight != nil && e.Sight.Code == string(inspect.CodeMigrating) })
		w.await(t, "the brokers know no controller", isOfController)
		if n := w.count(namesController); n > 0 {
			t.Errorf("got %d events that name a controller, want none while all brokers use ZooKeeper", n)
		}
		migrating.Store(false)
		w.await(t, "names the controller after the migration", namesController)
	})
}

func TestWatchKeepsTheControllerInSightThroughOneKRaftBroker(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.NumBrokers(5))
		serveMigration(t, fake, new(atomic.Bool), 0) // broker 0 also serves the metadata
		w := startWatching(t, inspect.New(newClient(t, fake)), inspect.Watched{Elections: true})
		w.await(t, "names the controller", namesController)
		time.Sleep(time.Second)
		before := w.count(isOfController)
		time.Sleep(20 * time.Second)
		if n := w.count(isOfController) - before; n > 0 {
			t.Errorf("got %d more Sight events for the controller, want none", n)
		}
	})
}

// Broker 2 stays listed throughout. Outside a migration, that means that it is not fenced.
func TestListedBrokerIsGoneOnlyIfFencedDuringAMigration(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ migrating, inSync, responds, gone bool }{
		{migrating: true, gone: true},
		{migrating: true, inSync: true},
		{migrating: true, responds: true},
		{},
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t)
				var migrating, inSync atomic.Bool
				migrating.Store(test.migrating)
				inSync.Store(true)
				serveMigration(t, fake, &migrating)
				replicas := []int32{0, 1, 2}
				isr := func() []int32 {
					if inSync.Load() {
						return replicas
					}
					return replicas[:2]
				}
				brokers := brokersOf(fake)
				fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
					fake.KeepControl()
					resp := req.ResponseKind().(*kmsg.MetadataResponse)
					resp.Brokers = brokers
					resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: replicas, ISR: isr()}}}}
					return resp, nil, true
				})
				describePartitions(fake, func(resp *kmsg.DescribeTopicPartitionsResponse) {
					resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{{Topic: new("orders"), Partitions: []kmsg.DescribeTopicPartitionsResponseTopicPartition{{Replicas: replicas, ISR: isr()}}}}
				})
				in := inspect.New(newClient(t, fake))
				w := startWatching(t, in, inspect.Watched{Elections: true})
				w.await(t, "lists the brokers", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Brokers) == 3 })
				if !test.responds {
					fake.Refuse(2)
				}
				inSync.Store(test.inSync)
				time.Sleep(10 * time.Second)
				if gone := w.count(func(e watch.Event) bool { return e.Broker != nil && e.Broker.Node == 2 && !e.Broker.Up }) == 1; gone != test.gone {
					t.Errorf("Watch: got gone %t, want %t", gone, test.gone)
				}

				state, err := in.ElectionState(testContext(t))
				if err != nil {
					t.Fatal(err)
				}
				down := slices.Contains(state.Data.Brokers, predict.Broker{ID: 2, Fenced: true, Down: true})
				assumedUp := slices.ContainsFunc(state.Errors, func(p inspect.Problem) bool { return p.Target == "broker 2" })
				if down != test.gone || assumedUp != (!test.gone && !test.responds) {
					t.Errorf("ElectionState: got %+v and errors %v, want broker 2 down: %t, and an error for it only if it is unreachable but up", state.Data.Brokers, state.Errors, test.gone)
				}

				if test.gone {
					fake.Recover()
					inSync.Store(true)
					w.await(t, "broker 2 is back", func(e watch.Event) bool { return e.Broker != nil && e.Broker.Up })
				}
			})
		})
	}
}
