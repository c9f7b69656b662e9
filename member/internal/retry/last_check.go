package retry

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member/internal/request"
)

// A lastCheck is the last complete check of the retry topics. Such a check is not repeated without a reason, because
// it requests authorized operations, and some services log a denial for each operation that the principal lacks.
type lastCheck struct {
	topicCheck
	settled bool            // it found no problems other than missing sources, and denied permissions or configs
	denials request.Denials // of the checks that found one
}

func (c *lastCheck) record(found topicCheck, err error) {
	c.topicCheck = found
	c.settled = err == nil && !found.pending
	denied := false
	for _, problem := range found.problems {
		switch {
		case request.IsDenied(problem) || isCapped(problem):
			denied = true
		case errors.Is(problem, kerr.UnknownTopicOrPartition): // a missing source, whose creation changes seen
		default:
			c.settled = false
		}
	}
	if denied {
		c.denials.Add()
	} else {
		c.denials = request.Denials{}
	}
}

// isReusable reports whether the result is valid if no topic was created or deleted since.
func (c *lastCheck) isReusable() bool {
	retryDue := c.denials.Count() > 0 && !c.denials.IsWaiting()
	return c.settled && !retryDue
}

// A topicState changes when a topic is created or deleted.
type topicState struct {
	id   [16]byte
	code int16
}

func statesIn(resp *kmsg.MetadataResponse) map[string]topicState {
	states := make(map[string]topicState)
	for _, t := range resp.Topics {
		if t.Topic != nil && t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			states[*t.Topic] = topicState{t.TopicID, t.ErrorCode}
		}
	}
	return states
}
