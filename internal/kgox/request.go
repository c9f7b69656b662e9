package kgox

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Await calls request, and returns its result or the error of ctx, whichever comes first. kgo can
// block despite a canceled context on the connections of a custom dialer. The request then
// continues in the background until it times out or the client is closed.
func Await[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := request(ctx)
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var zero T
		return zero, ctx.Err()
	}
}

// ByTopicName limits an OffsetFetch or OffsetCommit request to the versions that identify topics by
// name. kgo fills in topic IDs only for requests that it routes itself.
func ByTopicName(req kmsg.Request) kmsg.Request { return byTopicName{req} }

type byTopicName struct{ kmsg.Request }

// MaxVersion implements kmsg.Request.
func (byTopicName) MaxVersion() int16 { return 9 }

// MetadataRequest returns a request for the brokers and the given topics, each listed once.
func MetadataRequest(topics ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would request all topics
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = &name
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// VersionsRequest returns an ApiVersions request with the software name of client. Brokers require a name
// (KIP-511), and attribute the connection to the last one that they saw.
func VersionsRequest(client *kgo.Client) *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	software := client.OptValues(kgo.SoftwareNameAndVersion)
	req.ClientSoftwareName = as[string](software[0])
	req.ClientSoftwareVersion = as[string](software[1])
	return req
}

// SeedNode returns the ID under which kgo.Client.Broker finds the seed with the given index.
func SeedNode(index int) int32 { return math.MinInt32 + int32(index) }

// SeedNodes returns the IDs of all seeds.
func SeedNodes(client *kgo.Client) []int32 {
	nodes := make([]int32, len(client.SeedBrokers()))
	for i := range nodes {
		nodes[i] = SeedNode(i)
	}
	return nodes
}

// CoordinatorRequest names the group in both the single and the batched form of FindCoordinator.
func CoordinatorRequest(group string) *kmsg.FindCoordinatorRequest {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey, req.CoordinatorKeys = group, []string{group}
	return req
}

// CoordinatorIn reads either form of the response to CoordinatorRequest.
func CoordinatorIn(response kmsg.Response) kmsg.FindCoordinatorResponseCoordinator {
	resp := response.(*kmsg.FindCoordinatorResponse)
	if len(resp.Coordinators) > 0 {
		return resp.Coordinators[0]
	}
	return kmsg.FindCoordinatorResponseCoordinator{NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode}
}

// OffsetFetchCode returns the group-level error code of an OffsetFetch response of any version.
func OffsetFetchCode(resp *kmsg.OffsetFetchResponse) int16 {
	if len(resp.Groups) > 0 {
		return resp.Groups[0].ErrorCode
	}
	return resp.ErrorCode
}

// CachedMetadata returns the brokers and topics as the client last saw them, or nil if it lacks any. It
// sends no request.
func CachedMetadata(client *kgo.Client, topics ...string) *kmsg.MetadataResponse {
	if len(client.DiscoveredBrokers()) == 0 {
		return nil
	}
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	metadata, _ := client.RequestCachedMetadata(canceled, MetadataRequest(topics...), math.MaxInt64)
	return metadata
}

// ClusterID returns the cluster's ID as the client last saw it, or "". It sends no request.
func ClusterID(client *kgo.Client) string {
	if metadata := CachedMetadata(client); metadata != nil && metadata.ClusterID != nil {
		return *metadata.ClusterID
	}
	return ""
}

// Connect opens the connection that broker uses for requests with the key, unless it is open. It sends
// nothing but the handshake.
func Connect(ctx context.Context, broker *kgo.Broker, key kmsg.Key) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req := &unsendable{Request: key.Request(), cancel: cancel}
	if _, err := broker.Request(ctx, req); !req.connected.Load() {
		return err
	}
	return nil
}

// unsendable is a request that cancels itself just before kgo would write it.
type unsendable struct {
	kmsg.Request
	cancel    context.CancelFunc
	connected atomic.Bool
}

// SetVersion implements kmsg.Request. kgo calls it once it has a connection.
func (r *unsendable) SetVersion(int16) {
	r.connected.Store(true)
	r.cancel()
}

// WouldRetry reports whether the client's settings allow another attempt of a request after a number of
// tries, if that attempt begins the given time after the first.
func WouldRetry(client *kgo.Client, key int16, tries int, after time.Duration) bool {
	timeout := Value[func(int16) time.Duration](client, kgo.RetryTimeoutFn)(key)
	return int64(tries) <= Value[int64](client, kgo.RequestRetries) && (timeout == 0 || after <= timeout)
}

// Seeds returns the addresses of the client's seed brokers, of which one string of kgo.SeedBrokers may list several.
func Seeds(client *kgo.Client) []string {
	lists := strings.Join(Value[[]string](client, kgo.SeedBrokers), ",")
	return strings.Fields(strings.ReplaceAll(lists, ",", " "))
}
