package scenarios

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// clusterWithOrders returns a cluster whose topic "orders" has one partition on the given broker, and a function that
// writes 100 records to it. The group "billing" has committed the first 100.
func clusterWithOrders(t *testing.T, brokers int, leader int32) (_ *kafkatest.Cluster, produce func()) {
	c := kafkatest.NewCluster(t, kfake.NumBrokers(brokers), kfake.SeedTopics(1, "orders", "__consumer_offsets"))
	if err := c.MoveTopicPartition("orders", 0, leader); err != nil {
		t.Fatal(err)
	}
	client := c.NewClient(t, kgo.DefaultProduceTopic("orders"))
	produce = func() {
		for range 100 {
			if err := client.ProduceSync(t.Context(), kgo.StringRecord("order")).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	produce()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 100, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
	return c, produce
}

func TestIsolatedBrokerIsOverruledAndNamed(t *testing.T) {
	slowtest.SkipIfShort(t)
	calls := map[string]func(*testing.T, *kgo.Client) (got, want int64, warnings []inspect.Problem){
		"leader": func(t *testing.T, client *kgo.Client) (int64, int64, []inspect.Problem) {
			answer, err := inspect.New(client).Partitions(t.Context(), "orders")
			if err != nil {
				t.Fatal(err)
			}
			return int64(*answer.Data[0].Leader), 1, answer.Warnings
		},
		"prediction": func(t *testing.T, client *kgo.Client) (int64, int64, []inspect.Problem) {
			answer, err := inspect.New(client).ElectionState(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(answer.Data.Partitions, func(p predict.Partition) bool { return p.Topic == "orders" })
			return int64(answer.Data.Partitions[i].Leader), 1, answer.Warnings
		},
		"lag": func(t *testing.T, client *kgo.Client) (int64, int64, []inspect.Problem) {
			answer, err := inspect.New(client).DescribeGroups(t.Context(), inspect.GroupDetails{Lag: true}, "billing")
			if err != nil {
				t.Fatal(err)
			}
			return answer.Data[0].Lag.Records, 100, answer.Warnings
		},
		"reset": func(t *testing.T, client *kgo.Client) (int64, int64, []inspect.Problem) {
			answer, err := act.New(client).PlanReset(t.Context(), "billing", act.ToEnd())
			if err != nil {
				t.Fatal(err)
			}
			return answer.Data.Partitions[0].To.Offset, 200, answer.Warnings
		},
	}
	for name, call := range calls {
		for _, brokers := range []int{2, 5} {
			t.Run(fmt.Sprint(name, "/", brokers), func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					c, produce := clusterWithOrders(t, brokers, 0)
					c.Isolate(t, 0)
					produce()
					for range 10 {
						got, want, warnings := call(t, c.NewClient(t, kgo.SeedBrokers(c.ListenAddrs()[0])))
						if got != want {
							t.Fatalf("got %d, want %d", got, want)
						}
						// A larger cluster's lookups may never reach that broker.
						isNamed := slices.ContainsFunc(warnings, func(p inspect.Problem) bool { return p.Code == inspect.CodeNoController && p.Target == "broker 0" })
						if !isNamed && brokers == 2 {
							t.Fatalf("got the warnings %v, want one that names broker 0", warnings)
						}
					}
				})
			})
		}
	}
}

// On Kafka, the healthy broker does not list the fenced one, but the client keeps using it as a seed.
func TestIsolatedBrokerIsOverruledAsASeed(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		c, _ := clusterWithOrders(t, 2, 0)
		c.Isolate(t, 0)
		healthy, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c.NewClient(t).Broker(1))
		if err != nil {
			t.Fatal(err)
		}
		healthy.Brokers = slices.DeleteFunc(healthy.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == 0 })
		c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			resp := *healthy
			resp.Version = req.GetVersion()
			return &resp, nil, c.CurrentNode() == 1
		})

		in := inspect.New(c.NewClient(t))
		for range 20 {
			answer, err := in.Partitions(t.Context(), "orders")
			if err != nil || *answer.Data[0].Leader != 1 {
				t.Fatalf("got %+v and %v, want the leader 1", answer.Data, err)
			}
		}
	})
}

func TestIsolatedBrokerCheckWaitsAtMostASecondForADeadBroker(t *testing.T) {
	for _, brokers := range []int{2, 3} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			c, _ := clusterWithOrders(t, brokers, 0)
			c.Hang(1)
			client := c.NewClient(t, kgo.SeedBrokers(c.ListenAddrs()[0]))
			began := time.Now()
			ctx := t.Context()
			cluster, _ := rpc.New(client).TrackLookups()
			cluster.Limiter = rpc.NewLimiter(1000)
			cluster.Limiter.Wait(ctx, 0, false) // the first request of each lookup then goes to this broker
			for range 5 {
				if found := cluster.Leaders(ctx, []string{"orders"}, nil); found.Err != nil {
					t.Fatal(found.Err)
				}
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("with %d brokers, five lookups took %s, want at most 1s", brokers, took)
			}
		})
	}
}
