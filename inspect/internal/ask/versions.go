package ask

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
)

// LacksRequest reports whether err means that a broker does not know a request. The client
// refuses to send such a request, with an error that it does not export, so the brokers' own
// lists decide.
func (cluster *Cluster) LacksRequest(ctx context.Context, key int16, err error) bool {
	if err == nil || errors.Is(err, kerr.UnsupportedVersion) {
		return err != nil
	}
	if _, isKafka := errors.AsType[*kerr.Error](err); isKafka || ctx.Err() != nil {
		return false
	}
	return !cluster.Knows(ctx, key)
}

// Knows reports whether all brokers list the request, as far as they answer. During an upgrade
// or a migration to KRaft only some do, and the client does not say which broker it chose.
func (cluster *Cluster) Knows(ctx context.Context, key int16) bool {
	return cluster.Newest(ctx, key) >= 0
}

// Newest returns the newest version of a request that all brokers know, -1 if one of them does
// not know it, and math.MaxInt16 if none answers. Brokers that forward a request to the
// controller list only versions that the controller knows too.
func (cluster *Cluster) Newest(ctx context.Context, key int16) int16 {
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	brokers := cluster.client.DiscoveredBrokers()
	answers := make(chan int16, len(brokers))
	tokens := make(chan struct{}, versionsAsked)
	for _, broker := range brokers {
		go func() {
			tokens <- struct{}{}
			defer func() { <-tokens }()
			resp, err := exchange.Await(ctx, func() (kmsg.Response, error) { return broker.RetriableRequest(ctx, versionsRequest()) })
			versions, err := As[*kmsg.ApiVersionsResponse](resp, err)
			if err != nil {
				answers <- math.MaxInt16
				return
			}
			answers <- newestIn(versions, key)
		}()
	}
	newest := int16(math.MaxInt16)
	for range brokers {
		if newest = min(newest, <-answers); newest < 0 {
			cancel() // one is enough
		}
	}
	return newest
}

// versionsAsked is how many brokers are asked at the same time.
const versionsAsked = 16

// versionsRequest asks a broker which requests it knows. Since v3 brokers refuse clients that
// do not name their software (KIP-511).
func versionsRequest() kmsg.Request {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "groupkit", "1"
	return req
}

// newestIn returns the newest version of a request in an answer, -1 if it is not listed, and
// math.MaxInt16 if the answer has no list.
func newestIn(versions *kmsg.ApiVersionsResponse, key int16) int16 {
	if versions.ErrorCode != 0 {
		return math.MaxInt16
	}
	for _, k := range versions.ApiKeys {
		if k.ApiKey == key {
			return k.MaxVersion
		}
	}
	return -1
}

// UnsupportedAs adds kerr.UnsupportedVersion to err if the broker does not know the request.
// The client refuses to send such a request, with an error that it does not export.
func (cluster *Cluster) UnsupportedAs(ctx context.Context, node int32, key int16, err error) error {
	if !MayLack(err) || ctx.Err() != nil {
		return err
	}
	resp, asked := One[*kmsg.ApiVersionsResponse](ctx, cluster, node, versionsRequest())
	if asked == nil && newestIn(resp, key) < 0 {
		return fmt.Errorf("%w: %w", kerr.UnsupportedVersion, err)
	}
	return err
}

// MayLack reports whether err may mean that the broker does not know the request.
func MayLack(err error) bool {
	var network net.Error
	_, isKafka := errors.AsType[*kerr.Error](err)
	return err != nil && !isKafka && !errors.As(err, &network) && !kgo.IsRetryableBrokerErr(err) && !exchange.IsUnreadable(err)
}
