package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// retryTopicInterval is how often the member checks that its retry topics still exist and are usable.
const retryTopicInterval = time.Minute

// retryTopicStatus connects keepRetryTopics with the writes to retry topics.
type retryTopicStatus struct {
	problems atomic.Pointer[map[string]error] // by topic
	check    chan struct{}                    // capacity 1
}

// problem returns why a retry topic is unusable, or nil if no problem is known.
func (s *retryTopicStatus) problem(topic string) error {
	if problems := s.problems.Load(); problems != nil {
		if _, outdated := (*problems)[topic].(noSourceError); !outdated {
			return (*problems)[topic]
		}
	}
	return nil
}

// A noSourceError reports that a retry topic waits for its source topic. It does not prevent a write,
// because the record to write proves that the source exists by now.
type noSourceError struct{ error }

func (e noSourceError) Unwrap() error { return e.error }

// checkNow requests a check, because a retry topic is missing.
func (s *retryTopicStatus) checkNow() { signal(s.check) }

// keepRetryTopics creates retry topics whenever they are missing, and reports each new problem with them.
func (m *Member) keepRetryTopics(ctx context.Context) {
	var reported map[string]error
	var usable map[string][16]byte
	listed, attempt := false, 0
	for {
		listed = listed || m.consumeFormerRetries(ctx)
		found, err := m.createRetryTopics(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil { // otherwise EventWaiting reports that no broker responds
			m.retryTopics.problems.Store(&found.problems)
			for _, topic := range slices.Sorted(maps.Keys(found.problems)) {
				if err := found.problems[topic]; reported[topic] == nil || reported[topic].Error() != err.Error() {
					m.emit(Event{Kind: EventRetryTopic, Topic: topic, Err: err})
				}
			}
			reported = found.problems
		}
		pause := retryTopicInterval
		if err != nil || found.pending || !listed {
			attempt++
			pause = backoff(attempt)
		} else if attempt = 0; !maps.Equal(usable, found.usable) {
			usable = found.usable
			m.client.ForceMetadataRefresh() // or the member would consume new topics minutes later
		}
		if !sleep(ctx, min(pause, topicInterval)) { // limits the rate of checkNow
			return
		}
		select {
		case <-time.After(pause - topicInterval):
		case <-m.retryTopics.check:
		case <-ctx.Done():
			return
		}
	}
}

// consumeFormerRetries consumes the retry topics of delays that are not in RetryDelays any more, so that
// what waits there is not forgotten. It reports whether a broker answered.
func (m *Member) consumeFormerRetries(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, m.settings.session)
	defer cancel()
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, m.client) // of all topics
	if err != nil {
		return false
	}
	for _, topic := range resp.Topics {
		if topic.Topic == nil || topic.ErrorCode != 0 || slices.Contains(m.cfg.Topics, *topic.Topic) || m.cfg.asRetryTopic(*topic.Topic) == nil {
			continue
		}
		m.mu.Lock()
		m.formerRetries = append(m.formerRetries, *topic.Topic)
		m.mu.Unlock()
		m.client.AddConsumeTopics(*topic.Topic)
	}
	return true
}

// A retryTopicCheck is the result of createRetryTopics.
type retryTopicCheck struct {
	usable   map[string][16]byte // topic IDs by name
	problems map[string]error    // by name
	pending  bool                // some were just created, and have to be checked again
}

// createRetryTopics checks the retry topics, and creates the missing ones.
func (m *Member) createRetryTopics(ctx context.Context) (retryTopicCheck, error) {
	ctx, cancel := context.WithTimeout(ctx, m.settings.session)
	defer cancel()
	found := retryTopicCheck{usable: make(map[string][16]byte), problems: make(map[string]error)}
	retries := m.cfg.retryTopics()
	var names []string
	for _, topic := range retries {
		names = append(names, topic.origin, topic.name)
	}
	ask := kmsg.NewPtrMetadataRequest()
	ask.IncludeTopicAuthorizedOperations, ask.Topics = true, askedTopics(names)
	known, err := ask.RequestWith(ctx, m.client)
	if err != nil {
		return found, err
	}
	topics := make(map[string]*kmsg.MetadataResponseTopic)
	for i := range known.Topics {
		if t := &known.Topics[i]; t.Topic != nil {
			topics[*t.Topic] = t
		}
	}
	for _, retry := range retries {
		topic, origin := topics[retry.name], topics[retry.origin]
		if topic == nil || origin == nil {
			return found, errors.New("the metadata response omits a topic")
		}
		why := kerr.ErrorForCode(topic.ErrorCode)
		if why == nil {
			why = mayUse(topic)
		}
		missing := errors.Is(why, kerr.UnknownTopicOrPartition)
		switch {
		case why == nil:
			found.usable[retry.name] = topic.TopicID
		case missing && origin.ErrorCode != 0:
			found.problems[retry.name] = noSourceError{fmt.Errorf("retry topic %q will be created once topic %q can be described: %w", retry.name, retry.origin, kerr.ErrorForCode(origin.ErrorCode))}
		case missing:
			refused, err := m.createRetryTopic(ctx, retry, origin)
			if err != nil {
				return found, err
			}
			if refused == nil {
				found.pending = true
				continue
			}
			found.problems[retry.name] = fmt.Errorf("retry topic %q does not exist and cannot be created; create it with as many partitions as topic %q, or grant the principal CREATE on it: %w", retry.name, retry.origin, refused)
		case kerr.IsRetriable(why): // it has just been created
			found.pending = true
		default:
			found.problems[retry.name] = fmt.Errorf("cannot use retry topic %q; %s: %w", retry.name, retryAdvice(why), why)
		}
	}
	return found, nil
}

// mayUse returns an error if the member's user may not read and write the topic, as far as the brokers say.
func mayUse(topic *kmsg.MetadataResponseTopic) error {
	const both = 1<<kmsg.ACLOperationRead | 1<<kmsg.ACLOperationWrite
	if topic.AuthorizedOperations != math.MinInt32 && topic.AuthorizedOperations&both != both {
		return kerr.TopicAuthorizationFailed
	}
	return nil
}

// retryAdvice says what to do about a retry topic that cannot be used.
func retryAdvice(err error) string {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return "grant the principal DESCRIBE, READ and WRITE on it"
	}
	return "check its brokers"
}
