package playground

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/predict"
)

// partitionLocked returns a partition's replicas and leader. It places a partition that a client
// created on first use.
func (e *Engine) partitionLocked(topic string, number int32) predict.Partition {
	i := slices.IndexFunc(e.cluster.Partitions, func(p predict.Partition) bool { return p.Topic == topic && p.Partition == number })
	if i >= 0 {
		return e.cluster.Partitions[i]
	}
	p := place(topic, number, topicReplicas, int32(len(e.cluster.Brokers)))
	e.cluster.Partitions = append(e.cluster.Partitions, p)
	return p
}

func (e *Engine) leaderEpochLocked(p predict.Partition) int32 {
	return e.leaderEpochs[predict.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
}

func (e *Engine) offlineLocked(p predict.Partition) []int32 {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return slices.ContainsFunc(e.cluster.Brokers, func(b predict.Broker) bool { return b.ID == id && !b.Fenced })
	})
}

func (e *Engine) controllerLocked() int32 {
	if e.cluster.Controller == nil {
		return predict.NoLeader
	}
	return *e.cluster.Controller
}

func (e *Engine) correctMetadataLocked(response *kmsg.MetadataResponse) {
	response.Brokers, response.ControllerID = nil, e.controllerLocked()
	for _, b := range e.cluster.Brokers {
		if !b.Fenced {
			broker := kmsg.NewMetadataResponseBroker()
			broker.NodeID, broker.Host, broker.Port = b.ID, e.endpoints[b.ID].host, e.endpoints[b.ID].port
			response.Brokers = append(response.Brokers, broker)
		}
	}
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			known := e.partitionLocked(*topic.Topic, p.Partition)
			p.Leader, p.LeaderEpoch = known.Leader, e.leaderEpochLocked(known)
			p.Replicas, p.ISR, p.OfflineReplicas = known.Replicas, known.ISR, e.offlineLocked(known)
			if known.Leader == predict.NoLeader {
				p.ErrorCode = kerr.LeaderNotAvailable.Code
			}
		}
	}
}

func (e *Engine) correctPartitionsLocked(response *kmsg.DescribeTopicPartitionsResponse) {
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			known := e.partitionLocked(*topic.Topic, p.Partition)
			p.LeaderID, p.LeaderEpoch = known.Leader, e.leaderEpochLocked(known)
			p.Replicas, p.ISR, p.OfflineReplicas = known.Replicas, known.ISR, e.offlineLocked(known)
			p.EligibleLeaderReplicas, p.LastKnownELR = append([]int32{}, known.ELR...), append([]int32{}, known.LastKnownELR...)
		}
	}
}

func (e *Engine) correctClusterLocked(request *kmsg.DescribeClusterRequest, response *kmsg.DescribeClusterResponse) {
	response.Brokers, response.ControllerID = nil, e.controllerLocked()
	for _, b := range e.cluster.Brokers {
		if !b.Fenced || request.IncludeFencedBrokers {
			broker := kmsg.NewDescribeClusterResponseBroker()
			broker.NodeID, broker.Host, broker.Port, broker.IsFenced = b.ID, e.endpoints[b.ID].host, e.endpoints[b.ID].port, b.Fenced
			response.Brokers = append(response.Brokers, broker)
		}
	}
}

// correctCoordinatorsLocked places transactional IDs and share keys like groups, because the
// emulation has no internal topics for them.
func (e *Engine) correctCoordinatorsLocked(request *kmsg.FindCoordinatorRequest, response *kmsg.FindCoordinatorResponse) {
	find := func(key string) (id int32, host string, port int32, code int16) {
		if id = e.coordinatorLocked(key); id == predict.NoLeader {
			return id, "", -1, kerr.CoordinatorNotAvailable.Code
		}
		return id, e.endpoints[id].host, e.endpoints[id].port, 0
	}
	response.NodeID, response.Host, response.Port, response.ErrorCode = find(request.CoordinatorKey)
	for i := range response.Coordinators {
		c := &response.Coordinators[i]
		c.NodeID, c.Host, c.Port, c.ErrorCode = find(c.Key)
	}
}

// correctGroupListLocked keeps only the groups that the broker coordinates.
func (e *Engine) correctGroupListLocked(broker int32, response *kmsg.ListGroupsResponse) {
	response.Groups = slices.DeleteFunc(response.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
		return e.coordinatorLocked(g.Group) != broker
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
func describeConfigs(c call, request *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	requested := slices.Clone(request.Resources)
	for i := range request.Resources {
		if r := &request.Resources[i]; r.ResourceType == kmsg.ConfigResourceTypeBroker && r.ResourceName != "" {
			r.ResourceName = "0"
		}
	}
	response, err := c.forward(request)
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
