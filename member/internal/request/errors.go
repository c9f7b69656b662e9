package request

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IsOutOfGroup reports whether err means that the member has to rejoin before it can commit.
func IsOutOfGroup(err error) bool {
	for _, final := range []error{kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.FencedInstanceID, kerr.FencedMemberEpoch, kerr.GroupIDNotFound, kgo.ErrClientClosed} {
		if errors.Is(err, final) {
			return true
		}
	}
	return false
}

// IsFatal reports whether err is an error code that Kafka marks as not retriable.
func IsFatal(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable
}

// IsRejected reports whether a broker will keep rejecting a request although the member is in its
// group, typically for lack of authorization.
func IsRejected(err error) bool {
	return IsFatal(err) && !IsOutOfGroup(err) && !errors.Is(err, kerr.RebalanceInProgress)
}

// IsDenied reports whether the principal lacks a permission.
func IsDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}
