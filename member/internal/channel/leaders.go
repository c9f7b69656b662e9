package channel

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/leaders"
)

// CurrentMetadata returns the newest of the responses that the wanted number of brokers give to req; see package
// leaders. confirmed is false if the cluster has several brokers, but only one has responded.
//
// If kgo still uses a former leader, CurrentMetadata has it refresh its metadata in the background.
func (c *Channel) CurrentMetadata(ctx context.Context, req *kmsg.MetadataRequest, wanted int) (_ *kmsg.MetadataResponse, confirmed bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, false, err
	}
	survey := leaders.Ask(c.witnesses(first.Brokers), wanted, func(b kmsg.MetadataResponseBroker) (*kmsg.MetadataResponse, error) {
		resp, err := c.Send(ctx, Normal, brokerAt(b.NodeID, b.Host, b.Port), req)
		metadata, _ := resp.Response.(*kmsg.MetadataResponse)
		return metadata, err
	})
	result := survey.Newest(ctx, first, c.period)
	if c.hasFormerLeader(result.Newest) {
		c.client.ForceMetadataRefresh()
	}
	confirmed = result.Responses >= leaders.Witnesses || len(result.Newest.Brokers) == 1
	return result.Newest, confirmed, nil
}

// witnesses orders brokers like the candidates of Request, which keeps the connections few.
func (c *Channel) witnesses(brokers []kmsg.MetadataResponseBroker) []kmsg.MetadataResponseBroker {
	if len(brokers) < leaders.Witnesses { // the only broker has just responded
		return nil
	}
	c.mu.Lock()
	offset := c.offset % len(brokers)
	c.mu.Unlock()
	return slices.Concat(brokers[offset:], brokers[:offset])
}

// hasFormerLeader reports whether kgo has an earlier leader epoch than metadata for a partition that has a leader.
func (c *Channel) hasFormerLeader(metadata *kmsg.MetadataResponse) bool {
	for _, t := range metadata.Topics {
		if t.Topic == nil {
			continue
		}
		for _, p := range t.Partitions {
			_, epoch, _ := c.client.PartitionLeader(*t.Topic, p.Partition)
			if p.Leader >= 0 && 0 <= epoch && epoch < p.LeaderEpoch {
				return true
			}
		}
	}
	return false
}
