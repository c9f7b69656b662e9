package transact

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

const (
	// lastLegacyCommit is the last version of TxnOffsetCommit before transaction version 2. From v5 on, a late
	// copy of the request would open a transaction that nobody ends. kgo limits the version only for its own group.
	lastLegacyCommit = 4
	// lastFetchByName is the last version of OffsetFetch with topic names. If kgo routed the request, each
	// producer would download and keep the metadata of all the input topic's partitions.
	lastFetchByName = 9
)

// A coordinator sends requests directly to a group's coordinator, because kgo does not route a wrapped request.
type coordinator struct {
	client     *kgo.Client
	group      string
	maxVersion int16
	broker     *kgo.Broker // nil if unknown
}

type limitedRequest struct {
	kmsg.Request
	maxVersion int16
}

// MaxVersion implements kmsg.Request.
func (r limitedRequest) MaxVersion() int16 { return r.maxVersion }

// Request implements kmsg.Requestor.
func (c *coordinator) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.broker == nil {
		resp, err := kgox.CoordinatorRequest(c.group).RequestWith(ctx, c.client)
		if err != nil {
			return nil, err
		}
		found := kgox.CoordinatorIn(resp)
		if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
			return nil, err
		}
		c.broker = c.client.Broker(int(found.NodeID))
	}
	resp, err := c.broker.Request(ctx, limitedRequest{req, c.maxVersion})
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" { // another broker will take over
		return nil, fmt.Errorf("%w: %w", kerr.CoordinatorNotAvailable, err)
	}
	return resp, err
}

// forget makes the next request look for the coordinator.
func (c *coordinator) forget() { c.broker = nil }
