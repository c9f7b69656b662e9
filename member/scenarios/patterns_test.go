package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func ownedTopics(m *membertest.Member) (topics []string) {
	for _, p := range m.Partitions() {
		topics = append(topics, p.Topic)
	}
	return topics
}

func TestPatternsWithExclusionsOmitTheDeadLetterTopic(t *testing.T) {
	all := []string{"orders-dead", "orders.dead.letters", "orders.eu", "orders.test"} // two resemble the dead-letter topic
	for protocolName, protocol := range protocols {
		for name, c := range map[string]struct{ excluded, want []string }{
			"another topic": {[]string{`\.test$`}, []string{"orders-dead", "orders.dead.letters", "orders.eu"}},
			"no topic":      {nil, all},
			"that topic":    {[]string{`\.dead$`}, all},
		} {
			t.Run(protocolName+"/"+name, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					for _, topic := range append(slices.Clone(all), "orders.dead") {
						kafka.CreateTopic(topic, 1)
					}
					kafka.Produce("orders.eu", "bad")
					m := kafka.Start(member.Config{
						Group: "g", Topics: []string{"^orders"}, GroupProtocol: protocol,
						DeadLetterTopic: "orders.dead", OnFailure: member.DeadLetterPermanent,
						Client: []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeExcludeTopics(c.excluded...)},
					}, func(context.Context, []*kgo.Record) error {
						time.Sleep(time.Second)
						return member.Permanent(errors.New("malformed"))
					})
					time.Sleep(30 * time.Second)
					if got := ownedTopics(m); !slices.Equal(got, c.want) {
						t.Errorf("the member consumes %v, want %v", got, c.want)
					}
					if got := len(kafka.Records("orders.dead")); got != 1 {
						t.Errorf("got %d dead-letter records, want 1", got)
					}
				})
			})
		}
	}
}

// Any exclusion would make kgo match the patterns itself, which takes up to kgo.MetadataMaxAge.
func TestPatternsThatMissTheDeadLetterTopicGetNoExclusion(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		m := kafka.Start(member.Config{
			Group: "g", Topics: []string{"^orders"}, GroupProtocol: member.ConsumerProtocol,
			DeadLetterTopic: "dead", OnFailure: member.DeadLetterPermanent,
			Client: []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeExcludeTopics()},
		}, handleAll)
		if got := m.Client().OptValue(kgo.ConsumeExcludeTopics).([]string); len(got) > 0 {
			t.Errorf("got the exclusions %q, want none", got)
		}
	})
}

func TestPatternsThatMatchInternalTopicsCauseOneWarning(t *testing.T) {
	internal := []string{"__consumer_offsets", "__share_group_state", "__transaction_state"}
	byPattern := []kgo.Opt{kgo.ConsumeRegex()}
	for name, c := range map[string]struct {
		protocol member.GroupProtocol
		topic    string
		options  []kgo.Opt
		owned    int
		warnsOf  string
	}{
		"offsets":        {member.ConsumerProtocol, "own|offsets", byPattern, 2, "__consumer_offsets"},
		"share groups":   {member.ConsumerProtocol, "own|share", byPattern, 2, "__share_group_state"},
		"transactions":   {member.ConsumerProtocol, "own|transaction", byPattern, 2, "__transaction_state"},
		"all topics":     {member.ConsumerProtocol, ".*", byPattern, 4, "__consumer_offsets"},
		"the advice":     {member.ConsumerProtocol, ".*", []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeExcludeTopics("^__consumer_offsets$")}, 1, ""},
		"a user's topic": {member.ConsumerProtocol, "own", byPattern, 1, ""},
		"by name":        {member.ConsumerProtocol, "__consumer_offsets", nil, 1, ""},
		"classic":        {member.ClassicProtocol, ".*", byPattern, 1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("__own", 1) // kgo joins only if a pattern matches an ordinary topic
				for _, topic := range internal {
					if err := kafka.Fake().CreateTopic(topic, 1, map[string]string{"kfake.is_internal": "true"}); err != nil {
						t.Fatal(err)
					}
				}
				var log capture.Log
				cfg := member.Config{Group: "g", Topics: []string{c.topic}, GroupProtocol: c.protocol, Client: c.options}
				logged := cfg
				logged.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				m := kafka.Start(logged, handleAll)
				time.Sleep(20 * time.Second)
				other := kafka.Start(cfg, handleAll) // its partitions are assigned again when it leaves
				time.Sleep(20 * time.Second)
				if err := other.Stop(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Second)

				if got := ownedTopics(m); len(got) != c.owned {
					t.Errorf("the member consumes %v, want %d topics", got, c.owned)
				}
				want := min(len(c.warnsOf), 1)
				if got := log.String(); strings.Count(got, "kgo.ConsumeExcludeTopics") != want || !strings.Contains(got, c.warnsOf) {
					t.Errorf("got the log %q, want %d warnings about %q", got, want, c.warnsOf)
				}
			})
		})
	}
}
