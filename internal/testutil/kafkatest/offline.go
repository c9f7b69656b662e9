package kafkatest

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const offsetsTopic = "__consumer_offsets"

// OffsetsOutage describes partitions of __consumer_offsets without a leader, which kfake cannot have.
type OffsetsOutage struct {
	// Replicas has the brokers of each offline partition.
	Replicas map[int32][]int32
	// Groups have no coordinator. They must not exist in the fake, which would still list them.
	Groups []string
}

// Begin serves the outage until end is called. It affects only Metadata requests for that topic
// alone, and FindCoordinator requests for those groups alone.
func (o OffsetsOutage) Begin(t testing.TB, fake *Cluster) (end func()) {
	t.Helper()
	metadata := o.metadata(t, fake)
	var ended atomic.Bool
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		topics := req.(*kmsg.MetadataRequest).Topics
		isAffected := len(topics) == 1 && topics[0].Topic != nil && *topics[0].Topic == offsetsTopic
		if ended.Load() || !isAffected {
			return nil, nil, false
		}
		resp := *metadata
		resp.Version = req.GetVersion()
		return &resp, nil, true
	})
	fake.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		for _, group := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			if ended.Load() || !slices.Contains(o.Groups, group) {
				return nil, nil, false
			}
			resp.Coordinators = append(resp.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
				Key: group, NodeID: -1, ErrorCode: kerr.CoordinatorNotAvailable.Code,
			})
		}
		return resp, nil, true
	})
	return func() { ended.Store(true) }
}

func (o OffsetsOutage) metadata(t testing.TB, fake *Cluster) *kmsg.MetadataResponse {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(offsetsTopic)}}
	resp, err := req.RequestWith(t.Context(), fake.NewClient(t))
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range resp.Topics[0].Partitions {
		if replicas, ok := o.Replicas[p.Partition]; ok {
			resp.Topics[0].Partitions[i] = kmsg.MetadataResponseTopicPartition{
				Partition: p.Partition, ErrorCode: kerr.LeaderNotAvailable.Code, Leader: -1, Replicas: replicas, OfflineReplicas: replicas,
			}
		}
	}
	return resp
}
