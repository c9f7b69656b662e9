package poll

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/oldest"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Description is the describe result for one group.
type Description struct {
	Name  string
	Group watch.Group
	Err   error
}

// Source is the cluster to poll, with the decoders for its responses.
type Source struct {
	Client   *kgo.Client
	Cluster  *rpc.Cluster
	Inflater func() (kgo.Decompressor, error)
	// Oldest finds the age of unprocessed records.
	Oldest *oldest.Finder
	// Descriptions decodes the describe response of any group type.
	Descriptions func(kmsg.Response) []Description
	// CreateInternalTopics allows requests that make the brokers create __consumer_offsets.
	CreateInternalTopics bool
}
