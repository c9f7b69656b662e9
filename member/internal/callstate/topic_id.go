package callstate

import "context"

type topicIDKey struct{}

// TopicID implements member.TopicID.
func TopicID(ctx context.Context) [16]byte {
	if c := Of(ctx); c != nil && c.TopicID != [16]byte{} {
		return c.TopicID
	}
	id, _ := ctx.Value(topicIDKey{}).([16]byte)
	return id
}

// WithTopicID returns a context for which TopicID returns id.
func WithTopicID(ctx context.Context, id [16]byte) context.Context {
	return context.WithValue(ctx, topicIDKey{}, id)
}
