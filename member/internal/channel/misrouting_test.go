package channel

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A routingRig sends requests to the broker that coordinates the group "g" and leads the topic "t".
type routingRig struct {
	*Channel
	t           *testing.T
	cluster     *kafkatest.Cluster
	dns         *kafkatest.DNS
	credentials *kafkatest.Credentials
	broker      Broker
	identifies  bool // the brokers support KIP-1242
}

func withRoutingRigs(t *testing.T, test func(*testing.T, *routingRig)) {
	for name, opts := range map[string][]kfake.Opt{"latest": nil, "3.9": {kfake.MaxVersions(kversion.V3_9_0())}} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, append(opts, kfake.SeedTopics(1, "t"))...)
				r := &routingRig{t: t, cluster: cluster, dns: cluster.NewDNS(), credentials: kafkatest.NewCredentials(cluster, 0), identifies: opts == nil}
				id := cluster.CoordinatorFor("g")
				r.broker = Broker{id, cluster.ListenAddrs()[id]}
				if err := cluster.MoveTopicPartition("t", 0, id); err != nil {
					t.Fatal(err)
				}
				client := cluster.NewClient(t, append(r.credentials.Opts(r.dns.Dial), kgo.MetadataMaxAge(time.Hour))...)
				client.ForceMetadataRefresh()
				time.Sleep(time.Second)
				r.Channel = For(client, kgox.Settings{Group: "g", Session: session})
				test(t, r)
			})
		})
	}
}

// repeat sends a request once per second, and reports whether the broker accepted the last.
func (r *routingRig) repeat(req kmsg.Request, times int) (accepted bool) {
	for range times {
		resp, err := r.Send(r.t.Context(), Normal, r.broker, req)
		rejected, _ := rejectsRole(resp.Response)
		accepted = err == nil && !rejected
		time.Sleep(time.Second)
	}
	return accepted
}

// checkSurvives expects the connection to outlast a number of NOT_COORDINATOR responses.
func (r *routingRig) checkSurvives(rejections int) {
	r.t.Helper()
	req := &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}
	conn := r.pool(r.broker).oldest()
	before := conn.socket()
	r.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: kerr.NotCoordinator, Count: rejections})
	if r.repeat(req, rejections) {
		r.t.Fatal("got an accepted request, want it rejected")
	}
	accepted := r.repeat(req, 1)
	if same := conn.socket() == before; !accepted || !same {
		r.t.Errorf("after %d rejections, got accepted %t on the same connection %t, want both", rejections, accepted, same)
	}
}

func TestMisroutingEndsWithCorrectDNS(t *testing.T) {
	offsets := kmsg.NewPtrListOffsetsRequest()
	offsets.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{kmsg.NewListOffsetsRequestTopicPartition()}}}
	for _, req := range []kmsg.Request{&kmsg.DescribeGroupsRequest{Groups: []string{"g"}}, offsets} {
		withRoutingRigs(t, func(t *testing.T, r *routingRig) {
			r.dns.Misroute()
			if r.repeat(req, 36) {
				t.Fatalf("got %T accepted by the wrong broker, want it rejected", req)
			}
			r.dns.Update()
			seconds := 17
			if r.identifies {
				seconds = 6
			}
			if !r.repeat(req, seconds) {
				t.Errorf("got %T rejected after %d s, want it accepted", req, seconds)
			}
		})
	}
}

func TestMisroutingCheckKeepsTheConnectionInACoordinatorMove(t *testing.T) {
	withRoutingRigs(t, func(_ *testing.T, r *routingRig) {
		r.repeat(kgox.MetadataRequest(), 1)
		for range 3 {
			r.checkSurvives(14)
		}
		if r.identifies {
			r.checkSurvives(100)
		}
	})
}

func TestMisroutingCheckKeepsAConnectionThatCannotBeReplaced(t *testing.T) {
	withRoutingRigs(t, func(_ *testing.T, r *routingRig) {
		r.repeat(kgox.MetadataRequest(), 1)
		r.credentials.Break(kafkatest.RefusedLogin)
		r.checkSurvives(100)
	})
}
