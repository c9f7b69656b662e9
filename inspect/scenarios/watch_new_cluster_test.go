package scenarios

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// Within one cluster, a lower epoch comes from a deposed controller.
func TestWatchStartsAgainOnlyInAnotherCluster(t *testing.T) {
	for id, want := range map[string]int{"new": 1, "old": 0} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := func(id string, controller, epoch int32) *kafkatest.Cluster {
				fake := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.ClusterID(id))
				kafkatest.ServeQuorum(t, fake, quorumResponse(func(_ *kmsg.DescribeQuorumResponse, p *kmsg.DescribeQuorumResponseTopicPartition) {
					p.LeaderID, p.LeaderEpoch = controller, epoch
				}))
				return fake
			}
			before, after := cluster("old", 2, 9), cluster(id, 1, 1)
			var current atomic.Pointer[kafkatest.Cluster]
			current.Store(before)
			client := newClient(t, before, kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
				return current.Load().Dial(ctx, network, current.Load().ListenAddrs()[0])
			}))
			names := func(node int32) func(watch.Event) bool {
				return func(e watch.Event) bool {
					return e.Snapshot != nil && e.Snapshot.Controller != nil && *e.Snapshot.Controller.Node == node
				}
			}
			w := startWatching(t, inspect.New(client), inspect.Watched{})
			w.await(t, "names the first controller", names(2))
			current.Store(after)
			before.Refuse(0)
			time.Sleep(time.Minute)
			restarts := w.count(func(e watch.Event) bool { return e.Snapshot != nil && e.Snapshot.NewClusterID == id })
			if named := w.count(names(1)); restarts != want || named != want {
				t.Errorf("cluster %s: got %d restarts and the new controller %d times, want %d", id, restarts, named, want)
			}
		})
	}
}
