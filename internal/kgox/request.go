package kgox

import (
	"context"
	"slices"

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

// CoordinatorRequest names the group in both the single and the batched form of FindCoordinator.
func CoordinatorRequest(group string) *kmsg.FindCoordinatorRequest {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey, req.CoordinatorKeys = group, []string{group}
	return req
}

// CoordinatorIn reads either form of the response to CoordinatorRequest.
func CoordinatorIn(resp kmsg.Response) (broker int32, code int16) {
	found := resp.(*kmsg.FindCoordinatorResponse)
	broker, code = found.NodeID, found.ErrorCode
	for _, c := range found.Coordinators {
		broker, code = c.NodeID, c.ErrorCode
	}
	return broker, code
}
