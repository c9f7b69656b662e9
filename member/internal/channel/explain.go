package channel

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// ExplainRefusal adds the likely cause to the error of a refused connection. A connection limit comes first only
// if the client has received metadata, which proves its settings.
func (c *Channel) ExplainRefusal(err error) error {
	if len(c.client.DiscoveredBrokers()) == 0 {
		return kgox.ExplainFirstRefusal(err)
	}
	return kgox.ExplainRefusal(err)
}

// SeedIsController reports whether a request failed with err because a seed is a KRaft controller. A controller
// responds to ApiVersions, and closes the connection on a client's other requests.
func (c *Channel) SeedIsController(ctx context.Context, err error) bool {
	_, closed := errors.AsType[*kgo.ErrFirstReadEOF](err)
	if !closed || len(c.client.DiscoveredBrokers()) > 0 {
		return false
	}
	resp, err := kgox.VersionsRequest(c.client).RequestWith(ctx, c)
	if err != nil {
		return false
	}
	serves := func(key kmsg.Key) bool {
		return slices.ContainsFunc(resp.ApiKeys, func(api kmsg.ApiVersionsResponseApiKey) bool { return api.ApiKey == key.Int16() })
	}
	return serves(kmsg.Vote) && !serves(kmsg.Metadata)
}

func (c *Channel) noteAttempt(req kmsg.Request, err error) {
	c.update(func(co *coordinator) {
		co.unreachable = err
		if req.Key() == kmsg.Heartbeat.Int16() {
			co.heartbeatErr = err
		}
	})
}

// CoordinatorErr returns why the last request or heartbeat did not reach the coordinator, or nil if both did.
// Route.Send returns that error only after its retries.
func (c *Channel) CoordinatorErr() (err error) {
	c.update(func(co *coordinator) { err = cmp.Or(co.unreachable, co.heartbeatErr) })
	return err
}
