package scenarios

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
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

func TestPatternsOmitInternalTopics(t *testing.T) {
	slowtest.SkipIfShort(t)
	byPattern := []kgo.Opt{kgo.ConsumeRegex()}
	for name, c := range map[string]struct {
		protocol member.GroupProtocol
		topic    string
		options  []kgo.Opt
		want     string
	}{
		"offsets":           {member.ConsumerProtocol, "own|offsets", byPattern, "__own"},
		"share groups":      {member.ConsumerProtocol, "own|share", byPattern, "__own"},
		"transactions":      {member.ConsumerProtocol, "own|transaction", byPattern, "__own"},
		"all topics":        {member.ConsumerProtocol, ".*", byPattern, "__own"},
		"another exclusion": {member.ConsumerProtocol, ".*", []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeExcludeTopics("other")}, "__own"},
		"by name":           {member.ConsumerProtocol, "__consumer_offsets", nil, "__consumer_offsets"},
		"classic":           {member.ClassicProtocol, ".*", byPattern, "__own"},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("__own", 1)
				for _, topic := range []string{"__consumer_offsets", "__share_group_state", "__transaction_state"} {
					if err := kafka.Fake().CreateTopic(topic, 1, map[string]string{"kfake.is_internal": "true"}); err != nil {
						t.Fatal(err)
					}
				}
				m := kafka.Start(member.Config{Group: "g", Topics: []string{c.topic}, GroupProtocol: c.protocol, Client: c.options}, handleAll)
				time.Sleep(20 * time.Second)
				if got := ownedTopics(m); len(got) != 1 || got[0] != c.want {
					t.Errorf("the member consumes %v, want only %s", got, c.want)
				}
			})
		})
	}
}
