package session

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/faults"
)

const missingTopicInterval = 5 * time.Second

// reportMissingTopics reports subscribed topics that do not exist. If any other does, kgo silently joins without them.
func (s *Session) reportMissingTopics(ctx context.Context) {
	if kgox.Value[bool](s.client, kgo.ConsumeRegex) {
		return
	}
	var reported []string
	for xtime.Sleep(ctx, missingTopicInterval) {
		missing := s.missingTopics()
		if slices.Equal(missing, reported) {
			continue
		}
		var all error
		for _, topic := range missing {
			err := fmt.Errorf("topic %q does not exist; correct its name, or create it and wait for up to kgo.MetadataMaxAge: %w", topic, kerr.UnknownTopicOrPartition)
			all = faults.Append(all, err)
			if !slices.Contains(reported, topic) {
				s.cfg.Events.Warn("a subscribed topic is not being consumed", slog.String("topic", topic), slog.Any("err", err))
			}
		}
		s.cfg.Events.Faults().Set(faults.MissingTopics, all)
		reported = missing
	}
}

// missingTopics reads kgo's cached metadata, so it sends no request.
func (s *Session) missingTopics() (missing []string) {
	for _, topic := range s.client.GetConsumeTopics() {
		leader, _, err := s.client.PartitionLeader(topic, 0)
		isUnknown := leader < 0 && errors.Is(err, kerr.UnknownTopicOrPartition)
		if isUnknown && !s.cfg.IsAuxiliary(topic) {
			missing = append(missing, topic)
		}
	}
	slices.Sort(missing)
	return missing
}
