package simulate

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// rackName spreads brokers or processes over three racks.
func rackName(n int) string { return fmt.Sprint("rack", n%3) }

// spreadRacks rewrites kfake's response to a Metadata request, in which all brokers share one rack.
func (c *Cluster) spreadRacks(request, response []byte, version int16) []byte {
	metadata := kmsg.NewPtrMetadataResponse()
	metadata.Version = version
	if err := readResponse(response, metadata); err != nil {
		c.t.T.Error(err)
		return response
	}
	for i, broker := range metadata.Brokers {
		metadata.Brokers[i].Rack = new(rackName(int(broker.NodeID)))
	}
	return appendResponse(request, metadata)
}
