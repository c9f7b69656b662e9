package session

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/faults"
)

const (
	missingTopicInterval = 5 * time.Second
	maxNamedTopics       = 5
)

// reportMissingTopics reports subscribed topics whose partitions kgo cannot load. If it can load any other topic, it
// silently joins without them.
func (s *Session) reportMissingTopics(ctx context.Context) {
	if kgox.Value[bool](s.client, kgo.ConsumeRegex) {
		return
	}
	var previous, reported map[string]error
	for xtime.Sleep(ctx, missingTopicInterval) {
		current := s.missingTopics()
		lasting := maps.Clone(current)
		maps.DeleteFunc(lasting, func(topic string, cause error) bool { return mayPassSoon(cause) && previous[topic] == nil })
		previous = current
		if maps.EqualFunc(lasting, reported, errors.Is) {
			continue
		}
		var errs []error
		for _, topic := range slices.Sorted(maps.Keys(lasting)) {
			err := explainMissingTopic(topic, lasting[topic])
			errs = append(errs, err)
			if reported[topic] == nil {
				s.cfg.Events.Warn("a subscribed topic is not being consumed", slog.String("topic", topic), slog.Any("err", err))
			}
		}
		var all error
		for _, err := range limitTopicErrors(errs) {
			all = faults.Append(all, err)
		}
		s.cfg.Events.Faults().Set(faults.MissingTopics, all)
		reported = lasting
	}
}

// missingTopics returns each topic's error. It reads kgo's cached metadata, so it sends no request.
func (s *Session) missingTopics() map[string]error {
	missing := make(map[string]error)
	for _, topic := range s.client.GetConsumeTopics() {
		err := kgox.TopicError(s.client, topic)
		leader, _, _ := s.client.PartitionLeader(topic, 0)
		isLoaded := leader >= 0 // its fetches report errors, and notice sooner that they have ended
		if err != nil && !isLoaded && !s.cfg.IsAuxiliary(topic) {
			missing[topic] = err
		}
	}
	return missing
}

// mayPassSoon reports whether a topic's error is usual while the topic is being created.
func mayPassSoon(cause error) bool {
	return kerr.IsRetriable(cause) && !errors.Is(cause, kerr.UnknownTopicOrPartition)
}

func explainMissingTopic(topic string, cause error) error {
	problem := "cannot be consumed; check the brokers' logs"
	switch {
	case errors.Is(cause, kerr.UnknownTopicOrPartition):
		problem = "does not exist; correct its name, or create it and wait for up to kgo.MetadataMaxAge"
	case errors.Is(cause, kerr.InvalidTopicException):
		problem = "has an invalid name; use only ASCII letters, digits, '.', '_' and '-'"
	case errors.Is(cause, kerr.TopicAuthorizationFailed):
		problem = "cannot be described; grant the principal READ on it, and wait for up to kgo.MetadataMaxAge"
	}
	return fmt.Errorf("topic %q %s: %w", topic, problem, cause)
}

// limitTopicErrors keeps the errors of the first topics, and replaces the others with their count.
func limitTopicErrors(errs []error) []error {
	if len(errs) <= maxNamedTopics {
		return errs
	}
	rest := fmt.Errorf("%d more of the subscribed topics cannot be consumed", len(errs)-maxNamedTopics)
	return append(slices.Clone(errs[:maxNamedTopics]), rest)
}
