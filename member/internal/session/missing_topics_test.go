package session

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
)

func TestMissingTopicIsReportedOnceUntilItIsCreated(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		var log capture.Log
		g.eventLog = slog.NewTextHandler(&log, nil)
		m := g.start(Config{Topics: []string{"t", "late"}}, kgo.MetadataMaxAge(timeout))
		pass(3 * missingTopicInterval)
		if err := m.cfg.Events.Faults().Err(); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got the fault %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
		if _, err := kadm.NewClient(g.NewClient(t)).CreateTopic(t.Context(), 1, 1, nil, "late"); err != nil {
			t.Fatal(err)
		}
		pass(timeout + missingTopicInterval)
		if err := m.cfg.Events.Faults().Err(); err != nil {
			t.Errorf("got the fault %v after the topic was created, want none", err)
		}
		if strings.Count(log.String(), "topic=late") != 1 {
			t.Errorf("got the log %q, want one warning about the topic", log.String())
		}
	})
}

// A topic has no leader while it is being created.
func TestMissingTopicWithoutALeaderIsReportedAtTheSecondCheck(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		g.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "new", Err: kerr.LeaderNotAvailable, Count: -1})
		m := g.join(kgo.ConsumeTopics("t", "new"))
		for i, want := range []error{nil, kerr.LeaderNotAvailable} {
			pass(missingTopicInterval)
			if err := m.cfg.Events.Faults().Err(); !errors.Is(err, want) {
				t.Errorf("got the fault %v after check %d, want %v", err, i+1, want)
			}
		}
	}, kfake.SeedTopics(1, "new"))
}

// The fetches of a loaded topic report its errors.
func TestMissingTopicsExcludeLoadedTopics(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		g.fail(kerr.TopicAuthorizationFailed, -1, kmsg.Metadata)
		m.client.ForceMetadataRefresh()
		pass(missingTopicInterval)
		if err := m.cfg.Events.Faults().Err(); err != nil {
			t.Errorf("got the fault %v, want none", err)
		}
	})
}

func TestMissingTopicsPastTheFifthAreOnlyCounted(t *testing.T) {
	for topics, want := range map[string]string{
		"a b c d e":     "[a b c d e]",
		"a b c d e f g": "[a b c d e 2 more of the subscribed topics cannot be consumed]",
	} {
		var errs []error
		for topic := range strings.FieldsSeq(topics) {
			errs = append(errs, errors.New(topic))
		}
		if got := fmt.Sprint(limitTopicErrors(errs)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
