package emulator

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitionLocked returns a partition's replicas and leader.
func (c *Cluster) partitionLocked(topic string, number int32) Partition {
	for _, p := range c.metadata.Partitions {
		if p.Topic == topic && p.Number == number {
			return p
		}
	}
	return c.place(topic, number, topicReplicas)
}

// coordinatorLocked returns the leader of the group's partition of __consumer_offsets.
func (c *Cluster) coordinatorLocked(group string) int32 {
	return c.partitionLocked(offsetsTopic, c.config.OffsetsPartition(group, offsetsPartitions)).Leader
}

func (c *Cluster) fencedLocked(broker int32) bool { return slices.Contains(c.metadata.Fenced, broker) }

func (c *Cluster) offlineLocked(p Partition) []int32 {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !c.fencedLocked(id) })
}

func (c *Cluster) correctMetadataLocked(response *kmsg.MetadataResponse) {
	response.Brokers, response.ControllerID = nil, c.metadata.Controller
	for _, id := range c.brokers {
		if !c.fencedLocked(id) {
			broker := kmsg.NewMetadataResponseBroker()
			broker.NodeID = id
			broker.Host = c.endpoints[id].host
			broker.Port = c.endpoints[id].port
			response.Brokers = append(response.Brokers, broker)
		}
	}
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			known := c.partitionLocked(*topic.Topic, p.Partition)
			p.Leader, p.LeaderEpoch = known.Leader, known.LeaderEpoch
			p.Replicas = known.Replicas
			p.ISR = known.ISR
			p.OfflineReplicas = c.offlineLocked(known)
			if known.Leader == NoLeader {
				p.ErrorCode = kerr.LeaderNotAvailable.Code
			}
		}
	}
}

func (c *Cluster) correctPartitionsLocked(response *kmsg.DescribeTopicPartitionsResponse) {
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			known := c.partitionLocked(*topic.Topic, p.Partition)
			p.LeaderID, p.LeaderEpoch = known.Leader, known.LeaderEpoch
			p.Replicas = known.Replicas
			p.ISR = known.ISR
			p.OfflineReplicas = c.offlineLocked(known)
			p.EligibleLeaderReplicas = append([]int32{}, known.ELR...)
			p.LastKnownELR = append([]int32{}, known.LastKnownELR...)
		}
	}
}

func (c *Cluster) correctClusterLocked(request *kmsg.DescribeClusterRequest, response *kmsg.DescribeClusterResponse) {
	response.Brokers, response.ControllerID = nil, c.metadata.Controller
	for _, id := range c.brokers {
		if !c.fencedLocked(id) || request.IncludeFencedBrokers {
			broker := kmsg.NewDescribeClusterResponseBroker()
			broker.NodeID = id
			broker.Host = c.endpoints[id].host
			broker.Port = c.endpoints[id].port
			broker.IsFenced = c.fencedLocked(id)
			response.Brokers = append(response.Brokers, broker)
		}
	}
}

// correctCoordinatorsLocked places transactional IDs and share keys like groups, because the
// emulation has no internal topics for them.
func (c *Cluster) correctCoordinatorsLocked(request *kmsg.FindCoordinatorRequest, response *kmsg.FindCoordinatorResponse) {
	find := func(key string) (id int32, host string, port int32, code int16) {
		if id = c.coordinatorLocked(key); id == NoLeader {
			return id, "", -1, kerr.CoordinatorNotAvailable.Code
		}
		return id, c.endpoints[id].host, c.endpoints[id].port, 0
	}
	response.NodeID, response.Host, response.Port, response.ErrorCode = find(request.CoordinatorKey)
	for i := range response.Coordinators {
		found := &response.Coordinators[i]
		found.NodeID, found.Host, found.Port, found.ErrorCode = find(found.Key)
	}
}

// correctGroupListLocked keeps only the groups that the broker coordinates.
func (c *Cluster) correctGroupListLocked(broker int32, response *kmsg.ListGroupsResponse) {
	response.Groups = slices.DeleteFunc(response.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
		return c.coordinatorLocked(g.Group) != broker
	})
}

// clientHost replaces the address that kfake sees, which is that of the proxy's pipe.
const clientHost = "/127.0.0.1"

func correctHosts(response *kmsg.DescribeGroupsResponse) {
	for _, group := range response.Groups {
		for i := range group.Members {
			group.Members[i].ClientHost = clientHost
		}
	}
}

// describeConfigs reports the configuration of kfake's only broker, node 0, for every broker.
func describeConfigs(conn call, request *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	requested := slices.Clone(request.Resources)
	for i := range request.Resources {
		if r := &request.Resources[i]; r.ResourceType == kmsg.ConfigResourceTypeBroker && r.ResourceName != "" {
			r.ResourceName = "0"
		}
	}
	response, err := conn.forward(request)
	if err != nil {
		return nil, err
	}
	resources := response.(*kmsg.DescribeConfigsResponse).Resources
	for i := range min(len(resources), len(requested)) {
		resources[i].ResourceName = requested[i].ResourceName
	}
	return response, nil
}

// clearLeaderEpochs turns off kfake's epoch check (KIP-320): its epochs stay 0 in every election.
func clearLeaderEpochs(request kmsg.Request) {
	switch request := request.(type) {
	case *kmsg.FetchRequest:
		for _, topic := range request.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].CurrentLeaderEpoch = -1
			}
		}
	case *kmsg.ListOffsetsRequest:
		for _, topic := range request.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].CurrentLeaderEpoch = -1
			}
		}
	case *kmsg.OffsetForLeaderEpochRequest:
		for _, topic := range request.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].CurrentLeaderEpoch = -1
				topic.Partitions[i].LeaderEpoch = min(topic.Partitions[i].LeaderEpoch, 0)
			}
		}
	}
}
